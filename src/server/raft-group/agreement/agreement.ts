/** Keeps a server from answering with data that the others do not share, where Raft itself cannot tell. */
import type { ServerDirectory } from '../../../agent/membership/server-directory.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../base/condition.ts'
import { Listeners } from '../../../base/listeners.ts'
import type { GrpcPeerTransport, RaftServer } from '../../../raft/index.ts'
import type { StateStore } from '../../../state/index.ts'
import { CloneCheck } from './clone-check.ts'
import { DivergedFiles } from './diverged-files.ts'
import { HashSamples } from './hash-samples.ts'
import { Peers, type Sample } from './peers.ts'
import { StateCheck } from './state-check.ts'

interface AgreementParts {
  readonly state: StateStore
  readonly servers: ServerDirectory
  readonly clock: Clock
  readonly nodeId: string
  readonly dataDir: string | undefined
  readonly address: string
}

export class Agreement {
  readonly samples: HashSamples
  /** Undefined without a data directory. */
  readonly files: DivergedFiles | undefined
  /** Notified when a server that has a leader begins to withhold its state. A clone is only found without one. */
  readonly withholdings = new Listeners()
  /** Undefined before `start`. */
  peers: Peers | undefined
  readonly #parts: AgreementParts
  #checks: { readonly state: StateCheck; readonly clone: CloneCheck } | undefined

  constructor(parts: AgreementParts) {
    this.#parts = parts
    this.samples = new HashSamples(parts.state)
    this.files = parts.dataDir === undefined ? undefined : new DivergedFiles(parts.dataDir, parts.nodeId)
  }

  start(raft: RaftServer, transport: GrpcPeerTransport): void {
    const { servers, clock, address } = this.#parts
    const samples = (): readonly Sample[] => this.samples.upTo(raft.status().applied)
    const sinceSetAsideMs = (): number => Date.now() - (this.files?.newestAtMs ?? 0)
    const onOutvoted = (): void => this.withholdings.notify()
    const peers = (this.peers = new Peers({ raft, transport, servers, samples }))
    this.#checks = {
      state: new StateCheck({ raft, peers, servers, samples, sinceSetAsideMs, onOutvoted, clock }),
      clone: new CloneCheck({ raft, peers, clock, address }),
    }
  }

  readonly isStateWithheld = (): boolean =>
    this.#checks !== undefined && (this.#checks.state.isOutvoted || this.#checks.clone.isOutside)

  conditions(): readonly Condition[] {
    return [this.files, this.#checks?.state, this.#checks?.clone].flatMap((each) => each?.conditions() ?? [])
  }

  stop(): void {
    this.#checks?.state.stop()
    this.#checks?.clone.stop()
  }
}
