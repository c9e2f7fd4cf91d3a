/** The policies and tokens that a secured cluster creates for itself. Pure. */
import { agentPolicies } from '../../../access/agent-policies.ts'
import * as builtIn from '../../../access/built-in.ts'
import { tokenWithPolicies, withHashes } from '../../../access/new-token.ts'
import type { Registry } from '../../../ports/registry.ts'
import { accessTables } from '../../../state/access-reader.ts'
import type { PolicyData, TokenData } from '../../../state/access.ts'
import type { ClusterKey } from '../cluster-key.ts'
import type { HostRow } from '../tables.ts'

type Source = Pick<Registry, 'state' | 'datacenter' | 'hashOf' | 'newId' | 'nowMs'>

/** Ends the accessor IDs of agents' tokens. A description would not tell them from an operator's copy. */
const agentMark = 'e2701ed0e270'
/** How long a replaced token still works, so that no request fails before its agent has the next. */
const graceMs = 600_000

const isOfAgent = ({ accessorId }: TokenData): boolean => accessorId.endsWith(agentMark)

export function agentTokens({ state }: Pick<Source, 'state'>): readonly TokenData[] {
  return state.access.all('tokens').run().value.filter(isOfAgent)
}

/** An operator may have edited the host's token, and a second one may have been replaced but not have expired yet. */
export function tokensOfHost(source: Pick<Source, 'state'>, { name, token }: HostRow): readonly TokenData[] {
  const named = source.state.table(accessTables.tokens).rows().where('firstNode', name)
  return [...new Set([...named, tokenIn(source, token) ?? []].flat())].filter(isOfAgent)
}

export const tokenIn = ({ state }: Pick<Source, 'state'>, accessorId: string): TokenData | undefined =>
  state.access.one('tokens', accessorId).run().value

const newAccessorId = (source: Source): string => source.newId().slice(0, -agentMark.length) + agentMark

function agentToken(
  source: Source,
  chosen: Pick<TokenData, 'description' | 'policies' | 'nodeIdentities'>,
): TokenData {
  const ids = { accessorId: newAccessorId(source), secretId: source.newId() }
  const { hash: _, secretHash: _secret, ...token } = tokenWithPolicies({ ...ids, ...chosen }, source)
  return withHashes({ ...token, ...chosen, isLocal: true }, source)
}

export const hostToken = (
  source: Source,
  { name, policies }: Pick<HostRow, 'name' | 'policies'>,
): TokenData =>
  agentToken(source, {
    description: `Enrolled host ${name}`,
    policies: [...new Set([builtIn.hostsPolicyId, ...policies])],
    nodeIdentities: [{ nodeName: name, datacenter: source.datacenter }],
  })

export const serverToken = (source: Source): TokenData =>
  agentToken(source, {
    description: 'Servers',
    policies: [builtIn.hostsPolicyId, builtIn.serversPolicyId],
    nodeIdentities: [],
  })

/** A token keeps its ID, and what an operator has granted to it. Its old secret moves to a copy that expires. */
export function withNewSecret(token: TokenData, source: Source): TokenData[] {
  const copy = { ...token, accessorId: newAccessorId(source), expiresAtMs: source.nowMs() + graceMs }
  return [withHashes({ ...token, secretId: source.newId() }, source), copy]
}

export function derivedToken(
  purpose: 'operator' | 'replication',
  key: ClusterKey,
  source: Source,
): TokenData {
  const accessorId = purpose === 'operator' ? builtIn.operatorAccessorId : builtIn.replicationAccessorId
  const ids = { accessorId, secretId: key.token(purpose) }
  const description = `The cluster key's ${purpose} token`
  return tokenWithPolicies({ ...ids, description, policies: [builtIn.managementPolicyId] }, source)
}

/** A restored backup may lack them, and may use their names. */
export function missingPolicies(source: Source): PolicyData[] {
  const { access } = source.state
  return agentPolicies
    .filter(({ id }) => !access.one('policies', id).run().value)
    .map((policy) =>
      access.named('policies', policy.name).run().value
        ? { ...policy, name: `enrolled-${policy.name}` }
        : policy,
    )
    .map((policy) => ({ ...policy, datacenters: [], hash: source.hashOf(JSON.stringify(policy)) }))
}
