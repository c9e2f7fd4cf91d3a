/** 500 policies, long names, and changes of keys that are hard to undo. */
import type { AgentProcess } from '../support/agent-process.ts'

const long = 'payment-reconciliation-and-settlement-eu-west-1-production-readonly-for-external-auditors'
export const leaderKey = `service/${long}/leader`
export const auditorId = '22222222-2222-4222-8222-222222222222'

export async function addPolicies(agent: AgentProcess): Promise<void> {
  for (const Name of [long, ...Array.from({ length: 500 }, (_, at) => `team-${at + 1}`)]) {
    const Rules = `key_prefix "config/${Name}/" {\n  policy = "read"\n}`
    await agent.put('/v1/acl/policy', { Name, Description: `Reads the keys of ${Name}`, Rules })
  }
  await agent.put('/v1/acl/role', { Name: 'admins', Policies: [{ Name: 'global-management' }] })
  await agent.put('/v1/acl/token', {
    AccessorID: auditorId,
    Description: 'External audit of payment reconciliation',
    Policies: [{ Name: long }, { Name: 'discovery' }],
    Roles: [{ Name: 'sre' }],
  })
}

export async function addAwkwardChanges(agent: AgentProcess): Promise<void> {
  for (let part = 0; part < 17; part++)
    await agent.put(
      '/v1/txn',
      Array.from({ length: 127 }, (_, at) => ({
        KV: { Verb: 'set', Key: `tenants/${long}/${127 * part + at}` },
      })),
    )
  const { ID } = JSON.parse(await agent.put('/v1/session/create', { Behavior: 'delete', NodeChecks: [] }))
  await agent.put(`/v1/kv/${leaderKey}?acquire=${ID}`, 'db-1')
  await agent.put(`/v1/session/destroy/${ID}`)
}

export const brokenExport = JSON.stringify(
  [`${long}.json`, 'application.yaml'].map((name) => ({
    key: `config/orders/${name}`,
    value: btoa('{"pool": '),
  })),
)

/** Four services go down with their host. */
export async function failLongNames(agent: AgentProcess): Promise<void> {
  const node = { Node: 'ip-10-0-142-17.eu-west-1.compute.internal', Address: '10.0.142.17' }
  for (const Status of ['passing', 'critical'])
    for (const ServiceID of ['api', 'db', 'web', 'worker'].map((role) => `${long}-${role}`))
      await agent.put('/v1/catalog/register', {
        ...node,
        Service: { Service: ServiceID },
        Check: { CheckID: ServiceID, Name: 'HTTP', ServiceID, Status },
      })
}
