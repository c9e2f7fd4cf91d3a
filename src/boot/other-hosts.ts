/** Runs before `startAgent`: finds out from its settings and its data whether an agent has other hosts to reach. */
import { isIP } from 'node:net'
import { snapshotFile } from '../agent/membership/pools.ts'
import type { Clock } from '../base/clock.ts'
import type { Lookup } from '../net/dial/lookup.ts'
import { isAnyAddress, parseAddress } from '../base/address.ts'
import { withTimeout } from '../base/timeout.ts'
import { isLoopback } from '../net/dial/loopback.ts'
import { isCloudSearch } from '../config/clouds.ts'
import type { AgentConfig } from '../config/config.ts'
import { allAddressesOf, isOnContainerBridge, type Host } from '../config/host.ts'
import { contains, networkOf } from '../config/network.ts'
import { readKnownMembers, readPastMembers } from '../gossip/index.ts'

/** An agent that this one would contact. */
export interface Contact {
  /** An IP address or a name. Undefined for a search in a cloud. */
  readonly host: string | undefined
  /** Where it is listed, for the log. */
  readonly source: string
}

interface SavedRecord {
  readonly address: string
  readonly isOwn: boolean
  readonly source: string
}

const lookupMsMax = 3_000

/** Join addresses may have the form `NODE/HOST:PORT`. */
const hostOf = (address: string): string =>
  parseAddress(address.slice(address.lastIndexOf('/') + 1), 0)?.host ?? address

/** A laptop's data has its own address from the last network, so contacts at this agent's saved address do not count. */
export async function readContacts(config: AgentConfig): Promise<readonly Contact[]> {
  const saved = await readSavedRecords(config)
  const own = new Set(saved.filter(({ isOwn }) => isOwn).map(({ address }) => hostOf(address)))
  const joining = (source: string, entries: readonly string[] = []): Contact[] =>
    entries.map((entry) => ({ host: isCloudSearch(entry) ? undefined : hostOf(entry), source }))
  return [
    ...joining('retry_join', config.retryJoin),
    ...joining('retry_join_wan', config.wan?.retryJoin),
    ...saved.map(({ address, source }) => ({ host: hostOf(address), source })),
  ].filter(({ host }) => host === undefined || !own.has(host))
}

/** Whether the agent has run before, but not under its present name. A leave does not erase that. */
export async function hadOtherName(config: AgentConfig): Promise<boolean> {
  const members = await readMembers(config, 'local', { rejoinAfterLeave: true })
  return members.size > 0 && !members.has(config.nodeName)
}

async function readMembers(
  config: AgentConfig,
  pool: 'local' | 'remote',
  { rejoinAfterLeave }: Pick<AgentConfig, 'rejoinAfterLeave'> = config,
): Promise<ReadonlyMap<string, string>> {
  const file = snapshotFile(config, pool)
  return file === undefined ? new Map() : readKnownMembers(file, rejoinAfterLeave).catch(() => new Map())
}

/** Files that cannot be read count as empty. The start then repairs them, or says why it cannot. */
async function readSavedRecords(config: AgentConfig): Promise<readonly SavedRecord[]> {
  const { nodeName, datacenter } = config
  const group = await readRaftGroup(config).catch(() => undefined)
  const ownNames = [nodeName, group?.firstName ?? nodeName].flatMap((name) => [name, `${name}.${datacenter}`])
  const records = [...(group?.records ?? [])]
  for (const pool of config.wan ? (['local', 'remote'] as const) : (['local'] as const)) {
    for (const [name, address] of await readMembers(config, pool))
      records.push({ address, isOwn: ownNames.includes(name), source: 'the saved members' })
  }
  return group?.records.length === 1 ? [...records, ...(await readPastHosts(config, ownNames))] : records
}

/**
 * A cluster's only server often outlives its client agents or its switch in a power cut, and then has saved no live
 * member. Agents at an address that this server has had itself ran on the same machine, as on a laptop.
 */
async function readPastHosts(
  config: AgentConfig,
  ownNames: readonly string[],
): Promise<readonly SavedRecord[]> {
  const file = snapshotFile(config, 'local')
  const past = file === undefined ? [] : await readPastMembers(file).catch(() => [])
  const own = new Set(past.flatMap(([name, address]) => (ownNames.includes(name) ? hostOf(address) : [])))
  return [...new Set(past.map(([, address]) => address))]
    .filter((address) => !own.has(hostOf(address)))
    .map((address) => ({ address, isOwn: false, source: 'the former members' }))
}

/**
 * A server that lost its network before its power has saved no live member, but it still has its Raft group. This opens
 * the log as `operator raft recover` does: it repairs nothing, but rewrites the metadata.
 */
async function readRaftGroup(
  config: AgentConfig,
): Promise<{ readonly records: readonly SavedRecord[]; readonly firstName: string | undefined } | undefined> {
  if (!config.server || config.dataDir === undefined) return undefined
  const { firstNameOf, readRemains } = await import('./server-role.ts')
  const { id: ownId, servers } = await readRemains(config.dataDir, config.datacenter)
  return {
    records: servers.map(({ id, address }) => ({ address, isOwn: id === ownId, source: 'the Raft group' })),
    firstName: firstNameOf(config, ownId),
  }
}

interface Surroundings {
  readonly host: Host
  readonly lookup: Lookup
  readonly clock: Clock
}

/** The first contact that is neither this host nor one of its containers. */
export async function findOtherHost(
  contacts: readonly Contact[],
  { host, lookup, clock }: Surroundings,
): Promise<Contact | undefined> {
  const own = allAddressesOf(host).map((each) =>
    networkOf(each.ip, isOnContainerBridge(each) ? each.bits : undefined),
  )
  const isLocal = (ip: string): boolean =>
    isLoopback(ip) || isAnyAddress(ip) || own.some((network) => contains(network, networkOf(ip)))
  const isOther = async ({ host: name }: Contact): Promise<boolean> => {
    if (name === undefined) return true
    if (isIP(name) !== 0) return !isLocal(name)
    if (name.toLowerCase() === host.name.toLowerCase()) return false
    // Without a network, the names of other hosts do not resolve.
    const found = await withTimeout(clock, lookupMsMax, lookup(name)).catch(() => undefined)
    return !found?.every(isLocal)
  }
  const verdicts = await Promise.all(contacts.map(isOther))
  return contacts[verdicts.indexOf(true)]
}
