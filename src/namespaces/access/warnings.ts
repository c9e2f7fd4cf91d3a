/** Who gains access to a new namespace, and who lacks it. */
import { matches } from '../../access/policy.ts'
import { mayHaveNamespaceBlock, readPolicy } from '../../access/read-policy.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import type { Rights } from '../../api/rights.ts'
import { listSome } from '../../base/list-some.ts'
import { TimeSlice } from '../../base/steps.ts'

type Context = Pick<RegistryContext, 'registry' | 'defaultPolicy'>

const namesMax = 10

const adviceIfOpen = (namespace: string): string =>
  `acl.default_policy is "allow", so anybody can read and change "${namespace}", and delete it, unless a rule restricts them. ` +
  'Restrict each token, including the anonymous one, or set the default policy to "deny".'

const adviceIfClosed = (namespace: string): string =>
  `The tokens for people, metrics, DNS and alerts, and the agents' default tokens, need a namespace block to see "${namespace}"; without one, they miss its failures. ` +
  `For an agent's own token, node:write in default is enough. A token with operator:write can delete the namespace even without a block.`

export async function accessWarnings(
  context: Context,
  rights: Rights,
  namespace: string,
): Promise<readonly string[]> {
  if (!rights.authorizer) return []
  const ofDefaultPolicy =
    context.defaultPolicy === 'allow' ? adviceIfOpen(namespace) : adviceIfClosed(namespace)
  const names = await policiesFor(context, namespace)
  if (names.length === 0) return [ofDefaultPolicy]
  const list = rights.allows('acl', 'read') ? listSome(names, namesMax) : 'their names need acl:read'
  return [`Blocks of stored policies now apply in "${namespace}": ${list}.`, ofDefaultPolicy]
}

async function policiesFor({ registry }: Context, namespace: string): Promise<readonly string[]> {
  const names: string[] = []
  const slice = new TimeSlice()
  for (const { name, rules, datacenters } of registry.state.access.all('policies').run().value) {
    const isValidHere = datacenters.length === 0 || datacenters.includes(registry.datacenter)
    if (isValidHere && hasBlockFor(rules, namespace)) names.push(name)
    if (slice.isUsedUp) await slice.renew()
  }
  return names.toSorted()
}

function hasBlockFor(rules: string, namespace: string): boolean {
  if (!mayHaveNamespaceBlock(rules)) return false
  try {
    return readPolicy(rules, 'state').blocks.some((block) => matches(block, namespace))
  } catch (error) {
    // An unreadable policy grants nothing anywhere.
    if (error instanceof SyntaxError) return false
    throw error
  }
}
