/** For `record.ts`: makes a server write what it saves outside of Raft. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { SimulatedEnvoy } from '../support/simulated-envoy.ts'

export function untilSaved({ dataDir }: AgentProcess, pattern: string, text: string): Promise<unknown> {
  return eventually(`${pattern} has ${text}`, () =>
    globSync(join(dataDir, pattern)).some((file) => readFileSync(file, 'utf8').includes(text)),
  )
}

/** The proxy keeps its route to `db`, because the new one leads to an unknown datacenter. */
async function holdBackRoute(server: AgentProcess): Promise<void> {
  const Proxy = { DestinationServiceName: 'web', Upstreams: [{ DestinationName: 'db', LocalBindPort: 9191 }] }
  await server.put('/v1/agent/service/register', {
    Kind: 'connect-proxy',
    Name: 'proxy',
    Port: 21_000,
    Proxy,
  })
  const envoy = new SimulatedEnvoy(`http://${server.host}:8502`, 'proxy')
  try {
    await eventually('the proxy has its configuration', () => envoy.isComplete)
    await server.put('/v1/config', {
      Kind: 'service-resolver',
      Name: 'db',
      Redirect: { Datacenter: 'nowhere' },
    })
    await untilSaved(server, 'proxy-chains/*.json', 'InsteadOf')
  } finally {
    envoy.close()
  }
}

/** The server needs a default token, the gRPC port, and a server of `dc2` to join. */
export async function writeLocalFiles(server: AgentProcess): Promise<void> {
  await eventually('it signs', () => server.get('/v1/agent/connect/ca/leaf/web'))
  await untilSaved(server, 'serf/datacenters', 'dc2')
  await holdBackRoute(server)
  await server.put('/v1/agent/check/register', { Name: 'probe', TCP: `${server.host}:8500`, Interval: '1s' })
  await untilSaved(server, 'checks/states', 'passing')
}

/** The client has no server that could confirm them. */
export async function writePendingRemovals(client: AgentProcess): Promise<void> {
  await client.put('/v1/agent/service/register', { Name: 'removed' })
  await client.put('/v1/agent/service/deregister/removed')
  await client.put('/v1/agent/check/register', { Name: 'dropped', ServiceID: 'web-1', TTL: '1h' })
  await client.put('/v1/agent/check/deregister/dropped')
  for (const id of ['removed', 'dropped']) await untilSaved(client, 'endings/*.json', id)
}
