/** Policies that every cluster has, and the tokens that have fixed IDs. */

export interface BuiltInPolicy {
  readonly id: string
  readonly name: string
  readonly description: string
  readonly rules: string
}

/** IDs that begin like this cannot be chosen by users. */
export const reservedIdPrefix = '00000000-0000-0000-0000-0000000000'

export const managementPolicyId = `${reservedIdPrefix}01`

/** The policies and global tokens that a cluster key creates. Operators may edit these policies. */
export const hostsPolicyId = `${reservedIdPrefix}e1`
export const serversPolicyId = `${reservedIdPrefix}e2`
export const operatorAccessorId = '09e7a702-0000-4000-8000-000000000000'
export const replicationAccessorId = '7e911ca0-0000-4000-8000-000000000000'

export const builtInPolicies: readonly BuiltInPolicy[] = [
  {
    id: managementPolicyId,
    name: 'global-management',
    description: 'Built-in policy that allows everything',
    rules: rulesForAll('write'),
  },
  {
    id: `${reservedIdPrefix}02`,
    name: 'builtin/global-read-only',
    description: 'Built-in policy that allows reading everything',
    rules: rulesForAll('read'),
  },
]

/** By ID, because these policies can be renamed, and another can then take their name. */
export const isBuiltIn = (id: string | undefined): boolean =>
  builtInPolicies.some((policy) => policy.id === id)

/** The secret that requests without a token use. */
export const anonymousSecret = 'anonymous'

function rulesForAll(level: 'read' | 'write'): string {
  const plain = ['acl', 'keyring', 'mesh', 'operator', 'peering']
  const named = ['agent', 'event', 'key', 'node', 'query', 'session']
  return [
    ...plain.map((resource) => `${resource} = "${level}"`),
    ...named.map((resource) => `${resource}_prefix "" {\n  policy = "${level}"\n}`),
    `service_prefix "" {\n  policy = "${level}"\n  intentions = "${level}"\n}`,
  ].join('\n')
}
