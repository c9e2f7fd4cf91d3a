/** The same services and keys in several namespaces, with an outage in prod. */
import type { AgentProcess } from '../support/agent-process.ts'

const teams = ['billing', 'search', 'customer-identity-and-access-management-integration-tests']

async function fill(agent: AgentProcess, name: string, failing: readonly string[]): Promise<void> {
  for (const Service of ['checkout', 'orders', 'postgres-orders'])
    for (const host of [1, 2]) {
      const Status = failing.some((each) => `${Service}-${host}`.startsWith(each)) ? 'critical' : 'passing'
      await agent.put(`/v1/catalog/register?ns=${name}`, {
        Node: `app-0${host}`,
        Address: `10.0.0.${host}`,
        Service: { Service, Port: 8080 },
        Check: {
          Name: `${Service} answers`,
          ServiceID: Service,
          Status,
          Output: Status === 'critical' ? 'connection refused' : '',
        },
      })
    }
  await agent.put(`/v1/kv/config/orders/database?ns=${name}`, `postgres://orders.${name}.internal`)
  await agent.put(`/v1/kv/config/orders/currency?ns=${name}`, 'EUR')
  await agent.put(`/v1/kv/config/orders/log-level?ns=${name}`, name === 'dev' ? 'debug' : 'info')
  if (name !== 'prod')
    await agent.put(`/v1/kv/config/orders/features/one-click.json?ns=${name}`, '{ "enabled": true }')
}

/** One of the 64 namespaces. */
export const longNamespace = `${teams[2]}-11`

/** @param count of namespaces besides `default` */
export async function addEnvironments(agent: AgentProcess, count: number): Promise<void> {
  await fill(agent, 'default', [])
  for (let at = 0; at < count; at++) {
    const Name = ['prod', 'dev', 'beta'][at] ?? `${teams[at % teams.length]}-${at}`
    const Description = ['Serves customers', 'Deployed from every merge'][at]
    await agent.put('/v1/namespace', {
      Name,
      Description,
      MaxBytes: Name === 'dev' ? 2 ** 20 : 0,
      Production: Name === 'prod',
    })
    await fill(agent, Name, Name === 'prod' ? ['postgres', 'orders'] : at % 12 === 2 ? ['checkout-1'] : [])
    if (Name === 'dev') await agent.put('/v1/kv/fixtures?ns=dev', 'x'.repeat(430_000))
  }
}
