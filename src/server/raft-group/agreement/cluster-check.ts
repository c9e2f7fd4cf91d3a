/**
 * Notices a second cluster of this datacenter. If ours is a single server that has started without data beside an older one, it yields:
 * it rejects requests, so that client agents of any release use the other cluster.
 */
import { X509Certificate } from 'node:crypto'
import type { ServerDirectory } from '../../../agent/membership/server-directory.ts'
import type { ServerMember } from '../../../agent/membership/tags.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../base/condition.ts'
import type { Stop } from '../../../base/stop.ts'
import { clusterHeader, type Layer } from '../../../ports/route.ts'
import type { RaftServer } from '../../../raft/index.ts'
import type { StateReader } from '../../../state/index.ts'
import { noLeaderBecause } from '../../handler.ts'
import type { Peers } from './peers.ts'

const askEveryMs = 2_000
/** Outlasts an election or a restart in the other cluster. */
const silenceMsMax = 15_000
/** How long a rejected join is reported if nothing else connects the clusters. It may have been a wrong address. */
const refusedJoinMs = 600_000
/** A server that has lost its data meets its former cluster within this time. */
const newClusterMs = 3_600_000
const foreignServersMax = 16

export interface ClusterCheckParts {
  readonly raft: Pick<RaftServer, 'status'>
  readonly state: Pick<StateReader, 'metadata'>
  readonly peers: Pick<Peers, 'askForeignServer'>
  readonly servers: Pick<ServerDirectory, 'alive' | 'byId' | 'refused'>
  /** The addresses in the Raft group of a server. */
  readonly groupOf: (server: ServerMember) => Promise<readonly string[] | undefined>
  readonly clock: Clock
  readonly wallNowMs: () => number
  /** Where others reach this server. */
  readonly address: string
  /** This server has `bootstrap_expect = 1`. */
  readonly foundsAlone: boolean
  /** Called in the turn in which `yields` changes. */
  readonly onChange: () => void
}

/** A server that gossip has shown with another cluster's ID. Only its own response confirms that. */
interface ForeignServer {
  readonly server: ServerMember
  seenAtMs: number
  /** The clusters share members or a server address. */
  sharesPool: boolean
  answeredAtMs?: number
  /** When its cluster was last older than ours, and had a leader. */
  prevailedAtMs?: number
}

export class ClusterCheck {
  readonly #parts: ClusterCheckParts
  readonly #foreignServers = new Map<string, ForeignServer>()
  readonly #stopListening: Stop
  #yields = false
  #cancelTimer: Stop

  constructor(parts: ClusterCheckParts) {
    this.#parts = parts
    this.#stopListening = parts.servers.refused.add((server, isJoin) => this.#note(server, !isJoin))
    this.#cancelTimer = parts.clock.after(askEveryMs, this.#look)
  }

  get yields(): boolean {
    return this.#yields
  }

  /** Also rejects a client agent that expects another cluster here, which this server may not have met yet. */
  readonly refuseForOtherCluster: Layer = (next) => (request) => {
    const expected = request.headers[clusterHeader]
    const isUnexpected = expected !== undefined && expected !== this.#ownId && this.#isFoundedEmpty()
    if (!(this.#yields || isUnexpected) || request.route.needsNoState) return next(request)
    return Promise.resolve(noLeaderBecause(foundedEmpty))
  }

  conditions(): readonly Condition[] {
    const confirmed = [...this.#foreignServers.values()].filter(
      ({ answeredAtMs }) => answeredAtMs !== undefined,
    )
    if (confirmed.length === 0) return []
    const names = confirmed.map(({ server }) => `${server.node} at ${server.address}`).toSorted()
    const outcome = this.#yields
      ? foundedEmpty
      : 'stop the servers of the wrong one, and keep their data directories; see "Two clusters" in docs/recovery.md'
    return [{ code: 'two-clusters', message: `another cluster has ${names.join(', ')}; ${outcome}` }]
  }

  stop(): void {
    this.#stopListening()
    this.#cancelTimer()
  }

  get #ownId(): string | undefined {
    return this.#parts.state.metadata('cluster-id')
  }

  #isOther(cluster: string): boolean {
    return cluster !== '' && this.#ownId !== undefined && cluster !== this.#ownId
  }

  #isFoundedEmpty(): boolean {
    const { raft, state, foundsAlone } = this.#parts
    const { id, configuration } = raft.status()
    const voters = configuration.servers.filter(({ voter }) => voter)
    return (
      foundsAlone && voters.length === 1 && voters[0]?.id === id && state.metadata('restored') === undefined
    )
  }

  #note(server: ServerMember, sharesPool: boolean): void {
    if (!this.#isOther(server.cluster)) return
    const seenAtMs = this.#parts.clock.nowMs()
    const key = `${server.id} ${server.address}`
    const known = this.#foreignServers.get(key)
    if (known) Object.assign(known, { seenAtMs, sharesPool: sharesPool || known.sharesPool })
    if (known || this.#foreignServers.size >= foreignServersMax) return
    const foreign = { server, seenAtMs, sharesPool }
    this.#foreignServers.set(key, foreign)
    void this.#ask(key, foreign)
  }

  readonly #look = (): void => {
    const { servers, clock } = this.#parts
    this.#cancelTimer = clock.after(askEveryMs, this.#look)
    for (const [key, foreign] of this.#foreignServers) void this.#ask(key, foreign)
    for (const server of servers.alive()) this.#note(server, true)
  }

  async #ask(key: string, foreign: ForeignServer): Promise<void> {
    const { raft, state, peers, servers, groupOf, clock, wallNowMs, address } = this.#parts
    const { server } = foreign
    const report = await peers.askForeignServer(server.id, server.address)
    const group = (report && (await groupOf(server))) ?? []
    const nowMs = clock.nowMs()
    if (report) {
      const isOurs = raft.status().configuration.servers.some((own) => own.address === server.address)
      // An established server may merely have been assigned the address of a server that the other cluster has lost.
      const isNew = wallNowMs() - (foundedAt(state) ?? 0) * 1_000 < newClusterMs
      foreign.sharesPool ||= isOurs || (isNew && group.includes(address))
      foreign.answeredAtMs = nowMs
      // A server that has not applied the founding entries reports no age. Multiple servers never bootstrap a cluster while they see another one.
      const isOlder =
        report.founded === undefined ? group.length > 1 : report.founded < (foundedAt(state) ?? 0)
      if (report.hasLeader && isOlder && foreign.sharesPool) foreign.prevailedAtMs = nowMs
    }
    const hasMoved = !this.#isOther(report?.cluster ?? (servers.byId(server.id)?.cluster || server.cluster))
    const isSilent = nowMs > (foreign.answeredAtMs ?? foreign.seenAtMs) + silenceMsMax
    const isOver = !foreign.sharesPool && nowMs > foreign.seenAtMs + refusedJoinMs
    if (hasMoved || isSilent || isOver) this.#foreignServers.delete(key)
    this.#decide()
  }

  #decide(): void {
    const sinceMs = this.#parts.clock.nowMs() - silenceMsMax
    const prevails = ({ prevailedAtMs = -Infinity }: ForeignServer): boolean => prevailedAtMs >= sinceMs
    const yields = [...this.#foreignServers.values()].some(prevails) && this.#isFoundedEmpty()
    if (yields === this.#yields) return
    this.#yields = yields
    this.#parts.onChange()
  }
}

const foundedEmpty =
  'this server has bootstrapped an empty cluster alongside an older one, so it rejects requests; stop it, remove ' +
  'bootstrap_expect = 1, move its data directory aside, and start it with the other servers in retry_join'

/** When the cluster was formed, in seconds since 1970. Its first root certificate was created then. */
export function foundedAt(state: Pick<StateReader, 'metadata'>): number | undefined {
  const root = state.metadata('mesh-root')
  return root === undefined ? undefined : new X509Certificate(root).validFromDate.getTime() / 1_000
}
