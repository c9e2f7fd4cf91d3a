/** An agent's proxies, including those that are out of sync. A proxy that is absent does not count as healthy. Pure. */
import { ownText } from '../../../../base/own-text.ts'
import { isGrpc, type ProxyRow, type ProxyStatus, type ProxyProblem } from './proxy-status.ts'

export interface RosterParts {
  /** The open streams, and the built-in proxies that report. */
  connected(): readonly ProxyStatus[]
  /** The service for which a proxy with this ID is registered with the agent. */
  serviceOf(proxyId: string): string | undefined
  hasNativeInstance(service: string): boolean
  wallNowMs(): number
}

export interface Ending {
  /** `closed`: by the proxy or the network. `failed`: by the agent for another reason, so the proxy will return. */
  readonly cause: 'refused' | 'deregistered' | 'failed' | 'closed'
  readonly reason: string
}

interface Lost extends ProxyProblem {
  readonly status: ProxyStatus
  readonly cause: Ending['cause']
  /** When the proxy last tried to connect. */
  seenMs: number
}

/** A deployment stops and deregisters a proxy, in either order, within this time. */
export const graceMs = 60_000
/** How long a proxy may wait for its first configuration, or be refused it. */
export const waitingMsMax = 30_000
/** A running proxy retries within this time: Envoy backs off for at most 30 s, and gRPC for about two minutes. */
export const silenceMsMax = { envoy: 60_000, grpc: 180_000 } as const
export const lostMax = 4_096
const defaultValidMs = 72 * 3_600_000

export class Roster {
  readonly #parts: RosterParts
  /** Oldest first. */
  readonly #lost = new Map<string, Lost>()

  constructor(parts: RosterParts) {
    this.#parts = parts
  }

  /** A token was rejected before its stream identified itself. Lost proxies with this token are the likely senders. */
  noteAttempt(tokenHash: string): void {
    const nowMs = this.#parts.wallNowMs()
    for (const lost of this.#lost.values()) if (lost.status.tokenHash === tokenHash) lost.seenMs = nowMs
  }

  noteEnd(status: ProxyStatus, { cause, reason }: Ending): void {
    const [key, nowMs] = [keyOf(status), this.#parts.wallNowMs()]
    const known = this.#lost.get(key)
    if (status.isAuthorized) {
      // gRPC clients come and go, so they are not tracked.
      if (isGrpc(status) && cause !== 'refused' && !status.isServer) return
      // Another proxy with this ID ran at the same time and lost its token, which is more important to report.
      const isBeside = known && mayOutlive(known, status) && known.seenMs > status.startMs
      if (isBeside && (cause === 'closed' || cause === 'failed')) return
      return this.#add(key, { status: remembered(status), cause, reason, sinceMs: nowMs, seenMs: nowMs })
    }
    if (known?.status.tokenHash === status.tokenHash) {
      if (cause === 'closed' && known.cause === 'deregistered') this.#lost.delete(key)
      known.seenMs = nowMs
    }
    // An unauthenticated client gets a row only in place of a registered proxy about which nothing is known.
    if (known || cause !== 'refused' || !this.#isRegistered(status) || this.#lost.size >= lostMax) return
    const service = isGrpc(status) ? status.service : (this.#parts.serviceOf(status.node.id) ?? '')
    const unregistered = remembered({ ...status, service })
    this.#add(key, { status: unregistered, cause, reason, sinceMs: nowMs, seenMs: nowMs })
  }

  /** Also evicts rows that have expired. */
  rows(): ProxyRow[] {
    const nowMs = this.#parts.wallNowMs()
    const connected = this.#parts.connected()
    const byId = Map.groupBy(connected, ({ node }) => node.id)
    const servers = Map.groupBy(
      connected.filter(({ isServer }) => isServer),
      ({ service }) => service,
    )
    const returned = new Map<ProxyStatus, ProxyRow>()
    const absent: ProxyRow[] = []
    for (const [key, lost] of this.#lost) {
      const duplicates = byId.get(lost.status.node.id) ?? []
      const again = duplicates.find((each) => !each.isAuthorized && each.tokenHash === lost.status.tokenHash)
      if (again) lost.seenMs = nowMs
      // An unauthenticated gRPC client chooses its own ID, so any server of the service replaces it.
      const isByService = isGrpc(lost.status) && !lost.status.isAuthorized
      const row = (isByService ? (servers.get(lost.status.service) ?? []) : duplicates)
        .filter((each) => replaces(each, lost))
        .reduce((last, each) => last && besideSuccessor(last, lost, each), this.#lostRow(lost, nowMs))
      if (!row) this.#lost.delete(key)
      else if (!again) absent.push(row)
      else if (row.state !== 'disconnected')
        returned.set(again, { ...row, status: { ...again, service: row.status.service }, isConnected: true })
    }
    return [...absent, ...connected.map((each) => returned.get(each) ?? this.#connectedRow(each, nowMs))]
  }

  #add(key: string, lost: Lost): void {
    this.#lost.delete(key)
    if (!this.#lostRow(lost, lost.seenMs)) return
    this.#lost.set(ownText(key), { ...lost, reason: ownText(lost.reason.slice(0, 1_024)) })
    if (this.#lost.size <= lostMax) return
    const all = [...this.#lost]
    const [oldest] =
      all.find(([, { status }]) => !status.isAuthorized || !this.#isRegistered(status)) ?? all[0] ?? []
    this.#lost.delete(oldest ?? key)
  }

  #isRegistered(status: ProxyStatus): boolean {
    if (isGrpc(status)) return status.isServer && this.#parts.hasNativeInstance(status.service)
    return this.#parts.serviceOf(status.node.id) !== undefined
  }

  /** Returns undefined if there is nothing left to report. */
  #lostRow(lost: Lost, nowMs: number): ProxyRow | undefined {
    const { status, cause, reason, sinceMs, seenMs } = lost
    const base = { status, isConnected: false }
    const isRegistered = this.#isRegistered(status)
    const isRunning = nowMs - seenMs < silenceMsMax[isGrpc(status) ? 'grpc' : 'envoy']
    // Whoever the unauthenticated client is, the registered proxy whose ID it keeps trying is out of sync.
    const raisesCondition = status.isAuthorized || seenMs - sinceMs >= waitingMsMax
    if (isRunning && cause === 'refused' && (isRegistered || (isGrpc(status) && status.isAuthorized)))
      return { ...base, state: 'refused', problem: { reason, sinceMs }, raisesCondition }
    if (!status.isAuthorized) return undefined
    if (isRunning && !isRegistered && (cause === 'refused' || cause === 'deregistered')) {
      const problem = { reason: notRegistered, sinceMs }
      return { ...base, state: 'deregistered', problem, raisesCondition: seenMs - sinceMs >= graceMs }
    }
    const hasExpired = nowMs >= (status.validUntilMs ?? sinceMs + defaultValidMs)
    if (!isRegistered || cause === 'deregistered' || hasExpired) return undefined
    const problem = { reason, sinceMs }
    return { ...base, state: 'disconnected', problem, raisesCondition: nowMs - sinceMs >= graceMs }
  }

  #connectedRow(status: ProxyStatus, nowMs: number): ProxyRow {
    const { refused, outdated, startMs, isIdentified } = status
    const base = { status, isConnected: true, raisesCondition: status.isAuthorized }
    if (refused) return { ...base, state: 'refused', problem: refused }
    if (status.isConfigured && !outdated)
      return { ...base, state: 'following', problem: undefined, raisesCondition: false }
    if (status.isConfigured) return { ...base, state: 'outdated', problem: outdated }
    const waiting: ProxyRow = { ...base, state: 'waiting', problem: undefined, raisesCondition: false }
    if (!isIdentified) return waiting
    const waitedMs = nowMs - startMs
    if (this.#isRegistered(status)) {
      const reason =
        status.problem ?? "it has not received a configuration; the agent's log shows what cannot be read"
      return waitedMs < waitingMsMax
        ? waiting
        : { ...waiting, problem: { reason, sinceMs: startMs }, raisesCondition: true }
    }
    // After an agent restart, only the resources that the proxy holds show that it was once registered.
    if (isGrpc(status) || !status.isResumed) return waiting
    const problem = { reason: notRegistered, sinceMs: startMs }
    // Envoy's bootstrap uses the service name as the node's cluster.
    const named = { ...status, service: status.service || (status.node.cluster ?? '').slice(0, 1_024) }
    return { ...base, status: named, state: 'deregistered', problem, raisesCondition: waitedMs >= graceMs }
  }
}

const notRegistered = 'it is no longer registered, and keeps its last configuration'

/** gRPC applications share their node ID, so only the token distinguishes them. */
const keyOf = (status: ProxyStatus): string =>
  isGrpc(status)
    ? `grpc ${status.tokenHash} ${status.node.id.slice(0, 256)}`
    : `proxy ${status.node.id.slice(0, 1_024)}`

function replaces(successor: ProxyStatus, { status, cause }: Lost): boolean {
  if (!successor.isAuthorized || isGrpc(successor) !== isGrpc(status)) return false
  if (!isGrpc(status) || !status.isAuthorized) return true
  return cause === 'refused' ? successor.tokenHash === status.tokenHash : successor.isServer
}

const mayOutlive = ({ status, cause }: Lost, successor: ProxyStatus): boolean =>
  cause === 'refused' && status.isAuthorized && status.tokenHash !== successor.tokenHash

/** Envoys share ports, so a refused Envoy that was not stopped still gets some calls. Its next attempt proves that it is running. */
function besideSuccessor(row: ProxyRow, lost: Lost, successor: ProxyStatus): ProxyRow | undefined {
  if (row.state !== 'refused' || !mayOutlive(lost, successor)) return undefined
  const raisesCondition = row.raisesCondition && lost.seenMs > successor.startMs
  const advice = raisesCondition
    ? 'it shares its ports with a newer proxy, so stop it'
    : 'a newer proxy has its ID, and if this one was stopped, it is forgotten within a minute'
  return { ...row, raisesCondition, problem: { reason: `${lost.reason}; ${advice}`, sinceMs: lost.sinceMs } }
}

/** Drops or truncates the lists and strings whose size the client or its configuration controls. */
function remembered(status: ProxyStatus): ProxyStatus {
  const short = (text: string, length = 256): string => ownText(text.slice(0, length))
  const { id, userAgent, version } = status.node
  return {
    ...status,
    node: { id: short(id, 1_024), userAgent: short(userAgent), version: short(version) },
    service: short(status.service, 1_024),
    files: [],
    problem: undefined,
    missing: [],
    heldBack: [],
    closed: [],
    rejection: undefined,
    outdated: undefined,
    refused: undefined,
  }
}
