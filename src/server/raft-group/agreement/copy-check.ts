/** A copy of a single server is its own leader, and nobody can tell which of the two is the original. Both keep serving, and report it. */
import type { ServerDirectory } from '../../../agent/membership/server-directory.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import { poll } from '../../../base/poll.ts'
import { stopAll, type Stop } from '../../../base/stop.ts'
import type { RaftServer, Server } from '../../../raft/index.ts'
import type { Peers } from './peers.ts'

const askEveryMs = 1_000
/** A server that has answered may only be restarting, and then no longer knows this one. */
const retentionMs = 600_000
const candidatesMax = 16

interface CopyCheckParts {
  readonly raft: Pick<RaftServer, 'status'>
  readonly peers: Pick<Peers, 'askCopy' | 'process' | 'onCopy'>
  readonly servers: Pick<ServerDirectory, 'namesakes'>
  readonly clock: Clock
  /** Where others reach this server. */
  readonly address: string
  readonly onChange: () => void
}

export class CopyCheck {
  readonly stop: Stop
  readonly #parts: CopyCheckParts
  /** Other addresses of this server's ID, and until when they are asked without an answer. */
  readonly #candidates = new Map<string, number>()
  #copy: string | undefined

  constructor(parts: CopyCheckParts) {
    this.#parts = parts
    const { id: self, configuration } = parts.raft.status()
    const note = ({ id, address }: Pick<Server, 'id' | 'address'>): void => {
      const isNew = id === self && address !== parts.address && !this.#candidates.has(address)
      if (isNew && this.#candidates.size < candidatesMax) this.#candidates.set(address, 0)
    }
    configuration.servers.forEach(note)
    parts.peers.onCopy = (address) => note({ id: self, address })
    this.stop = stopAll([
      parts.servers.namesakes.add(note),
      poll(parts.clock, askEveryMs, () => this.#look()),
    ])
  }

  /** The address of a running copy. */
  get copy(): string | undefined {
    return this.#copy
  }

  conditions(): readonly Condition[] {
    if (this.#copy === undefined) return []
    const message =
      `the server at ${this.#copy} has the node ID of this one, and both accept writes; stop the copy, ` +
      'and keep its data directory until you know that nobody has written to it'
    return [{ code: 'cloned', message }]
  }

  async #look(): Promise<void> {
    const addresses = [...this.#candidates.keys()]
    const found = await Promise.all(addresses.map((address) => this.#isCopy(address)))
    const copy = addresses.find((_, at) => found[at])
    if (copy === this.#copy) return
    this.#copy = copy
    this.#parts.onChange()
  }

  async #isCopy(address: string): Promise<boolean> {
    const { raft, peers, clock } = this.#parts
    const report = await peers.askCopy(address, this.#parts.address)
    if (!report || report.process === peers.process) {
      if (clock.nowMs() >= (this.#candidates.get(address) ?? 0)) this.#candidates.delete(address)
      return false
    }
    this.#candidates.set(address, clock.nowMs() + retentionMs)
    const { leader, configuration } = raft.status()
    // In a larger group the leader decides between the two; see `CloneCheck`.
    return (
      report.hasLeader &&
      leader !== undefined &&
      [configuration.servers, report.group ?? []].some(hasOneVoter)
    )
  }
}

const hasOneVoter = (group: readonly Server[]): boolean => group.filter(({ voter }) => voter).length === 1
