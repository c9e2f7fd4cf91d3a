/**
 * Many hosts enrol at the same moment, at three servers with the fastest Raft timing. Each host runs the product's
 * enrolment, with its own key and files, but all share this process, and none goes on to start an agent.
 *
 *     node bench/enrolment.ts [--hosts=200]
 */
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Client } from '../sdk/src/index.ts'
import { systemClock } from '../src/agent/system-clock.ts'
import { silentLogger } from '../src/base/logger.ts'
import { seededRandom } from '../src/base/random.ts'
import { ClusterKey, newClusterKey } from '../src/features/enrolment/cluster-key.ts'
import { enrol } from '../src/features/enrolment/host/enrol.ts'
import { parseInvitation, type Invitation } from '../src/features/enrolment/invitation.ts'
import type { SecuredParts } from '../src/features/enrolment/secured.ts'
import { eventually } from '../test/support/eventually.ts'
import { ourBundle } from './bundles.ts'
import { withClusters, type BenchCluster } from './clusters.ts'
import { median } from './median.ts'
import { option } from './option.ts'
import { consulLike } from './products.ts'

const hosts = option('hosts', 200)
if (!(Number.isInteger(hosts) && hosts >= 1)) throw new Error(`--hosts=${hosts} must be at least 1`)
const folder = mkdtempSync(join(tmpdir(), 'proconsul-bench-'))
process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
const key = newClusterKey()
const token = new ClusterKey(key).token('operator')

/** Only the parts that enrolment uses. */
const hostParts = (number: number): SecuredParts =>
  ({
    config: { nodeName: `host-${number}`, retryJoin: [], ports: { server: 8_300 } },
    nodeId: randomUUID(),
    dataDir: join(folder, `${number}`),
    tools: { clock: systemClock, random: seededRandom(number), log: silentLogger },
  }) as unknown as SecuredParts

/** The highest Raft term on any server. */
async function termOf({ servers }: BenchCluster): Promise<number> {
  const selves = await Promise.all(servers.map(({ api }) => api.request('GET', '/v1/agent/self')))
  return Math.max(...selves.map(({ body }) => Number(JSON.parse(String(body)).Stats.raft.term)))
}

async function measure(cluster: BenchCluster): Promise<Readonly<Record<string, string | number>>> {
  const client = new Client({ address: (await cluster.leader()).url, token })
  await eventually('the servers are healthy', async () => (await client.findService('consul')).length === 3)
  const { Secret } = await eventually('an invitation', () =>
    client.enrolment.createInvitation({ Uses: hosts }),
  )
  const invitation = parseInvitation(Secret) as Invitation
  const before = { term: await termOf(cluster), seconds: cluster.serverSeconds(), ms: performance.now() }
  const timesMs = await Promise.all(
    Array.from({ length: hosts }, async (_, number) => {
      await enrol(hostParts(number), invitation, undefined)
      return performance.now() - before.ms
    }),
  )
  const serverMs = 1_000 * (cluster.serverSeconds() - before.seconds)
  const [listed, elections] = [(await client.enrolment.hosts()).length, (await termOf(cluster)) - before.term]
  client.close()
  if (listed !== hosts || elections > 0) process.exitCode = 1
  return {
    'Hosts that the servers list': listed,
    'Until half have enrolled': `${(median(timesMs) / 1_000).toFixed(1)} s`,
    'Until all have enrolled': `${(Math.max(...timesMs) / 1_000).toFixed(1)} s`,
    "The servers' processor time for each": `${(serverMs / hosts).toFixed(0)} ms`,
    Elections: elections,
  }
}

writeFileSync(join(folder, 'cluster.key'), key)
const product = consulLike('proconsul', process.env['PROCONSUL'] ?? ourBundle(), [
  `-cluster-key-file=${join(folder, 'cluster.key')}`,
  `-hcl=acl { tokens { default = "${token}" } }`,
])
await withClusters([product], { hasClient: false }, async ([cluster]) => {
  const rows = Object.entries(await measure(cluster as BenchCluster))
  for (const cells of [[`${hosts} hosts at once`, 'Proconsul'], ['---', '---'], ...rows])
    console.log(`| ${cells.join(' | ')} |`)
})
