/** The ACL endpoints. They return status 401 if ACLs are disabled on the agent that receives the request. */
import { aclRead, aclWrite, agentWrite } from '../../api/routing/permissions.ts'
import { answeredHere, featureRoutes, sharing, type FeatureRoute } from '../../api/routing/route.ts'
import type { AgentTokenApi, AgentTokenContext } from './agent-token.ts'
import type { AclContext } from './api/context.ts'
import type { AclApi } from './handlers.ts'

const { get, put, post, del, stamped } = featureRoutes<AclApi, AclContext>()
const onAgent = featureRoutes<AgentTokenApi, AgentTokenContext>()

/** Any server can handle these without the leader, although they have a body. */
const question = { answeredBy: 'any-server', retry: 'always', permission: 'by-record' } as const

export const aclAgentRoutes: readonly FeatureRoute<AgentTokenApi, AgentTokenContext>[] = answeredHere([
  onAgent.put('/v1/agent/token/', (api) => api.setAgentToken, {
    namespaces: 'shared',
    permission: agentWrite,
    needsAccessControl: true,
  }),
])

const facts = { needsAccessControl: true, namespaces: 'shared' } as const

export const aclRoutes: readonly FeatureRoute<AclApi, AclContext>[] = sharing(facts, [
  ...sharing({ permission: 'none' }, [
    ...stamped((api) => api.replayBootstrap, [put('/v1/acl/bootstrap', (api) => api.bootstrap)]),
    ...stamped(
      (api) => api.replayToken,
      [post('/v1/acl/login', (api) => api.login, { isForPrograms: true })],
    ),
    post('/v1/acl/oidc/auth-url', (api) => api.beginOidcLogin, {
      isForPrograms: true,
      answeredBy: 'any-server',
      retry: 'always',
    }),
    // The identity provider accepts a code only once.
    post('/v1/acl/oidc/callback', (api) => api.finishOidcLogin, {
      isForPrograms: true,
      wantsSocketAddress: true,
      retry: 'never',
    }),
    get('/v1/internal/ui/oidc-auth-methods', (api) => api.listOidcMethods),
    get('/v1/acl/replication', (api) => api.readReplication, { answeredBy: 'leader' }),
    get('/v1/acl/token/self', (api) => api.readOwnToken, { isAboutToken: true }),
  ]),
  ...stamped(
    (api) => api.replayWrite,
    [
      post('/v1/acl/logout', (api) => api.logout, {
        isForPrograms: true,
        permission: 'by-record',
        isAboutToken: true,
      }),
    ],
  ),
  post('/v1/internal/acl/authorize', (api) => api.authorize, { ...question, isForPrograms: true }),
  post('/v1/internal/acl/explain', (api) => api.explainAccess, {
    ...question,
    isForPrograms: true,
    exposes: ['/v1/internal/acl/authorize', '/v1/acl/policy/'],
  }),
  put('/v1/internal/acl/usage', (api) => api.noteUsage, {
    ...question,
    retry: 'after-loss',
    exposes: ['/v1/acl/token/self'],
  }),
  put('/v1/internal/acl/denials', (api) => api.takeDenialReport, {
    ...question,
    permission: 'none',
    retry: 'after-loss',
    exposes: ['/v1/acl/token/self'],
    needsNoState: true,
    failsFast: true,
  }),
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
    get('/v1/internal/acl/denials/local', (api) => api.readOwnDenials, {
      exposes: ['/v1/acl/tokens'],
      needsNoState: true,
      failsFast: true,
    }),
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
      isForPrograms: true,
      answeredBy: 'any-server',
      retry: 'always',
    }),
  ]),
  ...sharing({ namespaces: 'unless-named', permission: { ...aclWrite, isCheckedInPrimary: true } }, [
    ...stamped(
      (api) => api.replayToken,
      [put('/v1/acl/token', (api) => api.createToken), put('/v1/acl/token/', (api) => api.writeToken)],
    ),
    ...stamped(
      (api) => api.replayPolicy,
      [put('/v1/acl/policy', (api) => api.createPolicy), put('/v1/acl/policy/', (api) => api.updatePolicy)],
    ),
    ...stamped(
      (api) => api.replayRole,
      [put('/v1/acl/role', (api) => api.writeRole), put('/v1/acl/role/', (api) => api.writeRole)],
    ),
    ...stamped(
      (api) => api.replayWrite,
      [
        del('/v1/acl/token/', (api) => api.deleteToken),
        del('/v1/acl/policy/', (api) => api.deletePolicy),
        del('/v1/acl/role/', (api) => api.deleteRole),
      ],
    ),
  ]),
  ...sharing({ namespaces: 'unless-named', permission: aclWrite }, [
    ...stamped(
      (api) => api.replayAuthMethod,
      [
        put('/v1/acl/auth-method', (api) => api.writeAuthMethod),
        put('/v1/acl/auth-method/', (api) => api.writeAuthMethod),
      ],
    ),
    ...stamped(
      (api) => api.replayBindingRule,
      [
        put('/v1/acl/binding-rule', (api) => api.writeBindingRule),
        put('/v1/acl/binding-rule/', (api) => api.writeBindingRule),
      ],
    ),
    ...stamped(
      (api) => api.replayWrite,
      [
        del('/v1/acl/auth-method/', (api) => api.deleteAuthMethod),
        del('/v1/acl/binding-rule/', (api) => api.deleteBindingRule),
      ],
    ),
  ]),
])
