/** A token with everything that grants it permissions, for `?expanded`. */
import { fillIn, policyTemplate } from '../../../access/templates.ts'
import { policyJson, roleJson, tokenJson } from '../json/records.ts'
import type { Grants, TokenRecord } from '../../../state/access.ts'
import { nameOf } from './names.ts'
import type { AclContext } from './context.ts'

export function expandedToken(token: TokenRecord, context: AclContext): object {
  const { defaultPolicy, downPolicy, nodeName } = context.acl
  const { access } = context.registry.state
  const roles = token.roles.flatMap((id) => access.one('roles', id).run().value ?? [])
  const holders: readonly Grants[] = [token, ...roles]
  const ids = new Set(holders.flatMap(({ policies }) => policies))
  const policies = [...ids].flatMap((id) => access.one('policies', id).run().value ?? [])
  return {
    ...tokenJson(token, nameOf(access)),
    ExpandedPolicies: [
      ...policies.map(policyJson),
      ...holders.flatMap((holder) => impliedPolicies(holder, context)),
    ],
    ExpandedRoles: roles.map((role) => roleJson(role, nameOf(access))),
    NamespaceDefaultPolicyIDs: null,
    NamespaceDefaultRoleIDs: null,
    AgentACLDefaultPolicy: defaultPolicy,
    AgentACLDownPolicy: downPolicy,
    ResolvedByAgent: nodeName,
  }
}

function impliedPolicies(holder: Grants, context: AclContext): object[] {
  const services = holder.serviceIdentities.map(({ serviceName, datacenters }) =>
    impliedPolicy('builtin/service', serviceName, { context, datacenters }),
  )
  const nodes = holder.nodeIdentities.map(({ nodeName, datacenter }) =>
    impliedPolicy('builtin/node', nodeName, { context, datacenters: [datacenter] }),
  )
  const templated = holder.templatedPolicies.map(({ templateName, name, datacenters }) =>
    impliedPolicy(templateName, name, { context, datacenters }),
  )
  return [...services, ...nodes, ...templated]
}

interface ExpansionContext {
  readonly context: Pick<AclContext, 'registry'>
  readonly datacenters: readonly string[]
}

/** The policy that an identity or a templated policy expands to. */
export function impliedPolicy(
  templateName: string,
  name: string,
  { context, datacenters }: ExpansionContext,
): object {
  const template = policyTemplate(templateName)
  const rules = template ? fillIn(template, name) : ''
  const hash = context.registry.hashOf(rules)
  const id = Buffer.from(hash, 'base64').toString('hex').slice(0, 32)
  return policyJson({
    id,
    name: `synthetic-policy-${id}`,
    description: `synthetic policy generated from templated policy: ${templateName}`,
    rules,
    datacenters,
    hash,
    createIndex: 0,
    modifyIndex: 0,
  })
}
