/**
 * The endpoints of access control. While it is disabled on the agent that receives the request, they return status 401.
 */
import type { NeededPermission } from '../../ports/route.ts'
import { del, get, post, put, sharing, type Route } from '../../api/route-table.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import * as authMethods from './api/auth-methods.ts'
import * as bindingRules from './api/binding-rules.ts'
import { bootstrap } from './api/bootstrap.ts'
import { login, logout } from './api/login.ts'
import * as policies from './api/policies.ts'
import { authorize, explainAccess } from './api/questions.ts'
import { readReplication } from './api/replication.ts'
import { readAclRecords } from './api/records.ts'
import * as roles from './api/roles.ts'
import * as templates from './api/templates.ts'
import * as tokens from './api/tokens.ts'
import { listDenials, noteUsage, readOwnUsage, suggestRules } from './api/usage.ts'

const aclRead: NeededPermission = { resource: 'acl', access: 'read' }
const aclWrite: NeededPermission = { resource: 'acl', access: 'write' }

/** Any server can handle these without the leader, although they have a body. */
const question = { answeredBy: 'any-server', isRepeatable: true, permission: 'by-record' } as const

export const aclRoutes: readonly Route<RegistryContext>[] = sharing({ needsAccessControl: true }, [
  ...sharing({ permission: 'none' }, [
    put('/v1/acl/bootstrap', bootstrap),
    post('/v1/acl/login', login),
    get('/v1/acl/replication', readReplication, { answeredBy: 'leader' }),
    get('/v1/acl/token/self', tokens.readOwnToken),
  ]),
  post('/v1/acl/logout', logout, { permission: 'by-record' }),
  post('/v1/internal/acl/authorize', authorize, question),
  post('/v1/internal/acl/explain', explainAccess, {
    ...question,
    exposes: ['/v1/internal/acl/authorize', '/v1/acl/policy/'],
  }),
  put('/v1/internal/acl/usage', noteUsage, { ...question, exposes: ['/v1/acl/token/self'] }),
  get('/v1/internal/acl/records/', readAclRecords, { exposes: ['/v1/acl/*'], permission: 'by-record' }),

  ...sharing({ permission: aclRead }, [
    get('/v1/internal/acl/usage/', readOwnUsage, {
      exposes: ['/v1/acl/token/*'],
      needsNoState: true,
      failsFast: true,
    }),
    get('/v1/internal/acl/suggest/', suggestRules, { exposes: ['/v1/acl/token/*'] }),
    get('/v1/internal/acl/denials', listDenials, { exposes: ['/v1/acl/tokens'] }),
    get('/v1/acl/tokens', tokens.listTokens),
    get('/v1/acl/token/', tokens.readToken),
    get('/v1/acl/policies', policies.listPolicies),
    get('/v1/acl/policy/', policies.readPolicyById),
    get('/v1/acl/policy/name/', policies.readPolicyByName),
    get('/v1/acl/roles', roles.listRoles),
    get('/v1/acl/role/', roles.readRoleById),
    get('/v1/acl/role/name/', roles.readRoleByName),
    get('/v1/acl/auth-methods', authMethods.listAuthMethods),
    get('/v1/acl/auth-method/', authMethods.readAuthMethod),
    get('/v1/acl/binding-rules', bindingRules.listBindingRules),
    get('/v1/acl/binding-rule/', bindingRules.readBindingRule),
    get('/v1/acl/templated-policies', templates.listTemplates),
    get('/v1/acl/templated-policy/name/', templates.readTemplate),
    post('/v1/acl/templated-policy/preview/', templates.previewTemplate, {
      answeredBy: 'any-server',
      isRepeatable: true,
    }),
  ]),
  ...sharing({ permission: aclWrite }, [
    put('/v1/acl/token', tokens.createToken),
    put('/v1/acl/token/', tokens.writeToken),
    del('/v1/acl/token/', tokens.deleteToken),
    put('/v1/acl/policy', policies.createPolicy),
    put('/v1/acl/policy/', policies.updatePolicy),
    del('/v1/acl/policy/', policies.deletePolicy),
    put('/v1/acl/role', roles.writeRole),
    put('/v1/acl/role/', roles.writeRole),
    del('/v1/acl/role/', roles.deleteRole),
    put('/v1/acl/auth-method', authMethods.writeAuthMethod),
    put('/v1/acl/auth-method/', authMethods.writeAuthMethod),
    del('/v1/acl/auth-method/', authMethods.deleteAuthMethod),
    put('/v1/acl/binding-rule', bindingRules.writeBindingRule),
    put('/v1/acl/binding-rule/', bindingRules.writeBindingRule),
    del('/v1/acl/binding-rule/', bindingRules.deleteBindingRule),
  ]),
])
