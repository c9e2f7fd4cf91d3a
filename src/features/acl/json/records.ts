/** Tokens, policies, roles, auth methods and binding rules in responses. */
import { formatDurationMs } from '../../../base/duration.ts'
import type {
  AuthMethodRecord,
  BindingRuleRecord,
  Grants,
  PolicyRecord,
  RoleRecord,
  TokenRecord,
} from '../../../state/access.ts'
import type { Stamped } from '../../../state/records.ts'

/** The name of a policy or role; undefined if there is none with this id. */
export type NameOf = (kind: 'policies' | 'roles', id: string) => string | undefined

const orAbsent = <T>(list: readonly T[]): readonly T[] | undefined => (list.length > 0 ? list : undefined)

const stamps = ({ createIndex, modifyIndex }: Stamped): object => ({
  CreateIndex: createIndex,
  ModifyIndex: modifyIndex,
})

/** Omits those that do not exist. */
function links(ids: readonly string[], kind: 'policies' | 'roles', nameOf: NameOf): object[] | undefined {
  const found = ids.flatMap((id) => {
    const name = nameOf(kind, id)
    return name === undefined ? [] : [{ ID: id, Name: name }]
  })
  return found.length > 0 ? found : undefined
}

/** Omits empty lists. */
function grantsJson(grants: Grants): object {
  return {
    ServiceIdentities: orAbsent(
      grants.serviceIdentities.map(({ serviceName, datacenters }) => ({
        ServiceName: serviceName,
        Datacenters: orAbsent(datacenters),
      })),
    ),
    NodeIdentities: orAbsent(
      grants.nodeIdentities.map(({ nodeName, datacenter }) => ({
        NodeName: nodeName,
        Datacenter: datacenter,
      })),
    ),
    TemplatedPolicies: orAbsent(
      grants.templatedPolicies.map(({ templateName, name, datacenters }) => ({
        TemplateName: templateName,
        TemplateVariables: name === '' ? undefined : { name },
        Datacenters: orAbsent(datacenters),
      })),
    ),
  }
}

const time = (ms: number): string => new Date(ms).toISOString().replace(/\.?0*Z$/, 'Z')

export function tokenJson(token: TokenRecord, nameOf: NameOf): object {
  const { expiresAtMs } = token
  return {
    AccessorID: token.accessorId,
    SecretID: token.secretId,
    Description: token.description,
    Policies: links(token.policies, 'policies', nameOf),
    Roles: links(token.roles, 'roles', nameOf),
    ...grantsJson(token),
    Local: token.isLocal,
    AuthMethod: token.authMethod || undefined,
    ExpirationTime: expiresAtMs === undefined ? undefined : time(expiresAtMs),
    CreateTime: time(token.createdAtMs),
    Hash: token.hash,
    ...stamps(token),
  }
}

export function policyJson(policy: PolicyRecord): object {
  const { id, name, description, rules, datacenters, hash } = policy
  return {
    ID: id,
    Name: name,
    Description: description,
    Rules: rules,
    Datacenters: orAbsent(datacenters),
    Hash: hash,
    ...stamps(policy),
  }
}

/** The form in lists, without the rules. */
export function policyStubJson(policy: PolicyRecord): object {
  const { id, name, description, datacenters, hash } = policy
  return {
    ID: id,
    Name: name,
    Description: description,
    Datacenters: orAbsent(datacenters) ?? null,
    Hash: hash,
    ...stamps(policy),
  }
}

export function roleJson(role: RoleRecord, nameOf: NameOf): object {
  return {
    ID: role.id,
    Name: role.name,
    Description: role.description,
    Policies: links(role.policies, 'policies', nameOf),
    ...grantsJson(role),
    Hash: role.hash,
    ...stamps(role),
  }
}

export function authMethodJson(method: AuthMethodRecord): object {
  return { ...authMethodStubJson(method), Config: method.config }
}

/** The form in lists, without the configuration, which contains secrets. */
export function authMethodStubJson(method: AuthMethodRecord): object {
  const { maxTokenTtlMs } = method
  return {
    MaxTokenTTL: maxTokenTtlMs === 0 ? undefined : formatDurationMs(maxTokenTtlMs),
    Name: method.name,
    Type: method.type,
    DisplayName: method.displayName || undefined,
    Description: method.description || undefined,
    TokenLocality: method.tokenLocality || undefined,
    ...stamps(method),
  }
}

export function bindingRuleJson(rule: BindingRuleRecord): object {
  const { bindVariable } = rule
  return {
    ID: rule.id,
    Description: rule.description,
    AuthMethod: rule.authMethod,
    Selector: rule.selector,
    BindType: rule.bindType,
    BindName: rule.bindName,
    BindVars: bindVariable === undefined ? undefined : { name: bindVariable },
    ...stamps(rule),
  }
}
