/** The leader's task for the secrets of a secured cluster: it founds them, repairs them, and replaces them. */
import { randomBytes } from 'node:crypto'
import { operatorAccessorId, replicationAccessorId } from '../../../access/built-in.ts'
import { writeMissingBuiltIns } from '../../../access/missing-built-ins.ts'
import { withHashes } from '../../../access/new-token.ts'
import { anonymousAccessorId } from '../../../base/failure.ts'
import type { PoolMember } from '../../../gossip/index.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { generationTag } from '../secured.ts'
import { securityTable, type Change, type Security } from '../tables.ts'
import type { Authority } from './authority.ts'
import { listedMembers } from './listed-members.ts'
import type { Parts } from './parts.ts'
import { askAllServers } from './reports.ts'
import { afterStep, nextMove, withNewGossipKey } from './rotation.ts'
import { agentTokens, derivedToken, missingPolicies, serverToken, tokenIn, withNewSecret } from './tokens.ts'

/** How long each of the two steps of a new gossip key waits for hosts. One that is late renews when it loses its servers. */
const stepMsMax = 180_000
const stepPollMs = 500
const rotationPollMs = 2_000
/** How many replaced keys an absent host can have missed. Each lengthens the servers' handshakes. */
const successionMax = 10

export const saltedKey = (clusterKey: string): Security['gossipKeys'][number] => ({
  clusterKey,
  salt: randomBytes(16).toString('base64url'),
})

const isPrimary = ({ config }: Parts): boolean => config.primaryDatacenter === config.datacenter

export function keepSecrets(parts: Parts): LeaderTask {
  const { registry, ledger, keys, pool, clock } = parts
  const { state } = registry
  let step = { generation: -1, sinceMs: 0 }
  const nextStep = (): Change | undefined => {
    const row = ledger.founded
    const { generation } = row
    if (step.generation !== generation) step = { generation, sinceMs: clock.nowMs() }
    const isLate = ({ status, tags }: PoolMember): boolean =>
      status === 'alive' && !(Number(tags[generationTag]) >= generation)
    const waits =
      clock.nowMs() < step.sinceMs + stepMsMax && listedMembers(pool, parts).members().some(isLate)
    return waits ? undefined : { security: afterStep(row) }
  }
  return {
    purpose: 'keep the secrets that follow from the cluster key',
    topics: [...state.table(securityTable).all().topics, ...state.access.all('tokens').topics],
    pauseMs: 100,
    start: (wake) => keys.changes.add(wake),
    async run() {
      if (!ledger.security && isPrimary(parts)) await writeMissingBuiltIns(registry)
      if (!ledger.security) await ledger.change(() => (ledger.security ? undefined : founding(parts)))
      if (repairs(parts, ledger.founded)) await ledger.change(() => repairs(parts, ledger.founded))
      if (ledger.founded.step !== 'settled') return ledger.change(nextStep).then(() => stepPollMs)
      if (ledger.founded.clusterKey === keys.first.fingerprint) return
      await rotate(parts)
      return rotationPollMs
    },
  }
}

function founding(parts: Parts): Change {
  const { registry, keys } = parts
  const { fingerprint: clusterKey } = keys.inUse.clusterKey
  const gossip = { gossipKeys: [saltedKey(clusterKey)], step: 'settled', generation: 1 } as const
  const change = repairs(parts, { clusterKey, ...gossip, serverToken: '', succession: [] }) as Change
  if (!isPrimary(parts)) return change
  const tokens = [...(change.tokens ?? []), derivedToken('operator', keys.inUse.clusterKey, registry)]
  return { ...change, tokens, bootstraps: true }
}

/** What the servers need comes back after a deletion or a restore. The operator's token does not. */
function repairs(parts: Parts, row: NonNullable<Change['security']>): Change | undefined {
  const { registry, ledger, keys } = parts
  const key = keys.authority(row.clusterKey)?.clusterKey
  const own = tokenIn(registry, row.serverToken) ? undefined : serverToken(registry)
  const tokens = own ? [own] : []
  if (isPrimary(parts) && key && !tokenIn(registry, replicationAccessorId))
    tokens.push(derivedToken('replication', key, registry))
  const { access } = registry.state
  const isNew = isPrimary(parts) && access.bootstrappedAt === 0 && !registry.state.metadata('acl-secondary')
  const anonymous = isNew ? tokenIn(registry, anonymousAccessorId) : undefined
  // Discovery needs no token, since an empty answer would look like an outage. A restored backup with ACLs has decided that already.
  // After the founding, a restore may still undo the bootstrap, but the token stays as the operator has left it.
  const templatedPolicies = [{ templateName: 'builtin/dns', name: '', datacenters: [] }]
  if (anonymous)
    tokens.push(withHashes({ ...anonymous, ...(!ledger.security && { templatedPolicies }) }, registry))
  const policies = isPrimary(parts) ? missingPolicies(registry) : []
  if (tokens.length + policies.length === 0) return undefined
  const security = { ...row, serverToken: own?.accessorId ?? row.serverToken }
  return { security, tokens, policies, bootstraps: anonymous !== undefined }
}

const news = {
  'move gossip': 'all servers have the new cluster key; gossip is moving to it',
  'replace secrets':
    "the cluster key is replaced: the operator's token is new, and all invitations are revoked",
}

async function rotate(parts: Parts): Promise<void> {
  const { ledger, keys, log } = parts
  const { fingerprint } = keys.first
  const reports = await askAllServers(parts)
  const move = nextMove(ledger.founded, fingerprint, reports)
  if (!move || keys.first.fingerprint !== fingerprint) return
  await ledger.change(() => (move === 'move gossip' ? moveGossip(parts) : replaceSecrets(parts)))
  log.info(news[move], { fingerprint })
}

function moveGossip({ ledger: { founded: row }, keys }: Parts): Change {
  const [from, to] = [keys.inUse, keys.authorities[0] as Authority]
  const link = { from: from.clusterKey.fingerprint, certificate: from.certify(to) }
  const succession = [...(from === to ? [] : [link]), ...row.succession].slice(0, successionMax)
  return { security: { ...withNewGossipKey(row, saltedKey(to.clusterKey.fingerprint)), succession } }
}

function replaceSecrets(parts: Parts): Change {
  const { registry, ledger, keys } = parts
  const [row, key] = [ledger.founded, keys.first]
  const lasting = agentTokens(registry).filter(({ expiresAtMs }) => !expiresAtMs)
  const tokens = lasting.flatMap((token) => withNewSecret(token, registry))
  const operator = tokenIn(registry, operatorAccessorId)
  if (isPrimary(parts)) tokens.push(derivedToken('replication', key, registry))
  if (isPrimary(parts) && operator)
    tokens.push(withHashes({ ...operator, secretId: key.token('operator') }, registry))
  // After a restore under another key, nobody has the saved gossip keys.
  const usable = keys.gossipKeys.length > 0 ? row : { ...row, gossipKeys: [] }
  const gossip = withNewGossipKey(usable, saltedKey(key.fingerprint))
  const valid = ledger.invitations.all().filter(({ isRevoked }) => !isRevoked)
  return {
    security: { ...gossip, clusterKey: key.fingerprint },
    invitations: valid.map((each) => ({ ...each, isRevoked: true, closedAt: registry.nowMs() })),
    tokens,
  }
}
