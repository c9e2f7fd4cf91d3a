import { closeSync, mkdtempSync, rmSync } from 'node:fs'
import { dlopen } from 'node:ffi'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { extendStartTimeout, notifyReady } from '../../../src/cli/agent/service-manager.ts'
import { eventually } from '../../support/eventually.ts'

/** What systemd does: a socket for datagrams in the file system. */
function listen(path: string): () => string {
  const { functions: system } = dlopen(null, {
    socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
    bind: { arguments: ['i32', 'buffer', 'u32'], return: 'i32' },
    recv: { arguments: ['i32', 'buffer', 'u64', 'i32'], return: 'i64' },
  })
  const address = Buffer.concat([new Uint8Array(Uint16Array.of(1).buffer), Buffer.from(path)])
  const file = system.socket(1, 2, 0)
  onTestFinished(() => closeSync(file))
  expect(system.bind(file, address, address.length)).toBe(0)
  const doNotWait = 0x40
  return () => {
    const message = Buffer.alloc(100)
    return message.toString('utf8', 0, Number(system.recv(file, message, 100n, doNotWait)))
  }
}

test('systemd is notified that the agent is ready', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-notify-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const heard = listen(join(folder, 'socket'))
  await notifyReady(join(folder, 'socket'))
  expect(heard()).toBe('READY=1')
  await expect(notifyReady(join(folder, 'none'))).rejects.toThrow('accepts no messages')
})

test('a starting agent keeps asking systemd for more time, until it is ready or an hour is over', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-notify-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const heard = listen(join(folder, 'socket'))
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  onTestFinished(() => void vi.useRealTimers())
  const stop = extendStartTimeout(join(folder, 'socket'))
  for (let round = 0; round < 3; round++) {
    expect(await eventually('systemd hears of it', heard)).toBe('EXTEND_TIMEOUT_USEC=300000000')
    vi.advanceTimersByTime(30_000)
  }
  await eventually('the last message arrives', heard)
  stop()
  expect(vi.getTimerCount()).toBe(0)

  extendStartTimeout(join(folder, 'none'))
  vi.advanceTimersByTime(3_600_000)
  expect(vi.getTimerCount()).toBe(0)
})
