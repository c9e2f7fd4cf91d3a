import * as records from '../../../src/records/access.ts'
import { returned } from '../from-record.ts'
import { done, operation, type Topic } from '../operation.ts'
import { about, labels, list, membersOf, model, object, optional, writable } from '../schema.ts'
import { missing, token, variables } from './access.ts'

const method = returned(
  'AuthMethod',
  'A system whose credentials can be exchanged for tokens.',
  records.authMethod,
  {
    Name: 'A unique name.',
    Type: '`jwt`, `kubernetes` or `oidc`.',
    DisplayName: 'Shown on the login page.',
    MaxTokenTTL: 'The lifetime of its tokens.',
    TokenLocality: 'Where they are valid. Default: `local`.',
    Config: 'The [settings of its type](../access-control.md#logins).',
  },
)
const AuthMethod = "The auth method's name."
const rule = returned('BindingRule', 'Grants permissions to the logins that match.', records.bindingRule, {
  ID: 'Its UUID.',
  AuthMethod,
  Selector: 'An [expression](../access-control.md#logins) on the identity. Empty matches all.',
  BindType: '`service`, `node`, `role`, `policy` or `templated-policy`.',
  BindName: 'What to grant. It may contain variables such as `${value.name}`.',
  'BindVars?': about(variables, 'For a templated policy.'),
})
const methodInput = model(
  'AuthMethodInput',
  'An auth method to write.',
  optional(writable(method), 'Name', 'Type', 'Config'),
)
const ruleInput = model(
  'BindingRuleInput',
  'A binding rule to write.',
  optional(writable(rule, 'ID'), 'AuthMethod', 'BindType', 'BindName'),
)

const byName = { parameters: { name: AuthMethod }, replies: missing }
const byId = { parameters: { id: "The rule's ID." }, replies: missing }
const meta = { 'Meta?': labels("Recorded in the token's description.") }
const read = 'blocking'

export const logins: Topic = {
  name: 'logins',
  title: 'Logins',
  introduction:
    'Workloads and people can [log in](../access-control.md#logins) to get a token. These endpoints return 401 until access control is enabled.',
  operations: [
    operation('login', 'POST /v1/acl/login', 'Log in', {
      body: object({ AuthMethod, BearerToken: 'The JWT that proves the identity.', ...meta }),
      returns: token,
    }),
    operation('logout', 'POST /v1/acl/logout', 'Log out', {
      details: "Deletes the request's token.",
      needs: 'a token from a login',
      returns: done,
    }),
    operation('beginOidcLogin', 'POST /v1/acl/oidc/auth-url', 'Begin a login in the browser', {
      body: object({
        AuthMethod,
        RedirectURI: 'Where the provider sends the browser afterwards. The method must allow it.',
        ClientNonce: 'A random secret, which completing the login needs again.',
        ...meta,
      }),
      returns: object({ AuthURL: 'The page to open.' }, 'The login has begun.'),
    }),
    operation('finishOidcLogin', 'POST /v1/acl/oidc/callback', 'Complete a login in the browser', {
      body: object({
        AuthMethod,
        ClientNonce: 'The secret with which the login began.',
        State: "The redirect's parameter `state`.",
        Code: 'Its parameter `code`.',
        'Iss?': 'Its parameter `iss`.',
      }),
      returns: token,
    }),
    operation('createAuthMethod', 'PUT /v1/acl/auth-method', 'Create an auth method', {
      body: methodInput,
      returns: method,
    }),
    operation('listAuthMethods', 'GET /v1/acl/auth-methods', 'List auth methods', {
      read,
      returns: list(
        model('AuthMethodSummary', 'An auth method without its settings.', membersOf(method, 'Config')),
        'The methods.',
      ),
    }),
    operation('readAuthMethod', 'GET /v1/acl/auth-method/{name}', 'Read an auth method', {
      ...byName,
      read,
      returns: method,
    }),
    operation('updateAuthMethod', 'PUT /v1/acl/auth-method/{name}', 'Replace an auth method', {
      ...byName,
      body: methodInput,
      returns: method,
    }),
    operation('deleteAuthMethod', 'DELETE /v1/acl/auth-method/{name}', 'Delete an auth method', {
      ...byName,
      details: 'Also deletes its binding rules and its tokens.',
      returns: done,
    }),
    operation('createBindingRule', 'PUT /v1/acl/binding-rule', 'Create a binding rule', {
      body: ruleInput,
      returns: rule,
    }),
    operation('listBindingRules', 'GET /v1/acl/binding-rules', 'List binding rules', {
      read,
      parameters: { 'authmethod?': 'Only the rules of this auth method.' },
      returns: list(rule, 'The rules.'),
    }),
    operation('readBindingRule', 'GET /v1/acl/binding-rule/{id}', 'Read a binding rule', {
      ...byId,
      read,
      returns: rule,
    }),
    operation('updateBindingRule', 'PUT /v1/acl/binding-rule/{id}', 'Replace a binding rule', {
      ...byId,
      body: ruleInput,
      returns: rule,
    }),
    operation('deleteBindingRule', 'DELETE /v1/acl/binding-rule/{id}', 'Delete a binding rule', {
      ...byId,
      returns: done,
    }),
  ],
}
