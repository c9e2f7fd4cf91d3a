/** For `record.ts`: writes the history's fields of format level 7. The recorded log has the labels of repeated outages. */
import type { AgentProcess } from '../support/agent-process.ts'

const node = { Node: 'departures', Address: '10.0.0.7', NodeMeta: { rack: 'a1' } }

function register(server: AgentProcess, Service: string, ID: string, check: object): Promise<string> {
  return server.put('/v1/catalog/register', {
    ...node,
    Service: { Service, ID, Tags: [ID], Meta: { team: 'shop' } },
    Check: { Name: ID, ServiceID: ID, ...check },
  })
}

const drain = (id: string, Notes: string): object => ({
  CheckID: `_service_maintenance:${id}`,
  Status: 'critical',
  Notes,
})

async function stopAsSdk(server: AgentProcess, service: string, id: string, Status: string): Promise<void> {
  for (const check of [{ Status: 'passing' }, { Status }, drain(id, 'the service is shutting down')])
    await register(server, service, id, check)
  await server.put('/v1/catalog/deregister', { Node: node.Node, ServiceID: id })
}

/** The SDK stops a failing instance, which is lost with its labels, and a healthy one beside a drained standby. */
export async function writeLevel7(server: AgentProcess): Promise<void> {
  await stopAsSdk(server, 'basket', 'basket-1', 'critical')
  await register(server, 'ledger', 'ledger-1', drain('ledger-1', 'standby'))
  await stopAsSdk(server, 'ledger', 'ledger-2', 'passing')
}
