/** The status reports that the servers of a group exchange outside of Raft. */
import { randomUUID } from 'node:crypto'
import type { ServerDirectory } from '../../../agent/membership/server-directory.ts'
import type { ServerMember } from '../../../agent/membership/tags.ts'
import type { GrpcPeerTransport, LogIndex, RaftServer, Server, ServerId } from '../../../raft/index.ts'

/** The hash of the state after a log entry. */
export type Sample = readonly [index: LogIndex, hash: string]

export type NamedServer = Pick<ServerMember, 'id' | 'node' | 'address' | 'cluster'>

interface Question {
  readonly from: ServerId
  /** Where the requesting server is. Only sent to a possible copy of itself. */
  readonly address?: string
  /** Only sent to a server of another cluster. */
  readonly sender?: NamedServer | undefined
  /** The requesting server's newest sample. */
  readonly sample?: Sample | undefined
}

export interface GroupMember extends Server {
  readonly node: string | undefined
  /** Only the leader knows. */
  readonly isSilent: boolean
  /** A non-voter that has not taken the place of a lost voter with its name. */
  readonly isNew?: boolean
}

export interface Report {
  /** Unique to each process start, which distinguishes a server from its clone. */
  readonly process: string
  readonly hasLeader: boolean
  /** The requesting server's address according to gossip. */
  readonly askerAddress?: string | undefined
  readonly samples: readonly Sample[]
  /** The server's wall clock. */
  readonly wallMs?: number
  /** The server's cluster ID; empty without a cluster. */
  readonly cluster?: string | undefined
  /** When that cluster was formed, in seconds since 1970. */
  readonly founded?: number | undefined
  /** The server's Raft group. */
  readonly group?: readonly GroupMember[]
}

interface PeerParts {
  readonly raft: Pick<RaftServer, 'status'>
  readonly transport: Pick<GrpcPeerTransport, 'ask' | 'answerWith'>
  readonly servers: Pick<ServerDirectory, 'byId'>
  readonly samples: () => readonly Sample[]
  readonly describe: () => Pick<Report, 'hasLeader' | 'cluster' | 'founded' | 'group'>
}

export class Peers {
  readonly process: string = randomUUID()
  /** Called with the sample from an incoming request. */
  onSample = (_sample: Sample): void => {}
  /** Called when a server with our own ID asks. */
  onCopy = (_address: string): void => {}
  /** Called when a server of another cluster identifies itself. */
  onForeignServer = (_sender: NamedServer): void => {}
  readonly #parts: PeerParts

  constructor(parts: PeerParts) {
    this.#parts = parts
    parts.transport.answerWith((question) => encode(this.#answer(parse(question))))
  }

  /** Undefined if no server with this ID responds at the address. */
  ask(id: ServerId, address: string, sample?: Sample): Promise<Report | undefined> {
    const { raft, transport } = this.#parts
    return transport.ask(id, address, encode({ from: raft.status().id, sample })).then(reportIn)
  }

  /** Like `ask`, for a server of another cluster, which thereby learns of `sender`. */
  askForeignServer(id: ServerId, address: string, sender?: NamedServer): Promise<Report | undefined> {
    const { raft, transport } = this.#parts
    return transport
      .ask(id, address, encode({ from: raft.status().id, sender }), { ofAnyCluster: true })
      .then(reportIn)
  }

  /** Like `ask`, for a server with our own ID, which thereby learns where we are. */
  askCopy(address: string, ownAddress: string): Promise<Report | undefined> {
    const { raft, transport } = this.#parts
    const { id } = raft.status()
    return transport.ask(id, address, encode({ from: id, address: ownAddress })).then(reportIn)
  }

  #answer({ from, sample, address, sender }: Partial<Question>): Report {
    const { raft, servers, samples, describe } = this.#parts
    if (isSample(sample)) this.onSample(sample)
    if (from === raft.status().id && typeof address === 'string') this.onCopy(address)
    if (isNamedServer(sender)) this.onForeignServer(sender)
    return {
      process: this.process,
      askerAddress: servers.byId(String(from))?.address,
      samples: sample ? samples() : [],
      wallMs: Date.now(),
      ...describe(),
    }
  }
}

/** Like `Peers.ask`, before Raft has started. */
export function askPeer(
  transport: Pick<GrpcPeerTransport, 'ask'>,
  from: ServerId,
  to: Server,
): Promise<Report | undefined> {
  return transport.ask(to.id, to.address, encode({ from })).then(reportIn)
}

const encode = (message: Question | Report): Buffer => Buffer.from(JSON.stringify(message))

function reportIn(answer: Buffer | undefined): Report | undefined {
  const { process, hasLeader, askerAddress, samples, wallMs, cluster, founded, group } = parse<Report>(answer)
  if (typeof process !== 'string' || !Array.isArray(samples) || !samples.every(isSample)) return undefined
  return {
    process,
    hasLeader: hasLeader === true,
    samples,
    ...(typeof askerAddress === 'string' && { askerAddress }),
    ...(typeof wallMs === 'number' && { wallMs }),
    ...(typeof cluster === 'string' && { cluster }),
    ...(typeof founded === 'number' && { founded }),
    ...(Array.isArray(group) && { group: group.filter((member) => typeof member?.id === 'string') }),
  }
}

function parse<T>(bytes: Buffer | undefined): Partial<T> {
  try {
    return { ...(JSON.parse(String(bytes)) as Partial<T>) }
  } catch {
    return {} // no response, or none that this release understands
  }
}

function isNamedServer(value: Partial<NamedServer> | undefined): value is NamedServer {
  return [value?.id, value?.node, value?.address, value?.cluster].every((each) => typeof each === 'string')
}

function isSample(value: unknown): value is Sample {
  return Array.isArray(value) && typeof value[0] === 'number' && typeof value[1] === 'string'
}
