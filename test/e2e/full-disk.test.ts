/** A server whose disk is full. The disk is a small one in memory, which only root may mount. */
import { spawnSync } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, rmSync, statfsSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const MiB = 1_048_576
const filler = 'x'.repeat(400_000)
const disk = mkdtempSync(join(tmpdir(), 'proconsul-disk-'))
const isMounted = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=256m', 'tmpfs', disk]).status === 0
const ballast = join(disk, 'ballast')
const server = new AgentProcess(`${net}.1`, 'full', [
  '-server',
  '-bootstrap-expect=1',
  `-data-dir=${join(disk, 'data')}`,
])
/** The last acknowledged write of each key. */
const acknowledged = new Map<string, number>()
let count = 0

/** Takes room until only so much is left. */
function leave(bytes: number): void {
  const file = openSync(ballast, 'a')
  const piece = Buffer.alloc(65_536)
  const { bsize } = statfsSync(disk)
  while (statfsSync(disk).bavail * bsize >= bytes + piece.length) writeSync(file, piece)
  closeSync(file)
}

/** What the web UI shows. */
async function diskWarning(): Promise<string | undefined> {
  const { Stats } = await server.get<{ Stats: { disk?: { warning?: string } } }>('/v1/agent/self')
  return Stats.disk?.warning
}

async function write(): Promise<void> {
  const key = `key-${++count % 8}`
  await server.put(`/v1/kv/${key}`, `${count} ${filler}`)
  acknowledged.set(key, count)
}

describe.skipIf(!isMounted)('on a full disk', () => {
  beforeAll(async () => {
    await server.start()
    await eventually('it leads', () =>
      server.get<string[]>('/v1/status/peers').then(({ length }) => length > 0),
    )
  })
  afterAll(async () => {
    await server.kill()
    spawnSync('umount', [disk])
    rmSync(disk, { recursive: true, force: true })
  })

  test('a nearly full disk causes a warning, a failed snapshot an error in the log, and writes continue', async () => {
    onTestFailed(() => console.log(server.output))
    leave(62 * MiB)
    await eventually('it warns', async () =>
      /is nearly full .*free some space/.test((await diskWarning()) ?? ''),
    )
    await eventually('the log says so', async () =>
      /WARN.*the disk of \S+\/data is nearly/.test(server.output),
    )
    while (!server.output.includes('could not write a snapshot to')) await write()
    await write()
  })

  test('the log uses all of the disk before a write stops the server, with the remedy', async () => {
    onTestFailed(() => console.log(server.output))
    leave(10 * MiB)
    const failed = (async () => {
      for (;;) await write()
    })()
    await expect(failed).rejects.toThrow()
    expect(await server.ended).toBe(1)
    const { bavail, bsize } = statfsSync(disk)
    expect(bavail * bsize).toBeLessThan(MiB)
    expect(server.output).toMatch(
      /the Raft log in \S+\/data\/raft cannot be used: .*no space left on device.*; free some disk space/,
    )
  })

  test('once there is room again it starts with everything acknowledged', async () => {
    onTestFailed(() => console.log(server.output))
    rmSync(ballast)
    await server.start()
    for (const [key, last] of acknowledged) {
      const { status, body } = await server.api.request('GET', `/v1/kv/${key}`, { query: 'raw' })
      expect(status).toBe(200)
      expect(Number.parseInt(body.toString(), 10)).toBeGreaterThanOrEqual(last)
    }
    await write()
  })
})
