/** The port for peers, and its limits for strangers. */
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { Listener } from '../../../src/features/peering/link/listener.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'

const address = { host: `${await claimNet()}.1`, port: 8303 }

interface Caller {
  /** The listener's end. */
  readonly socket: Socket
  readonly admit: () => void
}

async function listening() {
  const clock = new ManualClock()
  let next = Promise.withResolvers<Caller>()
  const listener = new Listener({
    address,
    clock,
    loadHandler: async () => (socket, admit) => next.resolve({ socket, admit }),
  })
  const sockets: Socket[] = []
  onTestFinished(() => {
    listener.close()
    for (const socket of sockets) socket.destroy()
  })
  listener.open()
  await settle()
  async function call(): Promise<Caller> {
    next = Promise.withResolvers()
    sockets.push(connect(address).on('error', next.reject))
    const caller = await next.promise
    sockets.push(caller.socket)
    return caller
  }
  return { listener, clock, call }
}

const areOpen = (callers: readonly Caller[]) => callers.map(({ socket }) => !socket.destroyed)

async function occupyPort() {
  const other = createServer().listen(address)
  onTestFinished(() => void other.close())
  await once(other, 'listening')
  return other
}

test('a stranger is disconnected after 10 s, but an admitted caller is not', async () => {
  const { clock, call } = await listening()
  const callers = [await call(), await call()]
  callers[1]?.admit()
  clock.advance(9_999)
  expect(areOpen(callers)).toEqual([true, true])
  clock.advance(1)
  expect([areOpen(callers), clock.pending]).toEqual([[false, true], 0])
})

test('a connection that fails leaves no timer', async () => {
  const { clock, call } = await listening()
  const { socket } = await call()
  await new Promise((resolve) => socket.destroy(new Error('reset')).once('close', resolve))
  expect(clock.pending).toBe(0)
})

test('beyond 512 strangers, the oldest is disconnected, and admitted callers do not count', async () => {
  const { call, clock } = await listening()
  const callers = [await call()]
  callers[0]?.admit()
  for (let count = 0; count < 512; count++) callers.push(await call())
  expect(areOpen(callers)).not.toContain(false)
  callers.push(await call())
  expect(areOpen(callers).flatMap((isOpen, at) => (isOpen ? [] : at))).toEqual([1])
  expect(clock.pending).toBe(512)
})

test('closing ends the strangers and the port, but no admitted stream, and the port can open again', async () => {
  const { listener, call } = await listening()
  listener.open()
  const callers = [await call(), await call()]
  callers[1]?.admit()
  listener.close()
  expect(areOpen(callers)).toEqual([false, true])
  await expect(call()).rejects.toThrow('ECONNREFUSED')
  listener.open()
  await settle()
  expect([areOpen([await call()]), listener.conditions()]).toEqual([[true], []])
})

test('a busy port is reported, and tried every 5 s until it is free', async () => {
  const other = await occupyPort()
  const { listener, clock, call } = await listening()
  clock.advance(5_000)
  await settle()
  other.close()
  clock.advance(4_999)
  await settle()
  expect(listener.conditions()).toEqual([
    {
      code: 'peering-port-closed',
      message: expect.stringMatching(/:8303: .*EADDRINUSE.*change ports\.peering/),
    },
  ])
  clock.advance(1)
  await settle()
  expect([listener.conditions(), areOpen([await call()])]).toEqual([[], [true]])
})

test('closing ends the retries and the condition of a busy port', async () => {
  await occupyPort()
  const { listener, clock } = await listening()
  listener.close()
  expect([listener.conditions(), clock.pending]).toEqual([[], 0])
})
