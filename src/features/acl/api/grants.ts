/** Validates the grants of a token or role, and resolves names to IDs. */
import { isIdentityName, policyTemplate, invalidVariables } from '../../../access/templates.ts'
import type { GrantsBody, LinkBody } from '../json/bodies.ts'
import type { AccessReader, Grants } from '../../../state/access.ts'
import { refusal } from './context.ts'

interface Holder {
  readonly noun: 'token' | 'role'
  /** Identities of a local token cannot list datacenters, because the token is valid in only one. */
  readonly isLocal: boolean
}

/** Throws `api.failed` for policies that do not exist, and for invalid names. */
export function checkedGrants(body: GrantsBody, holder: Holder, access: AccessReader): Grants {
  return {
    policies: linkedIds(body.Policies, 'policies', access),
    serviceIdentities: services(body.ServiceIdentities, holder),
    nodeIdentities: nodes(body.NodeIdentities, holder),
    templatedPolicies: templates(body.TemplatedPolicies, holder),
  }
}

export function linkedIds(
  links: readonly LinkBody[],
  kind: 'policies' | 'roles',
  access: AccessReader,
): readonly string[] {
  const noun = kind === 'policies' ? 'policy' : 'role'
  const ids = links.map(({ ID, Name }) => {
    const found = (ID === '' ? access.named(kind, Name) : access.one(kind, ID)).run().value
    if (found) return found.id
    const which = ID === '' ? `name ${JSON.stringify(Name)}` : `ID ${JSON.stringify(ID)}`
    throw refusal(`No such ACL ${noun} with ${which}`)
  })
  return [...new Set(ids)]
}

const nameRule = `Only lowercase alphanumeric characters, '-' and '_' are allowed`

function services(
  bodies: GrantsBody['ServiceIdentities'],
  { noun, isLocal }: Holder,
): Grants['serviceIdentities'] {
  const byName = new Map<string, readonly string[]>()
  for (const { ServiceName: name, Datacenters } of bodies) {
    if (name === '') throw refusal(`Service identity is missing the service name field on this ${noun}`)
    const shown = JSON.stringify(name)
    if (isLocal && Datacenters.length > 0) {
      throw refusal(`Service identity ${shown} cannot specify a list of datacenters on a local token`)
    }
    if (!isIdentityName(name)) throw refusal(`Service identity ${shown} has an invalid name. ${nameRule}`)
    const known = byName.get(name)
    const isEverywhere = known?.length === 0 || Datacenters.length === 0
    byName.set(name, isEverywhere ? [] : [...new Set([...(known ?? []), ...Datacenters])].toSorted())
  }
  return [...byName].map(([serviceName, datacenters]) => ({ serviceName, datacenters }))
}

function nodes(bodies: GrantsBody['NodeIdentities'], { noun }: Holder): Grants['nodeIdentities'] {
  const identities = bodies.map(({ NodeName, Datacenter }) => {
    if (NodeName === '') throw refusal(`Node identity is missing the node name field on this ${noun}`)
    if (Datacenter === '') throw refusal(`Node identity is missing the datacenter field on this ${noun}`)
    if (!isIdentityName(NodeName)) throw refusal(`Node identity has an invalid name. ${nameRule}`)
    return { nodeName: NodeName, datacenter: Datacenter }
  })
  return distinct(identities)
}

function templates(bodies: GrantsBody['TemplatedPolicies'], { noun }: Holder): Grants['templatedPolicies'] {
  const policies = bodies.map(({ TemplateName, TemplateVariables, Datacenters }) => {
    if (TemplateName === '')
      throw refusal(`templated policy is missing the template name field on this ${noun}`)
    const shown = JSON.stringify(TemplateName)
    const template = policyTemplate(TemplateName)
    if (!template) throw refusal(`no such ACL templated policy with Name ${shown}`)
    const fault = invalidVariables(template, TemplateVariables.Name)
    if (fault !== undefined) throw refusal(`validation error for templated policy ${shown}: ${fault}`)
    const name = template.schema === '' ? '' : TemplateVariables.Name
    return { templateName: TemplateName, name, datacenters: Datacenters }
  })
  return distinct(policies)
}

function distinct<T extends object>(rows: readonly T[]): readonly T[] {
  return [...new Map(rows.map((row) => [JSON.stringify(row), row])).values()]
}
