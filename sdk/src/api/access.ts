import type {
  AuthMethod,
  AuthMethodDefinition,
  BindingRule,
  BindingRuleDefinition,
  Policy,
  PolicyDefinition,
  ReplicationState,
  Role,
  RoleDefinition,
  TemplatedPolicy,
  Token,
  TokenDefinition,
} from '../records/access.ts'
import { path } from '../transport/query.ts'
import { Endpoints } from './endpoints.ts'
import type { ReadOptions, RequestOptions } from './options.ts'
import type { Read } from './read.ts'

/** Access control: `/v1/acl`. */
export class AccessControl extends Endpoints {
  /** Creates the first token, which has all permissions. Works only once. */
  bootstrap({ secret, ...options }: RequestOptions & { readonly secret?: string } = {}): Promise<Token> {
    const body = secret === undefined ? undefined : { BootstrapSecret: secret }
    return this.write('PUT', path`/v1/acl/bootstrap`, { options, body })
  }

  /** Exchanges the token of another system for a token of the cluster. */
  login(
    login: {
      readonly AuthMethod: string
      readonly BearerToken: string
      readonly Meta?: Readonly<Record<string, string>>
    },
    options?: RequestOptions,
  ): Promise<Token> {
    return this.write('POST', path`/v1/acl/login`, { options, body: login })
  }

  /** Starts a user login. Open `AuthURL` in a browser, which is redirected to `RedirectURI` with a state and a code. */
  oidcAuthUrl(
    login: {
      readonly AuthMethod: string
      readonly RedirectURI: string
      /** A random secret, which ensures that only this application can complete the login. */
      readonly ClientNonce: string
      readonly Meta?: Readonly<Record<string, string>>
    },
    options?: RequestOptions,
  ): Promise<{ readonly AuthURL: string }> {
    return this.write('POST', path`/v1/acl/oidc/auth-url`, { options, body: login })
  }

  /** Completes the login, with the `state`, `code` and `iss` parameters from the browser's redirect. */
  oidcCallback(
    callback: {
      readonly AuthMethod: string
      readonly ClientNonce: string
      readonly State: string
      readonly Code: string
      readonly Iss?: string
    },
    options?: RequestOptions,
  ): Promise<Token> {
    return this.write('POST', path`/v1/acl/oidc/callback`, { options, body: callback })
  }

  /** Deletes the client's token, which must come from a login. */
  logout(options?: RequestOptions): Promise<void> {
    return this.write('POST', path`/v1/acl/logout`, { options })
  }

  replication(options?: ReadOptions): Read<ReplicationState> {
    return this.read(path`/v1/acl/replication`, options)
  }

  /** The client's own token. */
  ownToken(options?: ReadOptions): Read<Token> {
    return this.read(path`/v1/acl/token/self`, options)
  }

  tokens(options?: ReadOptions): Read<readonly Omit<Token, 'SecretID'>[]> {
    return this.read(path`/v1/acl/tokens`, options)
  }

  token(accessorId: string, options?: ReadOptions): Read<Token> {
    return this.read(path`/v1/acl/token/${accessorId}`, options)
  }

  createToken(token: TokenDefinition, options?: RequestOptions): Promise<Token> {
    return this.write('PUT', path`/v1/acl/token`, { options, body: token })
  }

  updateToken(accessorId: string, token: TokenDefinition, options?: RequestOptions): Promise<Token> {
    return this.write('PUT', path`/v1/acl/token/${accessorId}`, { options, body: token })
  }

  cloneToken(
    accessorId: string,
    { description, ...options }: RequestOptions & { readonly description?: string } = {},
  ): Promise<Token> {
    return this.write('PUT', path`/v1/acl/token/${accessorId}/clone`, {
      options,
      body: { Description: description },
    })
  }

  deleteToken(accessorId: string, options?: RequestOptions): Promise<boolean> {
    return this.write('DELETE', path`/v1/acl/token/${accessorId}`, { options })
  }

  policies(options?: ReadOptions): Read<readonly Omit<Policy, 'Rules'>[]> {
    return this.read(path`/v1/acl/policies`, options)
  }

  policy(id: string, options?: ReadOptions): Read<Policy> {
    return this.read(path`/v1/acl/policy/${id}`, options)
  }

  policyByName(name: string, options?: ReadOptions): Read<Policy> {
    return this.read(path`/v1/acl/policy/name/${name}`, options)
  }

  createPolicy(policy: PolicyDefinition, options?: RequestOptions): Promise<Policy> {
    return this.write('PUT', path`/v1/acl/policy`, { options, body: policy })
  }

  /** With `cas`, rejects with the code `access.changed` unless that is still the policy's `ModifyIndex`. */
  updatePolicy(
    id: string,
    policy: PolicyDefinition,
    { cas, ...options }: RequestOptions & { readonly cas?: number } = {},
  ): Promise<Policy> {
    return this.write('PUT', path`/v1/acl/policy/${id}`, { options, query: { cas }, body: policy })
  }

  deletePolicy(id: string, options?: RequestOptions): Promise<boolean> {
    return this.write('DELETE', path`/v1/acl/policy/${id}`, { options })
  }

  roles(options?: ReadOptions): Read<readonly Role[]> {
    return this.read(path`/v1/acl/roles`, options)
  }

  role(id: string, options?: ReadOptions): Read<Role> {
    return this.read(path`/v1/acl/role/${id}`, options)
  }

  roleByName(name: string, options?: ReadOptions): Read<Role> {
    return this.read(path`/v1/acl/role/name/${name}`, options)
  }

  createRole(role: RoleDefinition, options?: RequestOptions): Promise<Role> {
    return this.write('PUT', path`/v1/acl/role`, { options, body: role })
  }

  updateRole(id: string, role: RoleDefinition, options?: RequestOptions): Promise<Role> {
    return this.write('PUT', path`/v1/acl/role/${id}`, { options, body: role })
  }

  deleteRole(id: string, options?: RequestOptions): Promise<boolean> {
    return this.write('DELETE', path`/v1/acl/role/${id}`, { options })
  }

  authMethods(options?: ReadOptions): Read<readonly AuthMethod[]> {
    return this.read(path`/v1/acl/auth-methods`, options)
  }

  authMethod(name: string, options?: ReadOptions): Read<AuthMethod> {
    return this.read(path`/v1/acl/auth-method/${name}`, options)
  }

  createAuthMethod(method: AuthMethodDefinition, options?: RequestOptions): Promise<AuthMethod> {
    return this.write('PUT', path`/v1/acl/auth-method`, { options, body: method })
  }

  updateAuthMethod(method: AuthMethodDefinition, options?: RequestOptions): Promise<AuthMethod> {
    return this.write('PUT', path`/v1/acl/auth-method/${method.Name}`, { options, body: method })
  }

  deleteAuthMethod(name: string, options?: RequestOptions): Promise<boolean> {
    return this.write('DELETE', path`/v1/acl/auth-method/${name}`, { options })
  }

  bindingRules({ authMethod, ...options }: ReadOptions & { readonly authMethod?: string } = {}): Read<
    readonly BindingRule[]
  > {
    return this.read(path`/v1/acl/binding-rules`, {
      ...options,
      query: { authmethod: authMethod, ...options.query },
    })
  }

  bindingRule(id: string, options?: ReadOptions): Read<BindingRule> {
    return this.read(path`/v1/acl/binding-rule/${id}`, options)
  }

  createBindingRule(rule: BindingRuleDefinition, options?: RequestOptions): Promise<BindingRule> {
    return this.write('PUT', path`/v1/acl/binding-rule`, { options, body: rule })
  }

  updateBindingRule(id: string, rule: BindingRuleDefinition, options?: RequestOptions): Promise<BindingRule> {
    return this.write('PUT', path`/v1/acl/binding-rule/${id}`, { options, body: rule })
  }

  deleteBindingRule(id: string, options?: RequestOptions): Promise<boolean> {
    return this.write('DELETE', path`/v1/acl/binding-rule/${id}`, { options })
  }

  templatedPolicies(options?: ReadOptions): Read<Readonly<Record<string, TemplatedPolicy>>> {
    return this.read(path`/v1/acl/templated-policies`, options)
  }

  templatedPolicy(name: string, options?: ReadOptions): Read<TemplatedPolicy> {
    return this.read(path`/v1/acl/templated-policy/name/${name}`, options)
  }

  /** Returns the policy that a template generates. */
  previewTemplatedPolicy(
    name: string,
    variables: { readonly Name?: string } = {},
    options?: RequestOptions,
  ): Promise<Policy> {
    return this.write('POST', path`/v1/acl/templated-policy/preview/${name}`, {
      options,
      body: variables,
      isRepeatable: true,
    })
  }
}
