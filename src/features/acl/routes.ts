/** The ACL endpoints. They return status 401 if ACLs are disabled on the agent that receives the request. */
import { aclRead, aclWrite, agentWrite } from '../../api/routing/permissions.ts'
import { answeredHere, featureRoutes, sharing, type FeatureRoute } from '../../api/routing/route.ts'
import type { AgentTokenApi, AgentTokenContext } from './agent-token.ts'
import type { AclContext } from './api/context.ts'
import type { AclApi } from './handlers.ts'

const { get, put, post, del } = featureRoutes<AclApi, AclContext>()
const onAgent = featureRoutes<AgentTokenApi, AgentTokenContext>()

/** Any server can handle these without the leader, although they have a body. */
const question = { answeredBy: 'any-server', isRepeatable: true, permission: 'by-record' } as const

export const aclAgentRoutes: readonly FeatureRoute<AgentTokenApi, AgentTokenContext>[] = answeredHere([
  onAgent.put('/v1/agent/token/', (api) => api.setAgentToken, {
    permission: agentWrite,
    needsAccessControl: true,
  }),
])

export const aclRoutes: readonly FeatureRoute<AclApi, AclContext>[] = sharing({ needsAccessControl: true }, [
  ...sharing({ permission: 'none' }, [
    put('/v1/acl/bootstrap', (api) => api.bootstrap),
    post('/v1/acl/login', (api) => api.login),
    post('/v1/acl/oidc/auth-url', (api) => api.beginOidcLogin, {
      answeredBy: 'any-server',
      isRepeatable: true,
    }),
    post('/v1/acl/oidc/callback', (api) => api.finishOidcLogin, { wantsSocketAddress: true }),
    get('/v1/internal/ui/oidc-auth-methods', (api) => api.listOidcMethods),
    get('/v1/acl/replication', (api) => api.readReplication, { answeredBy: 'leader' }),
    get('/v1/acl/token/self', (api) => api.readOwnToken, { isAboutToken: true }),
  ]),
  post('/v1/acl/logout', (api) => api.logout, { permission: 'by-record', isAboutToken: true }),
  post('/v1/internal/acl/authorize', (api) => api.authorize, question),
  post('/v1/internal/acl/explain', (api) => api.explainAccess, {
    ...question,
    exposes: ['/v1/internal/acl/authorize', '/v1/acl/policy/'],
  }),
  put('/v1/internal/acl/usage', (api) => api.noteUsage, { ...question, exposes: ['/v1/acl/token/self'] }),
  get('/v1/internal/acl/rights', (api) => api.readTokenRights, {
    exposes: ['/v1/acl/token/self', '/v1/acl/policy/'],
    permission: 'by-record',
    isAboutToken: true,
    failsFast: true,
  }),
  get('/v1/internal/acl/records/', (api) => api.readAclRecords, {
    exposes: ['/v1/acl/*'],
    permission: 'by-record',
  }),

  ...sharing({ permission: aclRead }, [
    get('/v1/internal/acl/usage/', (api) => api.readOwnUsage, {
      exposes: ['/v1/acl/token/*'],
      needsNoState: true,
      failsFast: true,
    }),
    get('/v1/internal/acl/suggest/', (api) => api.suggestRules, { exposes: ['/v1/acl/token/*'] }),
    get('/v1/internal/acl/denials', (api) => api.listDenials, { exposes: ['/v1/acl/tokens'] }),
    get('/v1/acl/tokens', (api) => api.listTokens),
    get('/v1/acl/token/', (api) => api.readToken),
    get('/v1/acl/policies', (api) => api.listPolicies),
    get('/v1/acl/policy/', (api) => api.readPolicyById),
    get('/v1/acl/policy/name/', (api) => api.readPolicyByName),
    get('/v1/acl/roles', (api) => api.listRoles),
    get('/v1/acl/role/', (api) => api.readRoleById),
    get('/v1/acl/role/name/', (api) => api.readRoleByName),
    get('/v1/acl/auth-methods', (api) => api.listAuthMethods),
    get('/v1/acl/auth-method/', (api) => api.readAuthMethod),
    get('/v1/acl/binding-rules', (api) => api.listBindingRules),
    get('/v1/acl/binding-rule/', (api) => api.readBindingRule),
    get('/v1/acl/templated-policies', (api) => api.listTemplates),
    get('/v1/acl/templated-policy/name/', (api) => api.readTemplate),
    post('/v1/acl/templated-policy/preview/', (api) => api.previewTemplate, {
      answeredBy: 'any-server',
      isRepeatable: true,
    }),
  ]),
  ...sharing({ permission: aclWrite }, [
    put('/v1/acl/token', (api) => api.createToken),
    put('/v1/acl/token/', (api) => api.writeToken),
    del('/v1/acl/token/', (api) => api.deleteToken),
    put('/v1/acl/policy', (api) => api.createPolicy),
    put('/v1/acl/policy/', (api) => api.updatePolicy),
    del('/v1/acl/policy/', (api) => api.deletePolicy),
    put('/v1/acl/role', (api) => api.writeRole),
    put('/v1/acl/role/', (api) => api.writeRole),
    del('/v1/acl/role/', (api) => api.deleteRole),
    put('/v1/acl/auth-method', (api) => api.writeAuthMethod),
    put('/v1/acl/auth-method/', (api) => api.writeAuthMethod),
    del('/v1/acl/auth-method/', (api) => api.deleteAuthMethod),
    put('/v1/acl/binding-rule', (api) => api.writeBindingRule),
    put('/v1/acl/binding-rule/', (api) => api.writeBindingRule),
    del('/v1/acl/binding-rule/', (api) => api.deleteBindingRule),
  ]),
])
