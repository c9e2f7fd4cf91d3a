/** Tokens, policies, roles, auth methods and binding rules in responses. */
import { authMethod, bindingRule, policy, role, token } from '../../../records/access.ts'
import type {
  AuthMethodRecord,
  BindingRuleRecord,
  PolicyRecord,
  RoleRecord,
  TokenRecord,
} from '../../../state/access.ts'

/** The name of a policy or role; undefined if there is none with this id. */
export type NameOf = (kind: 'policies' | 'roles', id: string) => string | undefined

/** Omits links to records that do not exist. */
function links(ids: readonly string[], kind: 'policies' | 'roles', nameOf: NameOf): object[] | undefined {
  const found = ids.map((ID) => ({ ID, Name: nameOf(kind, ID) })).filter(({ Name }) => Name !== undefined)
  return found.length > 0 ? found : undefined
}

export function tokenJson(record: TokenRecord, nameOf: NameOf): object {
  // Long lists spend their time here, so this fills in the object instead of copying it.
  const json: Record<string, unknown> = token.toJson(record)
  json['Policies'] = links(record.policies, 'policies', nameOf)
  json['Roles'] = links(record.roles, 'roles', nameOf)
  if (record.person) json['Person'] = record.person
  return json
}

export function policyJson(record: PolicyRecord): object {
  return policy.toJson(record)
}

/** A policy as it appears in lists, without its rules. */
export function policyStubJson(record: PolicyRecord): object {
  const { Rules: _, ...json } = policy.toJson(record)
  return { ...json, Datacenters: json['Datacenters'] ?? null }
}

export function roleJson(record: RoleRecord, nameOf: NameOf): object {
  return { ...role.toJson(record), Policies: links(record.policies, 'policies', nameOf) }
}

export function authMethodJson(record: AuthMethodRecord): object {
  return authMethod.toJson(record)
}

/** An auth method as it appears in lists, without its configuration, which contains secrets. */
export function authMethodStubJson(record: AuthMethodRecord): object {
  const { Config: _, ...json } = authMethod.toJson(record)
  return json
}

export function bindingRuleJson(record: BindingRuleRecord): object {
  return bindingRule.toJson(record)
}
