/** For `record.ts`: a server with namespaces, and a client agent that has joined two of them. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'

const names = ['default', 'dev', 'prod']

/** The same names in each namespace, with other values. */
async function fill(server: AgentProcess, client: AgentProcess, name: string, Port: number): Promise<void> {
  const api = `/ns/${name}/v1`
  const Check = { TTL: '87600h', Status: 'passing' }
  await eventually(`the agent has published its service in ${name}`, async () => {
    await client.put(`${api}/agent/service/register`, { Name: 'web', Port, Check })
    return (await server.get<unknown[]>(`${api}/health/checks/web`)).length === 1
  })
  const Node = 'outside'
  await server.put(`${api}/catalog/register`, { Node, Address: '10.0.0.9', Service: { Service: 'db', Port } })
  await server.put(`${api}/catalog/override`, { Node, ServiceID: 'db', Weights: { Passing: Port } })
  for (const value of ['old', name]) await server.put(`${api}/kv/colour`, value)
  const session = await server.put(`${api}/session/create`, { Node, NodeChecks: [] })
  await server.put(`${api}/kv/lock?acquire=${(JSON.parse(session) as { ID: string }).ID}`, name)
  const body = Buffer.from(JSON.stringify({ Name: 'find-db', Service: { Service: 'db' } }))
  await server.api.request('POST', `${api}/query`, { body })
}

export async function writeNamespaces(server: AgentProcess, client: AgentProcess): Promise<void> {
  await eventually('it has namespaces', () => server.put('/v1/namespace', { Name: 'dev' }))
  await server.put('/v1/namespace', { Name: 'prod', Description: 'd', MaxBytes: 8 * 2 ** 20 })
  await client.start()
  for (const [at, name] of names.entries()) await fill(server, client, name, 80 + at)
  // The server takes a snapshot, so that the namespaces are in one as well as in the log after it.
  for (let at = 0; at < 40; at++) await server.put('/v1/kv/large', 'v'.repeat(511 * 1024))
  await server.put('/v1/namespace', { Name: 'gone' })
  await server.put('/ns/gone/v1/kv/colour', 'gone')
  await server.api.request('DELETE', '/v1/namespace/gone', { query: 'force' })
  // At level 8, the drain of the host also reaches this external node of its name.
  await server.put('/v1/namespace', { Name: 'beta' })
  await server.put('/v1/catalog/override', { Node: client.name, Maintenance: 'disks' })
  await server.put('/ns/beta/v1/catalog/register', { Node: client.name, Address: '10.0.0.8' })
}

async function answersOf(agent: AgentProcess, paths: readonly string[]): Promise<Record<string, unknown>> {
  const targets = names.flatMap((name) => paths.map((path) => `/ns/${name}/v1/${path}`))
  return Object.fromEntries(await Promise.all(targets.map(async (each) => [each, await agent.get(each)])))
}

export const serverAnswers = (server: AgentProcess): Promise<object> =>
  answersOf(server, ['kv/colour', 'kv/lock', 'health/service/db', 'session/list', 'query'])

/** What the client agent must still answer without servers. */
export function clientAnswers(client: AgentProcess): Promise<object> {
  const isSaved = (folder: string): boolean =>
    readFileSync(join(client.dataDir, folder, 'cache.jsonl'), 'utf8').includes('"service:db"')
  return eventually('the caches are saved', async () => {
    const answers = await answersOf(client, ['agent/services', 'agent/checks', 'health/service/db?stale'])
    return ['.', 'namespaces/dev', 'namespaces/prod'].every(isSaved) && answers
  })
}
