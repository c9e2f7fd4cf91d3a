/** After a token, role or policy was saved: which of its namespace blocks displace others, or are displaced. */
import { displacementsAmong, displacementText } from '../../../access/displacement.ts'
import type { NamedPolicy } from '../../../access/policy.ts'
import { policiesOf } from '../../../access/token-policies.ts'
import { compareText } from '../../../base/order.ts'
import { runSteps, type Steps } from '../../../base/steps.ts'
import type { Grants, PolicyRecord, TokenData } from '../../../state/access.ts'
import { accessTables } from '../../../state/access-reader.ts'
import { readGranted } from '../tokens/policy-compiler.ts'
import type { AclContext } from './context.ts'

type StoredPolicy = Pick<PolicyRecord, 'id' | 'name' | 'rules'>

/** Policies that apply together. */
interface Combination {
  /** The token or role that has them, unless that is the saved record. */
  readonly holder?: string
  readonly policies: readonly StoredPolicy[]
}

/** Each distinct combination is compiled while the writer waits. */
const combinationsMax = 1_000
const warningsMax = 20

/** Spares clusters without namespaces all parsing, and the pass over their tokens. */
const mayHaveBlocks = ({ rules }: StoredPolicy): boolean => /namespace/i.test(rules)
const mayBeDisplaced = ({ rules }: StoredPolicy): boolean => /namespace_prefix/i.test(rules)

export function warningsForToken(context: AclContext, token: TokenData): Promise<readonly string[]> {
  return warningsFor(context, storedPolicies(context, token), [])
}

export function warningsForRole(
  context: AclContext,
  role: Grants & { readonly id: string },
): Promise<readonly string[]> {
  return warningsFor(context, storedPolicies(context, role), ofTokens(context, [role.id]))
}

export function warningsForPolicy(context: AclContext, policy: StoredPolicy): Promise<readonly string[]> {
  return warningsFor(context, [policy], ofRolesAndTokens(context, policy.id))
}

function storedPolicies({ registry }: AclContext, holder: Grants | TokenData): readonly StoredPolicy[] {
  const place = { access: registry.state.access, datacenter: registry.datacenter }
  return [...new Set(policiesOf({ roles: [], ...holder }, place).flatMap(({ record }) => record ?? []))]
}

/** The tokens with one of these roles or with this policy, sorted by ID. */
function* ofTokens(context: AclContext, roleIds: readonly string[], policyId = ''): Iterable<Combination> {
  const rows = context.registry.state.table(accessTables.tokens).rows()
  const linked = new Set([
    ...rows.where('policies', policyId),
    ...roleIds.flatMap((id) => rows.where('roles', id)),
  ])
  for (const token of [...linked].toSorted((a, b) => compareText(a.accessorId, b.accessorId)))
    yield { holder: `the token ${token.accessorId}`, policies: storedPolicies(context, token) }
}

function* ofRolesAndTokens(context: AclContext, policyId: string): Iterable<Combination> {
  const roles = context.registry.state.table(accessTables.roles).rows().where('policies', policyId)
  for (const role of roles) yield { holder: `the role ${role.name}`, policies: storedPolicies(context, role) }
  yield* ofTokens(
    context,
    roles.map(({ id }) => id),
    policyId,
  )
}

async function warningsFor(
  context: AclContext,
  saved: readonly StoredPolicy[],
  others: Iterable<Combination>,
): Promise<readonly string[]> {
  if (!saved.some(mayHaveBlocks)) return []
  const names = new Set(saved.map(({ name }) => name))
  const combinations = [{ policies: saved }, ...(await runSteps(distinctWith(names, others)))]
  return runSteps(warningsAbout(context, names, combinations))
}

/** The first holder of each combination that has one of these policies. */
function* distinctWith(
  names: ReadonlySet<string>,
  all: Iterable<Combination>,
): Steps<readonly Combination[]> {
  const found = new Map<string, Combination>()
  for (const combination of all) {
    yield
    const own = combination.policies.map(({ name }) => name)
    const key = own.toSorted().join()
    if (!found.has(key) && own.some((name) => names.has(name))) found.set(key, combination)
    if (found.size >= combinationsMax) break
  }
  return [...found.values()]
}

function* warningsAbout(
  { acl }: AclContext,
  names: ReadonlySet<string>,
  combinations: readonly Combination[],
): Steps<readonly string[]> {
  const parsed = new Map<string, NamedPolicy | undefined>()
  const warnings = new Map<string, string>()
  for (const { holder, policies: stored } of combinations) {
    yield
    if (!stored.some(mayBeDisplaced)) continue
    for (const policy of stored) if (!parsed.has(policy.id)) yield parsed.set(policy.id, readable(policy))
    const policies = stored.flatMap(({ id }) => parsed.get(id) ?? [])
    for (const found of yield* displacementsAmong(policies, acl.defaultPolicy)) {
      const text = displacementText(found)
      const concernsSaved = names.has(found.policy) || names.has(found.by.policy)
      if (concernsSaved && !warnings.has(text)) warnings.set(text, holder ? `for ${holder}, ${text}` : text)
      if (warnings.size >= warningsMax) return [...warnings.values()]
    }
  }
  return [...warnings.values()]
}

/** Policies from Consul may be unreadable, which the log and `acl explain` report. */
function readable(policy: StoredPolicy): NamedPolicy | undefined {
  try {
    return { name: policy.name, ...readGranted(policy) }
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}
