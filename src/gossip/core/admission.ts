/** Decides which members are admitted to the pool. */
import { failure } from '../../base/failure.ts'
import type { PoolMember, PoolSettings } from '../ports.ts'
import { formatIp } from '../../base/ip.ts'
import { decodeTags, encodeTags, type Tags } from '../wire/serf-messages.ts'
import type { Alive } from '../wire/swim-messages.ts'
import type { Peer, Versions } from './roster.ts'

/**
 * Supports memberlist protocols 1 to 5 and sends 2, and serf protocols 2 to 5 and sends 4, as every Consul
 * agent does. We implement everything that version 5 promises: TCP pings, nacks and checksums.
 */
export const ownVersions: Versions = [1, 5, 2, 2, 5, 4]

/** Longer tags would not fit into a packet. memberlist allows 512 bytes. */
export const tagBytesMax = 512
const nameBytesMax = 255

/**
 * A member as described by an alive message or a push/pull. Fields that could not be decoded are undefined.
 */
export type Candidate = Pick<Peer, 'name' | 'address' | 'meta'> & {
  readonly tags: Peer['tags'] | undefined
  readonly versions: Versions | undefined
}

/** Returns undefined if the address is unusable. */
export function readCandidate({ node, addr, port, meta, vsn }: Alive): Candidate | undefined {
  const host = formatIp(addr)
  if (host === undefined || port === 0) return undefined
  // Received bytes are a view of their packet, so copy what is kept.
  const own = Buffer.from(meta)
  return {
    name: node,
    address: { host, port },
    meta: own,
    tags: decodeTags(own),
    versions: readVersions(vsn),
  }
}

/** Returns why the candidate must not be admitted, or undefined. */
export function refusalReason(candidate: Candidate, refuse: PoolSettings['refuse']): string | undefined {
  const { name, meta, tags, versions } = candidate
  if (name === '' || Buffer.byteLength(name) > nameBytesMax)
    return `its name must have 1 to ${nameBytesMax} bytes`
  if (meta.length > tagBytesMax)
    return `its tags take ${meta.length} bytes, but at most ${tagBytesMax} are allowed`
  if (!versions || !isCompatible(versions)) return 'its protocol version is not compatible with ours'
  if (!tags) return 'its tags are malformed'
  return refuse(describe({ name, address: candidate.address, tags, versions }, 'alive'))
}

const ownVersionBytes = Buffer.from(ownVersions)

function readVersions(bytes: Buffer): Versions | undefined {
  if (bytes.equals(ownVersionBytes)) return ownVersions
  return bytes.length === 6 ? ([...bytes] as unknown as Versions) : undefined
}

/** The current version of each side must be within the supported range of the other. */
function isCompatible(theirs: Versions): boolean {
  const ours = ownVersions
  return [0, 3].every((at) => {
    const within = (version: number, range: Versions): boolean =>
      version >= (range[at] as number) && version <= (range[at + 1] as number)
    return within(theirs[at + 2] as number, ours) && within(ours[at + 2] as number, theirs)
  })
}

type Described = Pick<Peer, 'name' | 'address' | 'tags' | 'versions'>

export function describe(peer: Described, status: PoolMember['status']): PoolMember {
  const { name, address, tags, versions } = peer
  return { name, host: address.host, port: address.port, tags, status, versions }
}

export function describeCandidate({
  name,
  address,
  tags = {},
  versions = ownVersions,
}: Candidate): PoolMember {
  return describe({ name, address, tags, versions }, 'alive')
}

/** The member counts as dead until its first alive message is accepted. */
export function newPeer(
  { name, address, meta, tags = {}, versions = ownVersions }: Candidate,
  nowMs: number,
): Peer {
  return {
    name,
    address,
    meta,
    tags,
    versions,
    incarnation: 0,
    state: 'dead',
    stateSinceMs: nowMs,
    suspicion: undefined,
    isProbedForMove: false,
    isTcpOnly: false,
  }
}

/** How many bytes the value of this tag may have, beside the others. */
export function roomForTag(tags: Tags, name: string): number {
  // A long value needs two more bytes for its length.
  return tagBytesMax - encodeTags({ ...tags, [name]: '' }).length - 2
}

export function refuseLongTags(tags: Tags): void {
  const { length } = encodeTags(tags)
  if (length > tagBytesMax) throw failure('gossip.tags-too-long', { bytes: length, bytesMax: tagBytesMax })
}
