/** For `record.ts`: uses the features of format level 11, and makes a wiped server yield. `record-secured.ts` has enrolment. */
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'

export const adoptedCluster = '0a1b2c3d'

export async function writeLevel11(server: AgentProcess): Promise<void> {
  for (const key of ['purged', 'folder/a', 'folder/leased?expire=1h']) await server.put(`/v1/kv/${key}`, 'x')
  await server.api.request('DELETE', '/v1/kv-purge/purged')
  const { headers } = await server.api.request('GET', '/v1/kv/folder/', { query: 'keys' })
  const query = `recurse&cas=${String(headers['x-consul-index'])}`
  await server.api.request('DELETE', '/v1/kv/folder/', { query })

  const Service = { ID: 'search-1', Service: 'search', Tags: ['canary'] }
  await server.put('/v1/catalog/register', { Node: 'canaries', Address: '10.0.0.11', Service })
  const override = { Node: 'canaries', ServiceID: 'search-1', Weights: { Passing: 0 }, WithTag: 'canary' }
  await server.put('/v1/catalog/override', override)
  await server.put(`/v1/operator/adoption/${adoptedCluster}`)
}

/** The founder has `bootstrap_expect = 1`, so without its data it founds a second cluster. */
export async function wipeFounder(founder: AgentProcess, others: readonly AgentProcess[]): Promise<void> {
  await Promise.all([founder, ...others].map((server) => server.start()))
  await eventually('all servers vote', async () => {
    const { Servers } = await founder.get<{ Servers: { Voter: boolean }[] }>(
      '/v1/operator/raft/configuration',
    )
    return Servers.filter(({ Voter }) => Voter).length === others.length + 1
  })
  await founder.kill()
  rmSync(founder.dataDir, { recursive: true })
  await founder.start()
  await eventually('it yields', () => existsSync(join(founder.dataDir, 'yielded')))
}
