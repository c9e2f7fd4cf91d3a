import { anonymousAccessorId } from '../base/failure.ts'
import type { Registry } from '../ports/registry.ts'
import type { PolicyData } from '../state/access.ts'
import { anonymousSecret, builtInPolicies } from './built-in.ts'
import { tokenWithPolicies } from './new-token.ts'

/** Writes the built-in policies and the anonymous token, unless they exist in this release's version. */
export async function writeMissingBuiltIns(
  registry: Pick<Registry, 'state' | 'write' | 'hashOf' | 'nowMs'>,
): Promise<void> {
  const { access } = registry.state
  const policies = builtInPolicies
    .filter(({ id, rules }) => access.one('policies', id).run().value?.rules !== rules)
    .map((policy): PolicyData => ({
      ...policy,
      datacenters: [],
      hash: registry.hashOf(JSON.stringify(policy)),
    }))
  const hasAnonymous = access.one('tokens', anonymousAccessorId).run().value !== undefined
  const anonymous = {
    accessorId: anonymousAccessorId,
    secretId: anonymousSecret,
    description: 'Anonymous Token',
  }
  const tokens = hasAnonymous ? [] : [tokenWithPolicies({ ...anonymous, policies: [] }, registry)]
  if (policies.length + tokens.length > 0) {
    await registry.write({ type: 'change-access', set: { policies, tokens }, remove: {} })
  }
}
