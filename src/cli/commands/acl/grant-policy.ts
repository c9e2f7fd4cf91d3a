/** Writes the policy of `acl grant`, and checks what its tokens may do afterwards. */
import type { Policy, Token } from '../../../../sdk/src/gen/api.ts'
import { narrowedRule, withRights, type Right } from '../../../access/added-rules.ts'
import { isBuiltIn } from '../../../access/built-in.ts'
import { explain } from '../../../access/explain.ts'
import { labelText, rankedBlocks, type NamedPolicy } from '../../../access/policy.ts'
import { readPolicy } from '../../../access/read-policy.ts'
import { ruleText } from '../../../access/rule.ts'
import { defaultNamespace } from '../../../domain/namespace.ts'
import { exactText } from '../../../formats/exact-json.ts'
import { printable } from '../../../formats/printable.ts'
import type { AgentApi } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import type { CliEnvironment } from '../../environment.ts'
import { callAndWarn } from '../../warnings.ts'

export interface Grant {
  readonly api: AgentApi
  readonly cli: CliEnvironment
  /** Selects the primary datacenter. A replica of the policy may be old, and has indexes of its own. */
  readonly inPrimary: { readonly dc?: string }
  /** Whether a request that matches no rule is allowed. */
  readonly allowsByDefault: boolean
  readonly policyName: string
  readonly mark: string
  readonly namespace: string | undefined
  /** Only for a new policy, so that a rule that someone has removed stays away. */
  readonly basic: readonly Right[]
  readonly wanted: readonly Right[]
  /** Only for a grant to one token. */
  readonly accessorId?: string
  /** The other policies of the token, for a grant to one token. */
  readonly others: readonly NamedPolicy[]
}

export interface Plan {
  readonly before: Policy | undefined
  readonly rules: string
}

export async function planOf(grant: Grant): Promise<Plan> {
  const { api, inPrimary, policyName, mark, namespace = defaultNamespace, others } = grant
  const before = await api.find('GET /v1/acl/policy/name/{name}', {
    path: { name: policyName },
    query: inPrimary,
  })
  if (before && !before.Description.startsWith(mark))
    throw new CliError(
      `The policy ${before.Name} exists, but its description does not begin with "${mark}"; rename it, or edit it with 'proconsul acl policy update'`,
    )
  const text = before?.Rules ?? ''
  const policies = [...others, ...(before ? [parsed(before)] : [])]
  const rules = withRights(text, [...(before ? [] : grant.basic), ...grant.wanted], policies, namespace)
  if (rules === text) return { before, rules }
  if (text.trimStart().startsWith('{'))
    throw new CliError(
      `The rules of the policy ${policyName} are JSON; rewrite them as HCL, or add the right by hand`,
    )
  const [closest] = rankedBlocks(policies, namespace)[0] ?? []
  if (closest?.isPrefix && rankedBlocks([readPolicy(rules, 'state')], namespace)[0]?.[0]?.isPrefix === false)
    throw new CliError(
      `A block for ${namespace} would take away the rights of the block ${labelText(closest)} there; add the right to that block instead`,
    )
  const change = {
    before: parsed(before ?? noPolicy),
    after: parsed({ ...(before ?? noPolicy), Rules: rules }),
  }
  for (const [id, ofToken] of await affectedTokens(grant, before)) refuseNarrowing(grant, change, id, ofToken)
  return { before, rules }
}

const noPolicy: PolicyText = { ID: '', Name: '', Rules: '' }

/** The tokens that the new rules will apply to, each with its other policies. */
async function affectedTokens(
  grant: Grant,
  before: Policy | undefined,
): Promise<ReadonlyMap<string, readonly NamedPolicy[]>> {
  if (before) return otherPoliciesByToken(grant, before)
  return new Map(grant.accessorId === undefined ? [] : [[grant.accessorId, grant.others]])
}

/** The tokens of an application may have further policies, and a longer prefix here would decide instead of theirs. */
function refuseNarrowing(
  { namespace, wanted, allowsByDefault }: Grant,
  change: Record<'before' | 'after', NamedPolicy>,
  id: string,
  others: readonly NamedPolicy[],
): void {
  const rule = narrowedRule(change, others, namespace ?? defaultNamespace)
  if (rule)
    throw new CliError(
      `The new rules would take rights from the token ${id}, which also has the rule ${ruleText(rule)}; grant that access too, or give the right to one token with -accessor-id`,
    )
  const mayWrite = (right: Right, own: NamedPolicy): boolean =>
    explain({ ...right, access: 'write', namespace }, [own, ...others], 'allow').allowed
  const limit =
    allowsByDefault &&
    wanted.find((right) => mayWrite(right, change.before) && !mayWrite(right, change.after))
  if (limit)
    throw new CliError(
      `With default_policy = "allow", the token ${id} may already write there, and the rule ${ruleText(limit)} would end that; grant write access, or prepare for "deny" with acl.trial`,
    )
}

/** In each round at least one of the parallel runs succeeds. */
const attemptsMax = 50

/** `policy` is undefined if a token needs no further rule, and so no policy. */
export async function savePolicy(grant: Grant): Promise<Plan & { readonly policy: Policy | undefined }> {
  const { inPrimary, policyName, mark } = grant
  for (let attempt = 1; ; attempt++) {
    const { before, rules } = await planOf(grant)
    if (rules === (before?.Rules ?? '')) return { before, rules, policy: before }
    const { Name = policyName, Description = `${mark} it keeps your edits`, Datacenters } = before ?? {}
    try {
      const body = { Name, Description, Datacenters, Rules: rules }
      const policy = await (before
        ? callAndWarn(grant, 'PUT /v1/acl/policy/{id}', {
            path: { id: before.ID },
            query: { ...inPrimary, cas: before.ModifyIndex },
            body,
          })
        : callAndWarn(grant, 'PUT /v1/acl/policy', { query: inPrimary, body }))
      return { before, rules, policy }
    } catch (error) {
      if (attempt === attemptsMax || !(error instanceof CliError)) throw error
      // Consul's status for a name that is taken is 500, like that of other mistakes. Only the policy tells.
      const isOvertaken = before ? error.errorCode === 'access.changed' : (await planOf(grant)).before
      if (!isOvertaken) throw error
    }
  }
}

export type PolicyText = Pick<Policy, 'ID' | 'Name' | 'Rules'>

function parsed({ ID, Name, Rules }: PolicyText): NamedPolicy {
  try {
    return { name: Name, ...readPolicy(Rules, 'state'), isGlobal: isBuiltIn(ID) }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw new CliError(
      printable(`The policy ${Name} cannot be read, so its tokens have no rights: ${error.message}`),
    )
  }
}

/** The token's policies besides this one. Those for only some datacenters prove nothing. */
export async function otherPolicies(api: AgentApi, accessorId: string, name: string): Promise<NamedPolicy[]> {
  const token = await api.call('GET /v1/acl/token/{accessor}', {
    path: { accessor: accessorId },
    query: {
      expanded: true,
    },
  })
  return (token.ExpandedPolicies ?? [])
    .filter((each) => each.Name !== name && !each.Datacenters?.length)
    .map(parsed)
}

/** Logins create thousands of tokens, but few combinations of policies. */
const tokensCheckedMax = 20

/** For one token of each kind that has the policy, directly or through a role. */
async function otherPoliciesByToken(
  { api }: Grant,
  { ID, Name }: PolicyText,
): Promise<ReadonlyMap<string, readonly NamedPolicy[]>> {
  if (ID === '') return new Map()
  const roles = await api.call('GET /v1/acl/roles', { query: { policy: ID } })
  const queries = [{ policy: ID }, ...roles.slice(0, tokensCheckedMax).map((each) => ({ role: each.ID }))]
  const tokens = await Promise.all(queries.map((query) => api.call('GET /v1/acl/tokens', { query })))
  const kinds = Map.groupBy(tokens.flat(), (each) =>
    exactText([
      each.Policies,
      each.Roles,
      each.ServiceIdentities,
      each.NodeIdentities,
      each.TemplatedPolicies,
    ]),
  )
  const ids = [...kinds.values()].slice(0, tokensCheckedMax).map(([first]) => (first as Token).AccessorID)
  return new Map(await Promise.all(ids.map(async (id) => [id, await otherPolicies(api, id, Name)] as const)))
}

/** One sentence for each right that a rule of this policy, or of another policy of its tokens, overrides. */
export async function overridden(
  grant: Grant,
  policy: PolicyText,
  rights: readonly Right[],
): Promise<string[]> {
  const { namespace } = grant
  const others = await otherPoliciesByToken(grant, policy)
  const problems = [grant.others, ...others.values()].flatMap((policies) =>
    rights.flatMap((right) => {
      const asked = { ...right, access: right.level, isBelow: right.isPrefix, namespace }
      const { allowed, decidedBy } = explain(asked, [parsed(policy), ...policies], 'deny')
      if (allowed || !decidedBy) return []
      return printable(
        `${ruleText(right)} is overridden by this rule of the policy ${decidedBy.policy}: ${decidedBy.rule}`,
      )
    }),
  )
  return [...new Set(problems)]
}
