/** For `record.ts`: a cluster that a key secures, with an enrolled host, a stolen one and a revoked invitation. */
import { invite, lists, operate } from '../e2e/enrolment/secured-site.ts'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { tryLock } from '../support/port-lock.ts'

/** A host stores the addresses of its servers, so it only finds them at the recorded ones. */
export const securedNet = '127.0.47'

/** Waits until no other run uses those addresses. Resolves with a function that frees them. */
export const claimSecuredNet = (): Promise<() => void> =>
  eventually(`${securedNet}.0/24 is free`, () => tryLock(`${securedNet}.254`, 8299), Infinity)

/** What the operator and the applications had, besides the data directories. */
export interface Secrets {
  readonly clusterKey: string
  readonly operatorToken: string
  /** It may write the service `web` and the keys below `web/`. */
  readonly applicationToken: string
}

type Enrol = (at: number, name: string, invitation: string) => AgentProcess

/** Leaves the host `enrolled` running, and resolves with the application's token. */
export async function writeSecured(server: AgentProcess, enrol: Enrol): Promise<string> {
  await server.start()
  const invitation = await invite(server, { Uses: 5 })
  const [host, stolen] = [enrol(2, 'enrolled', invitation), enrol(3, 'stolen', invitation)]
  await Promise.all([host.start(), stolen.start()])
  await lists(host, 'enrolled secured stolen')

  // This revokes the invitation, and gives the cluster another gossip key than that of its founding.
  await stolen.kill()
  await operate(server, 'DELETE /v1/host/stolen?stolen')
  await eventually('the gossip key has changed', async () => {
    const status = await operate<{ ChangingGossipKey: boolean }>(server, 'GET /v1/operator/cluster-key')
    return !status.ChangingGossipKey
  })
  await invite(server)

  const Rules = 'service "web" { policy = "write" } key_prefix "web/" { policy = "write" }'
  await operate(server, 'PUT /v1/acl/policy', { Name: 'web', Rules })
  const { SecretID } = await operate<{ SecretID: string }>(server, 'PUT /v1/acl/token', {
    Policies: [{ Name: 'web' }],
  })
  await host.put(`/v1/kv/web/colour?token=${SecretID}`, 'green')
  await host.put(`/v1/agent/service/register?token=${SecretID}`, { Name: 'web', Port: 80 })
  await eventually(
    'the service is in the catalog',
    async () => (await server.get<unknown[]>('/v1/health/service/web?passing')).length === 1,
  )
  return SecretID
}
