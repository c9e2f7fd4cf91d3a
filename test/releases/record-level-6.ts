/** For `record.ts`: uses every feature of format level 6, and what agents save outside of Raft. */
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import type { Receiver } from '../support/receiver.ts'
import { untilSaved } from './record-local-files.ts'

const register = '/v1/agent/service/register'
const expiring = { TTL: '1s', Status: 'passing', DeregisterCriticalServiceAfter: '1m' }
/** Service names by ID. The restored instance has its own, because it would end the outage. */
const sleepers = { expired: 'sleeper', forgotten: 'sleeper', restored: 'waker' }

export function level6Flags(receiver: Receiver): readonly string[] {
  const watch = `type = "health_changes" name = "pager" filter = "ServiceName == sleeper" for = "0s"`
  return [`-hcl=watches = [{ ${watch} http_handler_config { path = "${receiver.origin}" } }]`]
}

const untilCount = (server: AgentProcess, service: string, count: number): Promise<unknown> =>
  eventually(`${service} has ${count} instances`, async () => {
    return (await server.get<unknown[]>(`/v1/catalog/service/${service}`)).length === count
  })

/** Their TTLs cause an outage, and remove them a minute later. */
export async function startExpiry(server: AgentProcess): Promise<void> {
  for (const [at, [ID, Name]] of Object.entries(sleepers).entries())
    await server.put(register, {
      ID,
      Name,
      Address: '127.0.44.220',
      Port: 80 + at,
      Check: expiring,
    })
}

/** Only a forwarded write has a stamp, so this starts `client`. */
export async function writeLevel6(server: AgentProcess, client: AgentProcess): Promise<void> {
  await client.start()
  await eventually('the client has a server', () => client.put('/v1/kv/stamped', 'first'))
  await client.put('/v1/kv/stamped', 'once')
  await client.put('/v1/session/create', { Node: server.name })
  await client.kill('SIGTERM')
  await server.put(register, { Name: 'owned', Tags: ['a'], EnableTagOverride: true })
  await untilCount(server, 'owned', 1)
  await untilCount(server, 'sleeper', 0)
  await untilCount(server, 'waker', 0)
  // The reply is 404, but the instance can no longer be restored.
  await server.api.request('PUT', '/v1/agent/service/deregister/forgotten')
  await server.put('/v1/agent/check/pass/service:restored')
  await untilCount(server, 'waker', 1)
}

export const taggedService = '-hcl=service { name = "tagged" tags = ["standby"] enable_tag_override = true }'

/** The server needs `taggedService`. */
export async function writeTagsAndExpiry(server: AgentProcess): Promise<void> {
  await server.put(register, { Name: 'sleeper', Port: 80, Check: expiring })
  await untilSaved(server, 'tags/*.json', '"isPending":false')
  const Service = { Service: 'tagged', Tags: ['primary'], EnableTagOverride: true }
  await server.put('/v1/catalog/register', {
    Node: server.name,
    Address: server.host,
    SkipNodeUpdate: true,
    Service,
  })
  await untilSaved(server, 'expired/*.json', 'sleeper')
  await untilCount(server, 'sleeper', 0)
}
