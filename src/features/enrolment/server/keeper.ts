/** The leader's task for the secrets of a secured cluster: it founds them, repairs them, and replaces them. */
import { randomBytes } from 'node:crypto'
import { operatorAccessorId, replicationAccessorId } from '../../../access/built-in.ts'
import { writeMissingBuiltIns } from '../../../access/missing-built-ins.ts'
import { withHashes } from '../../../access/new-token.ts'
import type { Clock } from '../../../base/clock.ts'
import { anonymousAccessorId } from '../../../base/failure.ts'
import { level11 } from '../../../base/format-level.ts'
import type { Logger } from '../../../base/logger.ts'
import type { PoolMember } from '../../../gossip/index.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import type { TokenData } from '../../../state/access.ts'
import { generationTag } from '../secured.ts'
import { securityTable, type Change, type Security } from '../tables.ts'
import type { Authority } from './authority.ts'
import type { Ledger } from './ledger.ts'
import type { Reports } from './reports.ts'
import { afterStep, nextMove, withNewGossipKey } from './rotation.ts'
import type { ServerKeys } from './server-keys.ts'
import { derivedToken, expiring, isAgentToken, missingPolicies, serverToken, tokenIn } from './tokens.ts'

export interface KeeperParts {
  readonly registry: Registry
  readonly ledger: Ledger
  readonly keys: ServerKeys
  readonly reports: Pick<Reports, 'ofAll'>
  /** The servers and enrolled hosts in the gossip pool. */
  readonly members: () => readonly PoolMember[]
  readonly isPrimary: boolean
  readonly clock: Clock
  readonly log: Logger
}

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

export function keepSecrets(parts: KeeperParts): LeaderTask {
  const { registry, ledger, keys, clock } = parts
  const { state } = registry
  let step = { generation: -1, sinceMs: 0 }
  const isStepOver = ({ generation }: Security): boolean => {
    if (step.generation !== generation) step = { generation, sinceMs: clock.nowMs() }
    const hasKeys = ({ status, tags }: PoolMember): boolean =>
      status !== 'alive' || Number(tags[generationTag]) >= generation
    return parts.members().every(hasKeys) || clock.nowMs() >= step.sinceMs + stepMsMax
  }
  return {
    purpose: 'keep the secrets that follow from the cluster key',
    topics: [...state.table(securityTable).all().topics, ...state.access.all('tokens').topics],
    pauseMs: 100,
    start: (wake) => keys.changes.add(wake),
    async run() {
      if (state.formatLevel < level11) return
      if (!ledger.security) await found(parts)
      if (repairs(parts)) await ledger.change(() => repairs(parts))
      const row = ledger.security as Security
      if (row.step !== 'settled' && isStepOver(row))
        await ledger.change(() =>
          ledger.security?.generation === row.generation
            ? { security: afterStep(ledger.security) }
            : undefined,
        )
      if (row.step !== 'settled') return stepPollMs
      if (row.clusterKey === keys.first.fingerprint) return
      await rotate(parts)
      return rotationPollMs
    },
  }
}

async function found(parts: KeeperParts): Promise<void> {
  const { registry, ledger, keys, isPrimary } = parts
  if (isPrimary) await writeMissingBuiltIns(registry)
  await ledger.change(() => {
    if (ledger.security) return undefined
    const key = keys.inUse.clusterKey
    const own = serverToken(registry)
    const global = isPrimary
      ? [
          derivedToken('operator', key, registry),
          derivedToken('replication', key, registry),
          ...openDiscovery(registry),
        ]
      : []
    const { fingerprint: clusterKey } = key
    return {
      security: {
        clusterKey,
        gossipKeys: [saltedKey(clusterKey)],
        step: 'settled',
        generation: 1,
        serverToken: own.accessorId,
        succession: [],
      },
      access: {
        set: { tokens: [own, ...global], policies: isPrimary ? missingPolicies(registry) : [] },
        remove: {},
      },
      bootstraps: isPrimary,
    }
  })
}

/** An empty answer would look like an outage. But a restored backup with ACLs has decided this already. */
function openDiscovery(registry: Registry): TokenData[] {
  const anonymous = tokenIn(registry, anonymousAccessorId)
  if (!anonymous || registry.state.access.bootstrappedAt > 0) return []
  const dns = { templateName: 'builtin/dns', name: '', datacenters: [] }
  return [withHashes({ ...anonymous, templatedPolicies: [...anonymous.templatedPolicies, dns] }, registry)]
}

/** What the servers need comes back after a deletion or a restore. The operator's token does not. */
function repairs({ registry, ledger, keys, isPrimary }: KeeperParts): Change | undefined {
  const row = ledger.security as Security
  const key = keys.authority(row.clusterKey)?.clusterKey
  const own = tokenIn(registry, row.serverToken) ? undefined : serverToken(registry)
  const lacksReplication = isPrimary && key && !tokenIn(registry, replicationAccessorId)
  const tokens = [
    ...(own ? [own] : []),
    ...(lacksReplication ? [derivedToken('replication', key, registry)] : []),
  ]
  const policies = isPrimary ? missingPolicies(registry) : []
  if (tokens.length + policies.length === 0) return undefined
  return {
    security: { ...row, serverToken: own?.accessorId ?? row.serverToken },
    access: { set: { tokens, policies }, remove: {} },
  }
}

async function rotate(parts: KeeperParts): Promise<void> {
  const { ledger, keys, log } = parts
  const { fingerprint } = keys.first
  const reports = await parts.reports.ofAll()
  const move = nextMove(ledger.security as Security, fingerprint, reports)
  if (!move || keys.first.fingerprint !== fingerprint) return
  await ledger.change(() => (move === 'move gossip' ? moveGossip(parts) : replaceSecrets(parts)))
  log.info(
    move === 'move gossip'
      ? 'all servers have the new cluster key; gossip is moving to it'
      : "the cluster key is replaced: the operator's token is new, and all invitations are revoked",
    { fingerprint },
  )
}

function moveGossip({ ledger, keys }: KeeperParts): Change {
  const row = ledger.security as Security
  const [from, to] = [keys.authority(row.gossipKeys[0]?.clusterKey), keys.authorities[0] as Authority]
  const link = from ? [{ from: from.clusterKey.fingerprint, certificate: from.certify(to) }] : []
  const succession = [...link, ...row.succession].slice(0, successionMax)
  return { security: { ...withNewGossipKey(row, saltedKey(to.clusterKey.fingerprint)), succession } }
}

function replaceSecrets({ registry, ledger, keys, isPrimary }: KeeperParts): Change {
  const row = ledger.security as Security
  const { first } = keys
  const own = serverToken(registry)
  const operator = tokenIn(registry, operatorAccessorId)
  const global = [
    derivedToken('replication', first, registry),
    ...(operator ? [withHashes({ ...operator, secretId: first.token('operator') }, registry)] : []),
  ]
  const old = registry.state.access.all('tokens').run().value.filter(isAgentToken)
  const key = saltedKey(first.fingerprint)
  // After a restore under another key, nobody has the saved gossip key.
  const gossip =
    keys.gossipKeys.length > 0
      ? withNewGossipKey(row, key)
      : { ...row, gossipKeys: [key], generation: row.generation + 1 }
  const revoked = ledger.invitations
    .all()
    .map((each) => ({ ...each, isRevoked: true, closedAt: each.closedAt ?? registry.nowMs() }))
  return {
    security: { ...gossip, clusterKey: first.fingerprint, serverToken: own.accessorId },
    invitations: { put: revoked },
    access: {
      set: { tokens: [own, ...(isPrimary ? global : []), ...old.map((token) => expiring(token, registry))] },
      remove: {},
    },
  }
}
