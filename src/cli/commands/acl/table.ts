import type { Entry } from '../../command.ts'

export const aclCommands: Readonly<Record<string, Entry>> = {
  login: {
    purpose: 'Exchange a JWT or a Kubernetes account for a token',
    load: async () => (await import('../login.ts')).login,
  },
  logout: {
    purpose: 'Delete a token created by login',
    load: async () => (await import('../logout.ts')).logout,
  },
  'acl bootstrap': {
    purpose: 'Create the first token',
    load: async () => (await import('./bootstrap.ts')).bootstrap,
  },
  'acl set-agent-token': {
    purpose: 'Set a token that the agent itself uses',
    load: async () => (await import('./agent-token.ts')).setAgentToken,
  },
  'acl grant': {
    purpose: 'Give an application its rights and a token',
    load: async () => (await import('./grant.ts')).grant,
  },
  'acl explain': {
    purpose: 'Print which rule allows or denies an access',
    load: async () => (await import('./advice.ts')).explain,
  },
  'acl denials': {
    purpose: 'Print what was denied, and how to allow it',
    load: async () => (await import('./denials.ts')).denials,
  },
  'acl suggest': {
    purpose: 'Print the smallest policy that a token needs',
    load: async () => (await import('./advice.ts')).suggest,
  },
  'acl replication': {
    purpose: 'Print the replication status of tokens and policies',
    load: async () => (await import('./replication.ts')).replication,
  },
  'acl token create': {
    purpose: 'Create a token',
    load: async () => (await import('./token.ts')).tokenCreate,
  },
  'acl token read': {
    purpose: 'Print a token',
    load: async () => (await import('./token.ts')).tokenRead,
  },
  'acl token update': {
    purpose: 'Change a token',
    load: async () => (await import('./token.ts')).tokenUpdate,
  },
  'acl token list': {
    purpose: 'List tokens',
    load: async () => (await import('./token.ts')).tokenList,
  },
  'acl token clone': {
    purpose: 'Create a copy of a token',
    load: async () => (await import('./token.ts')).tokenClone,
  },
  'acl token delete': {
    purpose: 'Delete a token',
    load: async () => (await import('./token.ts')).tokenDelete,
  },
  'acl policy create': {
    purpose: 'Create a policy',
    load: async () => (await import('./policy.ts')).policyCreate,
  },
  'acl policy read': {
    purpose: 'Print a policy',
    load: async () => (await import('./policy.ts')).policyRead,
  },
  'acl policy update': {
    purpose: 'Change a policy',
    load: async () => (await import('./policy.ts')).policyUpdate,
  },
  'acl policy list': {
    purpose: 'List policies',
    load: async () => (await import('./policy.ts')).policyList,
  },
  'acl policy delete': {
    purpose: 'Delete a policy',
    load: async () => (await import('./policy.ts')).policyDelete,
  },
  'acl role create': {
    purpose: 'Create a role',
    load: async () => (await import('./role.ts')).roleCreate,
  },
  'acl role read': {
    purpose: 'Print a role',
    load: async () => (await import('./role.ts')).roleRead,
  },
  'acl role update': {
    purpose: 'Change a role',
    load: async () => (await import('./role.ts')).roleUpdate,
  },
  'acl role list': {
    purpose: 'List roles',
    load: async () => (await import('./role.ts')).roleList,
  },
  'acl role delete': {
    purpose: 'Delete a role',
    load: async () => (await import('./role.ts')).roleDelete,
  },
  'acl auth-method create': {
    purpose: 'Create an auth method',
    load: async () => (await import('./auth-method.ts')).authMethodCreate,
  },
  'acl auth-method read': {
    purpose: 'Print an auth method',
    load: async () => (await import('./auth-method.ts')).authMethodRead,
  },
  'acl auth-method update': {
    purpose: 'Change an auth method',
    load: async () => (await import('./auth-method.ts')).authMethodUpdate,
  },
  'acl auth-method list': {
    purpose: 'List auth methods',
    load: async () => (await import('./auth-method.ts')).authMethodList,
  },
  'acl auth-method delete': {
    purpose: 'Delete an auth method',
    load: async () => (await import('./auth-method.ts')).authMethodDelete,
  },
  'acl binding-rule create': {
    purpose: 'Create a binding rule',
    load: async () => (await import('./binding-rule.ts')).bindingRuleCreate,
  },
  'acl binding-rule read': {
    purpose: 'Print a binding rule',
    load: async () => (await import('./binding-rule.ts')).bindingRuleRead,
  },
  'acl binding-rule update': {
    purpose: 'Change a binding rule',
    load: async () => (await import('./binding-rule.ts')).bindingRuleUpdate,
  },
  'acl binding-rule list': {
    purpose: 'List binding rules',
    load: async () => (await import('./binding-rule.ts')).bindingRuleList,
  },
  'acl binding-rule delete': {
    purpose: 'Delete a binding rule',
    load: async () => (await import('./binding-rule.ts')).bindingRuleDelete,
  },
  'acl templated-policy list': {
    purpose: 'List templated policies',
    load: async () => (await import('./templated-policy.ts')).templatedPolicyList,
  },
  'acl templated-policy read': {
    purpose: 'Describe a templated policy',
    load: async () => (await import('./templated-policy.ts')).templatedPolicyRead,
  },
  'acl templated-policy preview': {
    purpose: 'Print the rules of a templated policy',
    load: async () => (await import('./templated-policy.ts')).templatedPolicyPreview,
  },
}
