/** Prevents a server from serving data that the others do not share, in cases that Raft itself cannot detect. */
import type { AgentLink } from '../../../agent/link/index.ts'
import type { ServerDirectory } from '../../../agent/membership/server-directory.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../base/condition.ts'
import { Listeners } from '../../../base/listeners.ts'
import type { Layer } from '../../../ports/route.ts'
import type { GrpcPeerTransport, RaftServer } from '../../../raft/index.ts'
import type { StateStore } from '../../../state/index.ts'
import { groupOf } from '../bootstrap.ts'
import { CloneCheck } from './clone-check.ts'
import { ClusterCheck, foundedAt } from './cluster-check.ts'
import { DivergedFiles } from './diverged-files.ts'
import { HashSamples } from './hash-samples.ts'
import { Peers, type Sample } from './peers.ts'
import { StateCheck } from './state-check.ts'

interface AgreementParts {
  readonly state: StateStore
  readonly servers: ServerDirectory
  readonly link: AgentLink
  readonly clock: Clock
  readonly nodeId: string
  readonly dataDir: string | undefined
  readonly address: string
  readonly foundsAlone: boolean
}

interface Checks {
  readonly state: StateCheck
  readonly clone: CloneCheck
  readonly cluster: ClusterCheck
}

export class Agreement {
  readonly samples: HashSamples
  /** Undefined without a data directory. */
  readonly files: DivergedFiles | undefined
  /** Notified when a server that has a leader begins to withhold its state, or stops yielding. A clone has no leader. */
  readonly withholdings = new Listeners()
  /** Undefined before `start`. */
  peers: Peers | undefined
  readonly #parts: AgreementParts
  #checks: Checks | undefined

  constructor(parts: AgreementParts) {
    this.#parts = parts
    this.samples = new HashSamples(parts.state)
    this.files = parts.dataDir === undefined ? undefined : new DivergedFiles(parts.dataDir, parts.nodeId)
  }

  start(raft: RaftServer, transport: GrpcPeerTransport): void {
    const { state, servers, link, clock, address, foundsAlone } = this.#parts
    const samples = (): readonly Sample[] => this.samples.upTo(raft.status().applied)
    const sinceSetAsideMs = (): number => Date.now() - (this.files?.newestAtMs ?? 0)
    const notify = (): void => this.withholdings.notify()
    const origin = () => ({ cluster: state.metadata('cluster-id') ?? '', founded: foundedAt(state) })
    const peers = (this.peers = new Peers({ raft, transport, servers, samples, origin }))
    this.#checks = {
      state: new StateCheck({ raft, peers, servers, samples, sinceSetAsideMs, onOutvoted: notify, clock }),
      clone: new CloneCheck({ raft, peers, clock, address }),
      cluster: new ClusterCheck({
        raft,
        state,
        peers,
        servers,
        clock,
        wallNowMs: () => Date.now(),
        address,
        foundsAlone,
        groupOf: (server) => groupOf(link, server),
        onChange: notify,
      }),
    }
  }

  readonly isStateWithheld = (): boolean =>
    this.#checks !== undefined &&
    (this.#checks.state.isOutvoted || this.#checks.clone.isOutside || this.yields)

  /** See `ClusterCheck`. */
  get yields(): boolean {
    return this.#checks?.cluster.yields ?? false
  }

  /** Call after `start`. */
  readonly refuseForOtherCluster: Layer = (next) =>
    (this.#checks as Checks).cluster.refuseForOtherCluster(next)

  conditions(): readonly Condition[] {
    const { state, clone, cluster } = this.#checks ?? {}
    return [this.files, state, clone, cluster].flatMap((each) => each?.conditions() ?? [])
  }

  stop(): void {
    this.#checks?.state.stop()
    this.#checks?.clone.stop()
    this.#checks?.cluster.stop()
  }
}
