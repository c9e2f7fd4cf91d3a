/** What the servers of a group tell each other about themselves, outside of Raft. */
import { randomUUID } from 'node:crypto'
import type { ServerDirectory } from '../../../agent/membership/server-directory.ts'
import type { GrpcPeerTransport, LogIndex, RaftServer, ServerId } from '../../../raft/index.ts'

/** The hash of the state after a log entry. */
export type Sample = readonly [index: LogIndex, hash: string]

interface Question {
  readonly from: ServerId
  /** The newest of the server that asks. */
  readonly sample?: Sample | undefined
}

export interface Report {
  /** Differs with each start, and so between a server and its clone. */
  readonly process: string
  readonly hasLeader: boolean
  /** Where gossip has the server that asks. */
  readonly askerAddress?: string | undefined
  readonly samples: readonly Sample[]
  /** Its wall clock. Release 0.5.0 does not tell it. */
  readonly wallMs?: number
}

interface PeerParts {
  readonly raft: Pick<RaftServer, 'status'>
  readonly transport: Pick<GrpcPeerTransport, 'ask' | 'answerWith'>
  readonly servers: Pick<ServerDirectory, 'byId'>
  readonly samples: () => readonly Sample[]
}

export class Peers {
  readonly process: string = randomUUID()
  /** Called with the sample in a question. */
  onSample = (_sample: Sample): void => {}
  readonly #parts: PeerParts

  constructor(parts: PeerParts) {
    this.#parts = parts
    parts.transport.answerWith((question) => Buffer.from(JSON.stringify(this.#answer(parse(question)))))
  }

  /** Undefined if no server with this ID answers at the address. */
  async ask(id: ServerId, address: string, sample?: Sample): Promise<Report | undefined> {
    const { raft, transport } = this.#parts
    const question: Question = { from: raft.status().id, sample }
    const { process, hasLeader, askerAddress, samples, wallMs } = parse<Report>(
      await transport.ask(id, address, Buffer.from(JSON.stringify(question))),
    )
    if (typeof process !== 'string' || !Array.isArray(samples) || !samples.every(isSample)) return undefined
    return {
      process,
      hasLeader: hasLeader === true,
      samples,
      ...(typeof askerAddress === 'string' && { askerAddress }),
      ...(typeof wallMs === 'number' && { wallMs }),
    }
  }

  #answer({ from, sample }: Partial<Question>): Report {
    const { raft, servers, samples } = this.#parts
    if (isSample(sample)) this.onSample(sample)
    return {
      process: this.process,
      hasLeader: raft.status().leader !== undefined,
      askerAddress: servers.byId(String(from))?.address,
      samples: sample ? samples() : [],
      wallMs: Date.now(),
    }
  }
}

function parse<T>(bytes: Buffer | undefined): Partial<T> {
  try {
    return { ...(JSON.parse(String(bytes)) as Partial<T>) }
  } catch {
    return {} // no answer, or none that this release understands
  }
}

function isSample(value: unknown): value is Sample {
  return Array.isArray(value) && typeof value[0] === 'number' && typeof value[1] === 'string'
}
