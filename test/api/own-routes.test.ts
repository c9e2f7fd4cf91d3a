/** An operator who blocks an endpoint of Consul does not know which of our own serve the same data. */
import { expect, test } from 'vitest'
import { routes } from '../support/routes.ts'

/** Add a pattern only if Consul has it too. All other routes need `exposes`. */
const consulPatterns = new Set(
  `
  acl/auth-method acl/auth-method/ acl/auth-methods acl/binding-rule acl/binding-rule/ acl/binding-rules
  acl/bootstrap acl/login acl/logout acl/policies acl/policy acl/policy/ acl/policy/name/ acl/replication
  acl/oidc/auth-url acl/oidc/callback internal/ui/oidc-auth-methods
  acl/role acl/role/ acl/role/name/ acl/roles acl/templated-policies acl/templated-policy/name/
  acl/templated-policy/preview/ acl/token acl/token/ acl/token/self acl/tokens agent/check/deregister/
  agent/check/fail/ agent/check/pass/ agent/check/register agent/check/update/ agent/check/warn/
  agent/checks agent/connect/authorize agent/connect/ca/leaf/ agent/connect/ca/leaves agent/connect/ca/roots agent/force-leave/
  agent/health/service/id/ agent/health/service/name/ agent/host agent/join/ agent/leave agent/maintenance
  agent/members agent/metrics agent/metrics/stream agent/monitor agent/reload agent/self agent/service/
  agent/service/deregister/ agent/service/maintenance/ agent/service/register agent/services agent/token/
  agent/version catalog/connect/ catalog/datacenters catalog/deregister catalog/gateway-services/
  catalog/node-services/ catalog/node/ catalog/nodes catalog/register catalog/service/ catalog/services
  config config/ connect/ca/configuration connect/ca/roots connect/intentions connect/intentions/ connect/intentions/check
  connect/intentions/match coordinate/datacenters coordinate/node/ coordinate/nodes coordinate/update
  connect/intentions/exact discovery-chain/ internal/ui/gateway-intentions/
  event/fire/ event/list exported-services imported-services health/checks/ health/connect/ health/ingress/ health/node/
  health/service/ health/state/ internal/acl/authorize internal/ui/node/ internal/ui/nodes
  internal/ui/services kv/ namespace namespace/ namespaces operator/autopilot/configuration operator/autopilot/health
  operator/autopilot/state operator/keyring operator/raft/configuration operator/raft/peer
  operator/raft/transfer-leader operator/usage peering/ peering/establish peering/token peerings query
  query/ session/create session/destroy/ session/info/ session/list session/node/ session/renew/ snapshot
  status/leader status/peers txn
`
    .trim()
    .split(/\s+/)
    .map((pattern) => `/v1/${pattern}`),
)

const ownRoutes = routes.all.filter(({ pattern }) => !consulPatterns.has(pattern))

test("every route that Consul lacks names the paths in Consul's API whose data it serves", () => {
  expect(ownRoutes.filter(({ exposes = [] }) => exposes.length === 0).map(({ pattern }) => pattern)).toEqual(
    [],
  )
})

test('these paths exist in Consul', () => {
  const exposed = ownRoutes.flatMap(({ exposes = [] }) => exposes)
  const isUnknown = (path: string): boolean =>
    !['GET', 'PUT', 'POST'].some((method) => consulPatterns.has(routes.find({ method, path })?.pattern ?? ''))
  expect(exposed.map((path) => path.replace('*', 'tokens')).filter(isUnknown)).toEqual([])
})
