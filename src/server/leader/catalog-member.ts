/**
 * The catalog entries that the leader maintains for each member of the gossip pool: the node, its check `serfHealth`,
 * and for servers the service `consul`. Pure.
 */
import { isFailure } from '../../base/failure.ts'
import type {
  CheckRecord,
  Command,
  CommandResult,
  DeregisterCommand,
  NodeRecord,
  NodeWithServices,
  ServiceData,
  StateReader,
} from '../../state/index.ts'
import type { PoolMember } from '../../gossip/index.ts'
import { processTag } from '../../agent/membership/sync-requests.ts'
import { serverOf } from '../../agent/membership/tags.ts'
import { healthCheck, serfHealth } from '../../state/catalog/serf-health.ts'

export { serfHealth }

const unknownToGossip = { cause: 'failing', output: 'its agent is not a member of the cluster' } as const

function consulService(member: PoolMember): ServiceData | undefined {
  if (!serverOf(member)) return undefined
  const [protocolMin, protocolMax, protocolCurrent] = member.versions
  return {
    id: 'consul',
    name: 'consul',
    kind: '',
    tags: [],
    address: '',
    port: Number(member.tags['port']),
    taggedAddresses: undefined,
    meta: {
      non_voter: 'false',
      raft_version: '3',
      read_replica: 'false',
      serf_protocol_current: String(protocolCurrent),
      serf_protocol_min: String(protocolMin),
      serf_protocol_max: String(protocolMax),
      // Tools read the release of a server from it.
      version: (member.tags['build'] ?? '').split(':')[0] ?? '',
    },
    weights: { passing: 1, warning: 1 },
    enableTagOverride: false,
  }
}

/** Outside `default`, a server is an ordinary host, without the service `consul`. */
export const asClientAgent = (member: PoolMember): PoolMember =>
  member.tags['role'] === 'consul' ? { ...member, tags: { ...member.tags, role: 'node' } } : member

/** The write that updates the catalog for this member; undefined if it is up to date. */
export function catalogCommand(state: StateReader, member: PoolMember): Command | undefined {
  const known = state.node(member.name).run().value
  switch (member.status) {
    case 'alive':
    case 'leaving':
      return aliveCommand(state, member, known?.node)
    case 'failed':
      return known ? failedCommand(state, known.node, member.tags[processTag]) : undefined
    case 'left':
      return known && isRevived(state, known.node, member)
        ? removeNode(known.node.name)
        : absentCommand(state, member.name, true)
  }
}

/** A late write has registered the node of an agent that has left, so nothing checks its instances. Metadata marks hosts without an agent. */
function isRevived(state: StateReader, { name, address, meta }: NodeRecord, member: PoolMember): boolean {
  const isMonitored = meta?.['external-node'] === 'true' || meta?.['cluster-services'] === 'true'
  // A node without an address stays: an operator may have replaced the agent with direct registrations.
  return address === member.host && !isMonitored && !healthOf(state, name)
}

/**
 * For a node that gossip does not know. `gone`: it will not come back by itself. Otherwise it may only be late,
 * because after a restart of all servers its agent must find them again. Then it becomes critical instead of being
 * removed. `isLost`: nobody has seen it leave.
 */
export function absentCommand(
  state: StateReader,
  name: string,
  gone: boolean,
  { isLost } = { isLost: false },
): Command | undefined {
  const known = state.node(name).run().value
  const health = healthOf(state, name)
  if (!known || !health) return undefined
  if (health.isFromConsul) return withoutConsulServer(state, known)
  if (!gone) return failedCommand(state, known.node)
  // Instances that are healthy in a restored backup would appear to have stopped normally.
  const needsCause = isLost && health.status !== 'critical'
  const removal = removeNode(known.node.name)
  return needsCause ? { ...removal, type: 'deregister-with-cause', ending: unknownToGossip } : removal
}

/**
 * After a migration from Consul, hosts switch agents one by one. Until then their services are running and must be discoverable, although
 * gossip does not know them. Only Consul servers are removed immediately.
 */
function withoutConsulServer(state: StateReader, { node, services }: NodeWithServices): Command | undefined {
  if (!services.some(({ id }) => id === 'consul')) return undefined
  const isInUse = services.length > 1 || state.nodeSessions(node.name).run().value.length > 0
  return isInUse
    ? { type: 'deregister', node: node.name, serviceId: 'consul', checkId: '' }
    : removeNode(node.name)
}

function aliveCommand(
  state: StateReader,
  member: PoolMember,
  known: NodeRecord | undefined,
): Command | undefined {
  const id = member.tags['id'] ?? ''
  const service = consulService(member)
  const nodeIsRight = known !== undefined && known.address === member.host && known.id === id
  if (nodeIsRight && healthIs(state, known.name, 'passing') && serviceIsRight(state, known.name, service)) {
    return undefined
  }
  return {
    type: 'register',
    // The agent itself writes tagged addresses and metadata.
    node: {
      id,
      name: member.name,
      address: member.host,
      taggedAddresses: known?.taggedAddresses,
      meta: known?.meta,
    },
    // The agent's first registration may be ahead of this one in the log.
    skipNodeUpdate: nodeIsRight || known === undefined,
    service,
    checks: [healthCheck(true)],
  }
}

/** `process` is stored, so that any later leader can tell whether the same one returns. */
function failedCommand(state: StateReader, known: NodeRecord, process?: string): Command | undefined {
  if (healthIs(state, known.name, 'critical')) return undefined
  return {
    type: 'register',
    node: known,
    skipNodeUpdate: true,
    service: undefined,
    checks: [{ ...healthCheck(false), ...(process && { process }) }],
  }
}

/**
 * An agent that lost its data directory comes back with the same name and a new ID. Gossip has one member of each
 * name, so the old node is gone. While it counted as alive, the catalog would reserve the name for it.
 */
export function releaseName(state: StateReader, { name, tags }: PoolMember): Command | undefined {
  const holder = state.node(name).run().value?.node
  return holder && holder.id !== '' && holder.id !== tags['id'] ? failedCommand(state, holder) : undefined
}

function removeNode(node: string): DeregisterCommand {
  return { type: 'deregister', node, serviceId: '', checkId: '' }
}

/** True if our leader wrote this status. */
function healthIs(state: StateReader, node: string, status: string): boolean {
  const health = healthOf(state, node)
  return health?.status === status && !health.isFromConsul
}

/** A node without `serfHealth` was registered manually and belongs to its owner. */
function healthOf(state: StateReader, node: string): CheckRecord | undefined {
  return state
    .nodeChecks(node)
    .run()
    .value.find(({ id }) => id === serfHealth)
}

function serviceIsRight(state: StateReader, node: string, wanted: ServiceData | undefined): boolean {
  if (!wanted) return true
  const found = state
    .node(node)
    .run()
    .value?.services.find(({ id }) => id === wanted.id)
  return found?.port === wanted.port && found.meta?.['version'] === wanted.meta?.['version']
}

/** A member that does not fit into the quota must not keep the leader from marking others as failed. The next full pass retries it. */
export function quotaAsRefusal(error: unknown): { readonly result: CommandResult } {
  if (!isFailure(error, 'limits.state-quota')) throw error
  return { result: { refused: error.message } }
}
