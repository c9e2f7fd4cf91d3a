/** The kinds of ACL records, with their texts and endpoints. */
import type { AuthMethod, BindingRule, Policy, PolicySummary, Role, Token } from '../../sdk/src/gen/api.ts'
import { request, type ApiRequest } from '../data/request.ts'
import type { TextWith } from '../texts/types.ts'

export type AccessRecord = Partial<
  Token & Omit<Policy, 'Datacenters'> & Pick<PolicySummary, 'Datacenters'> & Role & AuthMethod & BindingRule
>
export type KindName = 'tokens' | 'policies' | 'roles' | 'auth-methods' | 'binding-rules'

interface Kind {
  readonly texts: Readonly<Record<'title' | 'meaning' | 'new' | 'search' | 'missing' | 'delete', TextWith>>
  readonly list: ApiRequest<AccessRecord[]>
  readonly read: (id: string) => ApiRequest<AccessRecord>
  readonly create: (json: string) => ApiRequest<AccessRecord>
  readonly update: (id: string, json: string) => ApiRequest<AccessRecord>
  readonly remove: (id: string) => ApiRequest<unknown>
  readonly idOf: (record: AccessRecord) => string
}

export const kinds: Readonly<Record<KindName, Kind>> = {
  tokens: {
    texts: {
      title: 'tokens',
      meaning: 'tokensMean',
      new: 'newToken',
      search: 'searchTokens',
      missing: 'noSuchToken',
      delete: 'deleteToken',
    },
    list: request('GET /v1/acl/tokens'),
    read: (accessor) => request('GET /v1/acl/token/{accessor}', { path: { accessor } }),
    create: (rawBody) => request('PUT /v1/acl/token', { rawBody }),
    update: (accessor, rawBody) => request('PUT /v1/acl/token/{accessor}', { path: { accessor }, rawBody }),
    remove: (accessor) => request('DELETE /v1/acl/token/{accessor}', { path: { accessor } }),
    idOf: ({ AccessorID = '' }) => AccessorID,
  },
  policies: {
    texts: {
      title: 'policies',
      meaning: 'policiesMean',
      new: 'newPolicy',
      search: 'searchPolicies',
      missing: 'noSuchPolicy',
      delete: 'deletePolicy',
    },
    list: request('GET /v1/acl/policies'),
    read: (id) => request('GET /v1/acl/policy/{id}', { path: { id } }),
    create: (rawBody) => request('PUT /v1/acl/policy', { rawBody }),
    update: (id, rawBody) => request('PUT /v1/acl/policy/{id}', { path: { id }, rawBody }),
    remove: (id) => request('DELETE /v1/acl/policy/{id}', { path: { id } }),
    idOf: ({ ID = '' }) => ID,
  },
  roles: {
    texts: {
      title: 'roles',
      meaning: 'rolesMean',
      new: 'newRole',
      search: 'searchRoles',
      missing: 'noSuchRole',
      delete: 'deleteRole',
    },
    list: request('GET /v1/acl/roles'),
    read: (id) => request('GET /v1/acl/role/{id}', { path: { id } }),
    create: (rawBody) => request('PUT /v1/acl/role', { rawBody }),
    update: (id, rawBody) => request('PUT /v1/acl/role/{id}', { path: { id }, rawBody }),
    remove: (id) => request('DELETE /v1/acl/role/{id}', { path: { id } }),
    idOf: ({ ID = '' }) => ID,
  },
  'auth-methods': {
    texts: {
      title: 'authMethods',
      meaning: 'authMethodsMean',
      new: 'newAuthMethod',
      search: 'searchAuthMethods',
      missing: 'noSuchAuthMethod',
      delete: 'deleteAuthMethod',
    },
    list: request('GET /v1/acl/auth-methods'),
    read: (name) => request('GET /v1/acl/auth-method/{name}', { path: { name } }),
    create: (rawBody) => request('PUT /v1/acl/auth-method', { rawBody }),
    update: (name, rawBody) => request('PUT /v1/acl/auth-method/{name}', { path: { name }, rawBody }),
    remove: (name) => request('DELETE /v1/acl/auth-method/{name}', { path: { name } }),
    // In our URLs, `new` opens the creation form. The agent ignores case, so `New` names the same record.
    idOf: ({ Name = '' }) => (Name === 'new' ? 'New' : Name),
  },
  'binding-rules': {
    texts: {
      title: 'bindingRules',
      meaning: 'bindingRulesMean',
      new: 'newBindingRule',
      search: 'searchBindingRules',
      missing: 'noSuchBindingRule',
      delete: 'deleteBindingRule',
    },
    list: request('GET /v1/acl/binding-rules'),
    read: (id) => request('GET /v1/acl/binding-rule/{id}', { path: { id } }),
    create: (rawBody) => request('PUT /v1/acl/binding-rule', { rawBody }),
    update: (id, rawBody) => request('PUT /v1/acl/binding-rule/{id}', { path: { id }, rawBody }),
    remove: (id) => request('DELETE /v1/acl/binding-rule/{id}', { path: { id } }),
    idOf: ({ ID = '' }) => ID,
  },
}

export const isKindName = (name: string): name is KindName => Object.hasOwn(kinds, name)

/** Tokens and binding rules have no name. */
export const titleOf = ({
  Name,
  Person,
  BindType,
  BindName,
  Description,
  AccessorID = '',
}: AccessRecord): string =>
  Name || Person || (BindType && `${BindType} ${BindName}`) || Description || AccessorID
