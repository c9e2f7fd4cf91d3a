/** A server whose disk is full. The disk is a small one in memory, which only root may mount. */
import { spawnSync } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, readdirSync, rmSync, statfsSync, writeSync } from 'node:fs'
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
  // The quota would refuse writes long before the disk is full.
  '-hcl=limits { state_max_size = -1 }',
  `-data-dir=${join(disk, 'data')}`,
])
/** The last acknowledged write of each key. */
const acknowledged = new Map<string, number>()
let count = 0

/** Takes room until only so much is left. */
function leave(bytes: number): void {
  const file = openSync(ballast, 'a')
  const piece = Buffer.alloc(bytes === 0 ? 4_096 : 65_536)
  const { bsize } = statfsSync(disk)
  try {
    while (statfsSync(disk).bavail * bsize >= bytes + piece.length) writeSync(file, piece)
  } catch {
    // The server took the last of it.
  }
  closeSync(file)
}

/** What the web UI shows. */
async function diskWarning(): Promise<string | undefined> {
  const { Stats } = await server.get<{ Stats: { disk?: { warning?: string } } }>('/v1/agent/self')
  return Stats.disk?.warning
}

async function write(): Promise<void> {
  const number = ++count
  const key = `key-${number % 8}`
  await server.put(`/v1/kv/${key}`, `${number} ${filler}`)
  acknowledged.set(key, number)
}

/** Takes all room that the server frees, and writes until the answer names the full disk and the remedy. */
async function fillUp(): Promise<void> {
  const refusal =
    /No cluster leader: the Raft log in \S+\/data\/raft cannot be used: .*no space left on device.*; free some disk space/
  await eventually('writes are refused', async () => {
    leave(0)
    return refusal.test(String(await write().catch(String)))
  })
}

async function expectAcknowledged(query: string): Promise<void> {
  for (const [key, last] of acknowledged) {
    const { status, body } = await server.api.request('GET', `/v1/kv/${key}`, { query })
    expect(status).toBe(200)
    expect(Number.parseInt(body.toString(), 10)).toBeGreaterThanOrEqual(last)
  }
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

  test('a nearly full disk causes a warning, and small snapshots are still written', async () => {
    onTestFailed(() => console.log(server.output))
    leave(62 * MiB)
    await eventually('it warns', async () =>
      /is nearly full .*free some space/.test((await diskWarning()) ?? ''),
    )
    await eventually('the log says so', async () =>
      /WARN.*the disk of \S+\/data is nearly/.test(server.output),
    )
    await write()
    await eventually('a snapshot makes room', () =>
      readdirSync(join(disk, 'data/raft/snapshots')).some((name) => name.endsWith('.snapshot')),
    )
  })

  test('when the log has used all of the disk, writes fail at once with the remedy, and reads go on', async () => {
    onTestFailed(() => console.log(server.output))
    await fillUp()
    await expectAcknowledged('raw&stale')
  })

  test('it starts on a full disk, with everything acknowledged', async () => {
    onTestFailed(() => console.log(server.output))
    await server.kill()
    leave(0)
    await server.start()
    await eventually('it has replayed its log', () => expectAcknowledged('raw&stale').then(() => true))
  })

  test('once there is room again it resumes by itself', async () => {
    onTestFailed(() => console.log(server.output))
    await fillUp()
    rmSync(ballast)
    await eventually('it accepts a write', () => write().then(() => true))
    await expectAcknowledged('raw')
    expect(server.output).toContain('the Raft log disk has space again')
  })
})
