/** Three servers on shared storage that stands still. Needs root. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { expectAgreement } from '../support/agreement.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-frozen-disk-'))
const disk = join(folder, 'disk')
mkdirSync(disk)
const mount = 'truncate -s 400M disk.img && mkfs.ext4 -q disk.img && mount -o loop disk.img disk'
const isMounted = spawnSync('sh', ['-c', mount], { cwd: folder }).status === 0
const servers = [1, 2, 3].map((number) => {
  const flags = ['-server', '-bootstrap-expect=3', `-data-dir=${disk}/${number}`, `-retry-join=${net}.1`]
  return new AgentProcess(`${net}.${number}`, `server-${number}`, [...flags, '-raft-multiplier=5'])
})

afterAll(async () => {
  // Processes that wait for a frozen disk cannot be killed.
  if (isMounted) spawnSync('fsfreeze', ['-u', disk])
  await Promise.all(servers.map((server) => server.kill()))
  if (isMounted) spawnSync('umount', [disk])
  rmSync(folder, { recursive: true, force: true })
})

test.skipIf(!isMounted)(
  'servers answer DNS while their disks are frozen, and resume after the thaw',
  async () => {
    onTestFailed(() => console.log(servers.map(({ output }) => output).join('\n')))
    const [first, ...others] = servers as [AgentProcess, ...AgentProcess[]]
    await first.start()
    await Promise.all(others.map((server) => server.start()))
    // Only a server with a write to make notices the freeze. If that interrupted the first writes of a new
    // cluster, the leader could step down before ours arrives, and the fastest follower would have none.
    for (const server of servers)
      await eventually('the cluster has settled', () => expectAgreement(server, servers).then(() => true))
    const instance = { Node: 'host', Address: '10.0.0.1', Service: { Service: 'web' } }
    await eventually('there is a leader', () => first.put('/v1/catalog/register', instance))
    for (const server of servers)
      await eventually('all have it', () => server.get('/v1/catalog/service/web?consistent'))

    execFileSync('fsfreeze', ['-f', disk])
    for (const server of servers) server.put('/v1/kv/during').catch(() => {})
    for (const server of servers) {
      await eventually('it says why', () => {
        if (server.output.includes('condition=disk-stalled')) return true
        throw new Error(`${server.name} has only logged: ${server.output.slice(-1_500)}`)
      })
    }
    for (const server of servers) {
      await eventually('nobody leads', async () => (await server.get('/v1/status/leader')) === '')
      await eventually('it refuses writes with the reason', () =>
        expect(server.put('/v1/kv/refused'))
          .rejects.toThrow(/a write to the Raft log has not completed for/)
          .then(() => true),
      )
    }
    for (const { host } of servers) {
      expect((await new DnsClient(host).ask({ name: 'web.service.consul', type: 'A' })).answers).toHaveLength(
        1,
      )
    }

    execFileSync('fsfreeze', ['-u', disk])
    for (const server of servers) await eventually('writes resume', () => server.put('/v1/kv/after'))
  },
)
