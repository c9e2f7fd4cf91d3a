/** The five ACL tables. Their two log commands change several tables atomically. */
import { reservedIdPrefix } from '../../access/built-in.ts'
import { authMethod, bindingRule, policy, role, token } from '../../records/access.ts'
import { accessTables } from '../../state/access-reader.ts'
import { table, type Table } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'
import { bootstrapAccess, changeAccess } from './commands.ts'
import { convertToken } from './legacy-tokens.ts'

const common = {
  keysIgnoreCase: true,
  command: [changeAccess],
  // `snapshot decode` shows these records with our own field names.
  decode: (record: object) => record,
} as const

const authMethodOf = ({ authMethod }: { readonly authMethod: string }): string | undefined =>
  foldCase(authMethod) || undefined

export const policies = table({
  ...common,
  name: accessTables.policies.name,
  record: policy,
  key: ({ id }) => id,
  label: ({ name }) => name,
  unique: { name: ({ name }) => foldCase(name) },
  snapshotKind: 60,
  consul: { type: 19 },
  decodedAs: 'ACLPolicy',
  // The leader replaces the built-in policies with those of its own release.
  migrate: { isIgnored: ({ id }) => id.startsWith(reservedIdPrefix) },
  released: { topic: 'access:policies' },
})

export const roles = table({
  ...common,
  name: accessTables.roles.name,
  record: role,
  key: ({ id }) => id,
  label: ({ name }) => name,
  unique: { name: ({ name }) => foldCase(name) },
  groups: { policies: ({ policies }) => policies },
  snapshotKind: 61,
  consul: { type: 23 },
  decodedAs: 'ACLRole',
  released: { topic: 'access:roles' },
})

export const tokens = table({
  ...common,
  name: accessTables.tokens.name,
  record: token,
  key: ({ accessorId }) => accessorId,
  unique: { secret: ({ secretHash }) => secretHash },
  groups: {
    policies: ({ policies }) => policies,
    roles: ({ roles }) => roles,
    authMethod: authMethodOf,
    services: ({ serviceIdentities }) => serviceIdentities.map(({ serviceName }) => serviceName),
    firstNode: ({ nodeIdentities }) => nodeIdentities[0]?.nodeName,
  },
  command: [changeAccess, bootstrapAccess],
  snapshotKind: 62,
  // Records when the ACL system was bootstrapped. Without this mark, anyone could bootstrap again.
  mark: { name: 'access-bootstrap', snapshotKind: 65, consulKey: 'acl-token-bootstrap' },
  consul: { type: 17, convert: convertToken },
  decodedAs: 'ACLToken',
  migrate: { isIgnored: ({ expiresAtMs = Infinity }, nowMs) => expiresAtMs <= nowMs, isTransient: true },
  released: { topic: 'access:tokens' },
})

export const authMethods = table({
  ...common,
  name: accessTables.authMethods.name,
  record: authMethod,
  key: ({ name }) => name,
  snapshotKind: 63,
  consul: {
    type: 27,
    convert(fields, tools) {
      const method = authMethod.read(fields)
      // A conversion has no source of randomness. Until the auth method is saved again, only the client secret protects its logins.
      return method.type === 'oidc'
        ? { ...method, salt: tools.hashOf(`${method.name} ${method.createIndex}`) }
        : method
    },
  },
  decodedAs: 'ACLAuthMethod',
  released: { topic: 'access:authMethods' },
})

export const bindingRules = table({
  ...common,
  name: accessTables.bindingRules.name,
  record: bindingRule,
  key: ({ id }) => id,
  groups: { authMethod: authMethodOf },
  snapshotKind: 64,
  consul: { type: 25 },
  decodedAs: 'ACLBindingRule',
  released: { topic: 'access:bindingRules' },
})

export const tables: readonly Table[] = [tokens, policies, roles, authMethods, bindingRules]
