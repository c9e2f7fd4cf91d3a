import type { AuthMethodInput } from '../gen/api.ts'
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
  TemplateVariables,
  Token,
  TokenDefinition,
} from '../records/access.ts'
import { Endpoints } from './endpoints.ts'
import type { ReadOptions, RequestOptions } from './options.ts'
import type { Read } from './read.ts'

/** Access control: `/v1/acl`. */
export class AccessControl extends Endpoints {
  /** Creates the first token, which has all permissions. Works only once. */
  bootstrap({ secret, ...options }: RequestOptions & { readonly secret?: string } = {}): Promise<Token> {
    const body = secret === undefined ? undefined : { BootstrapSecret: secret }
    return this.write('PUT /v1/acl/bootstrap', { body, options })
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
    return this.write('POST /v1/acl/login', { body: login, options })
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
    return this.write('POST /v1/acl/oidc/auth-url', { body: login, options })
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
    return this.write('POST /v1/acl/oidc/callback', { body: callback, options })
  }

  /** Deletes the client's token, which must come from a login. */
  async logout(options?: RequestOptions): Promise<void> {
    await this.write('POST /v1/acl/logout', { options })
  }

  replication(options?: ReadOptions): Read<ReplicationState> {
    return this.read('GET /v1/acl/replication', { options })
  }

  /** The client's own token. */
  ownToken(options?: ReadOptions): Read<Token> {
    return this.read('GET /v1/acl/token/self', { options })
  }

  tokens(options?: ReadOptions): Read<readonly Omit<Token, 'SecretID'>[]> {
    return this.read('GET /v1/acl/tokens', { options })
  }

  token(accessorId: string, options?: ReadOptions): Read<Token> {
    return this.read('GET /v1/acl/token/{accessor}', { path: { accessor: accessorId }, options })
  }

  createToken(token: TokenDefinition, options?: RequestOptions): Promise<Token> {
    return this.write('PUT /v1/acl/token', { body: token, options })
  }

  updateToken(accessorId: string, token: TokenDefinition, options?: RequestOptions): Promise<Token> {
    return this.write('PUT /v1/acl/token/{accessor}', {
      path: { accessor: accessorId },
      body: token,
      options,
    })
  }

  cloneToken(
    accessorId: string,
    { description, ...options }: RequestOptions & { readonly description?: string } = {},
  ): Promise<Token> {
    return this.write('PUT /v1/acl/token/{accessor}/clone', {
      path: { accessor: accessorId },
      body: { Description: description },
      options,
    })
  }

  deleteToken(accessorId: string, options?: RequestOptions): Promise<boolean> {
    return this.write('DELETE /v1/acl/token/{accessor}', { path: { accessor: accessorId }, options })
  }

  policies(options?: ReadOptions): Read<readonly Omit<Policy, 'Rules'>[]> {
    return this.read('GET /v1/acl/policies', { options }) as Read<readonly Omit<Policy, 'Rules'>[]>
  }

  policy(id: string, options?: ReadOptions): Read<Policy> {
    return this.read('GET /v1/acl/policy/{id}', { path: { id }, options })
  }

  policyByName(name: string, options?: ReadOptions): Read<Policy> {
    return this.read('GET /v1/acl/policy/name/{name}', { path: { name }, options })
  }

  createPolicy(policy: PolicyDefinition, options?: RequestOptions): Promise<Policy> {
    return this.write('PUT /v1/acl/policy', { body: policy, options })
  }

  /** With `cas`, rejects with the code `access.changed` unless that is still the policy's `ModifyIndex`. */
  updatePolicy(
    id: string,
    policy: PolicyDefinition,
    { cas, ...options }: RequestOptions & { readonly cas?: number } = {},
  ): Promise<Policy> {
    return this.write('PUT /v1/acl/policy/{id}', { path: { id }, query: { cas }, body: policy, options })
  }

  deletePolicy(id: string, options?: RequestOptions): Promise<boolean> {
    return this.write('DELETE /v1/acl/policy/{id}', { path: { id }, options })
  }

  roles(options?: ReadOptions): Read<readonly Role[]> {
    return this.read('GET /v1/acl/roles', { options })
  }

  role(id: string, options?: ReadOptions): Read<Role> {
    return this.read('GET /v1/acl/role/{id}', { path: { id }, options })
  }

  roleByName(name: string, options?: ReadOptions): Read<Role> {
    return this.read('GET /v1/acl/role/name/{name}', { path: { name }, options })
  }

  createRole(role: RoleDefinition, options?: RequestOptions): Promise<Role> {
    return this.write('PUT /v1/acl/role', { body: role, options })
  }

  updateRole(id: string, role: RoleDefinition, options?: RequestOptions): Promise<Role> {
    return this.write('PUT /v1/acl/role/{id}', { path: { id }, body: role, options })
  }

  deleteRole(id: string, options?: RequestOptions): Promise<boolean> {
    return this.write('DELETE /v1/acl/role/{id}', { path: { id }, options })
  }

  authMethods(options?: ReadOptions): Read<readonly AuthMethod[]> {
    return this.read('GET /v1/acl/auth-methods', { options }) as Read<readonly AuthMethod[]>
  }

  authMethod(name: string, options?: ReadOptions): Read<AuthMethod> {
    return this.read('GET /v1/acl/auth-method/{name}', { path: { name }, options }) as Read<AuthMethod>
  }

  createAuthMethod(method: AuthMethodDefinition, options?: RequestOptions): Promise<AuthMethod> {
    return this.write('PUT /v1/acl/auth-method', {
      body: method as AuthMethodInput,
      options,
    }) as Promise<AuthMethod>
  }

  updateAuthMethod(method: AuthMethodDefinition, options?: RequestOptions): Promise<AuthMethod> {
    return this.write('PUT /v1/acl/auth-method/{name}', {
      path: { name: method.Name },
      body: method as AuthMethodInput,
      options,
    }) as Promise<AuthMethod>
  }

  deleteAuthMethod(name: string, options?: RequestOptions): Promise<boolean> {
    return this.write('DELETE /v1/acl/auth-method/{name}', { path: { name }, options })
  }

  bindingRules({ authMethod, ...options }: ReadOptions & { readonly authMethod?: string } = {}): Read<
    readonly BindingRule[]
  > {
    return this.read('GET /v1/acl/binding-rules', { query: { authmethod: authMethod }, options }) as Read<
      readonly BindingRule[]
    >
  }

  bindingRule(id: string, options?: ReadOptions): Read<BindingRule> {
    return this.read('GET /v1/acl/binding-rule/{id}', { path: { id }, options }) as Read<BindingRule>
  }

  createBindingRule(rule: BindingRuleDefinition, options?: RequestOptions): Promise<BindingRule> {
    return this.write('PUT /v1/acl/binding-rule', { body: rule, options }) as Promise<BindingRule>
  }

  updateBindingRule(id: string, rule: BindingRuleDefinition, options?: RequestOptions): Promise<BindingRule> {
    return this.write('PUT /v1/acl/binding-rule/{id}', {
      path: { id },
      body: rule,
      options,
    }) as Promise<BindingRule>
  }

  deleteBindingRule(id: string, options?: RequestOptions): Promise<boolean> {
    return this.write('DELETE /v1/acl/binding-rule/{id}', { path: { id }, options })
  }

  templatedPolicies(options?: ReadOptions): Read<Readonly<Record<string, TemplatedPolicy>>> {
    return this.read('GET /v1/acl/templated-policies', { options })
  }

  templatedPolicy(name: string, options?: ReadOptions): Read<TemplatedPolicy> {
    return this.read('GET /v1/acl/templated-policy/name/{name}', { path: { name }, options })
  }

  /** Returns the policy that a template generates. */
  previewTemplatedPolicy(
    name: string,
    variables: TemplateVariables = {},
    options?: RequestOptions,
  ): Promise<Policy> {
    return this.write('POST /v1/acl/templated-policy/preview/{name}', {
      path: { name },
      body: variables,
      isRepeatable: true,
      options,
    })
  }
}
