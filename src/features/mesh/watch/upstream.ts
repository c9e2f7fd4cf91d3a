/** Joins a chain with the endpoints of its targets, so that no change leaves a proxy without endpoints. */
import type { Chain } from '../chain/chain.ts'
import { closure } from '../entries/unapplied.ts'
import { lossProblem } from './datacenter-loss.ts'
import { isReallyHealthy } from './endpoints.ts'
import type { Read } from './derive.ts'
import type { Answer, Query } from './answers.ts'
import type { Endpoint, HeldBack, TargetState, UpstreamState } from './proxy-state.ts'
import { targetState, type DiscoveryContext } from './queries.ts'
import { readChainInEffect, readTarget } from './through-gateways.ts'
import { keepIfSame } from './unchanged.ts'

/** Outlives a watch: the chain that stays in effect while `wanted` is held back. */
export interface KeptChains {
  get(wanted: Chain): Chain | undefined
  set(wanted: Chain, kept: Chain): void
  delete(wanted: Chain): void
}

/** One computation of a proxy state. It collects the problems reported by the parts that a proxy can do without. */
export class Reading {
  readonly read: Read
  readonly keptChains: KeptChains | undefined
  readonly problems = new Set<string>()
  readonly heldBack: HeldBack[] = []
  /** A response is missing but may still arrive in time. */
  isPending = false
  /** A response did not arrive in time. */
  isLate = false
  /** Something other than a target's endpoints is pending or late. */
  lacksServices = false

  constructor(read: Read, keptChains: KeptChains | undefined) {
    this.read = read
    this.keptChains = keptChains
  }

  /** Whether there is a guard that the proxy cannot apply to these calls. It must then refuse them. */
  closes(calls: string, guard: string | undefined): boolean {
    if (guard !== undefined) this.problems.add(closure(calls, guard))
    return guard !== undefined
  }

  holdBack(service: string, reason: string): void {
    if (!this.heldBack.some((each) => each.service === service)) this.heldBack.push({ service, reason })
  }

  noteHidden(service: string): void {
    const needs = 'it needs service:read on that service and its proxies, and node:read'
    this.problems.add(`the token may not read the instances of ${JSON.stringify(service)}; ${needs}`)
  }

  /** Reads the instances that a gateway forwards to, and reports if the token may read none of them. */
  instances(service: string, query: Query<readonly Endpoint[]>): Answer<readonly Endpoint[]> {
    const answer = this.read(query)
    if (answer.is === 'known' && answer.isPartial && answer.value.length === 0) this.noteHidden(service)
    return answer
  }

  optional<T>(answer: Answer<T>): { readonly value: T } | undefined {
    if (answer.is === 'late') this.lacksServices = true
    return this.endpoints(answer)
  }

  /** If the endpoints are late, their upstream continues without them. */
  endpoints<T>(answer: Answer<T>): { readonly value: T } | undefined {
    if (answer.is === 'known') return answer
    if (answer.is === 'pending') this.lacksServices = true
    if (answer.is === 'late') this.isLate = true
    if (answer.is === 'pending') this.isPending = true
    else this.problems.add(answer.problem)
    return undefined
  }
}

interface UpstreamContext {
  readonly name: string
  readonly chain: Answer<Chain>
  readonly discovery: DiscoveryContext
  readonly previous: UpstreamState | undefined
}

/** Until a new chain is usable, the previous one stays, and its endpoints are still followed. */
export function readUpstream(reading: Reading, context: UpstreamContext): UpstreamState | undefined {
  const chain = reading.optional(readChainInEffect(reading, context.chain, context.discovery))?.value
  if (context.chain.is === 'denied') return undefined
  const previous = context.previous ?? (chain && restored(reading, chain, context))
  const wanted = { ...context, previous }
  const state = chain && withTargets(reading, chain, wanted)
  if (state) reading.keptChains?.delete(chain)
  return state ?? (previous?.chain && withTargets(reading, previous.chain, wanted)) ?? context.previous
}

/** What an earlier watch kept in place of `chain`. It is not used while `chain` is pending, or if only `chain` has healthy instances. */
function restored(
  reading: Reading,
  chain: Chain,
  { name, discovery }: UpstreamContext,
): UpstreamState | undefined {
  const kept = reading.keptChains?.get(chain)
  if (!kept) return undefined
  const answersOf = ({ targets }: Chain): Answer<TargetState>[] =>
    Object.values(targets).map((target) => readTarget(reading, target, discovery))
  const [old, next] = [answersOf(kept), answersOf(chain)]
  const isUseless = serves(next) && !serves(old) && !isWaiting(old)
  return isWaiting(next) || isUseless ? undefined : { name, chain: kept, targets: new Map() }
}

const isWaiting = (answers: readonly Answer<TargetState>[]): boolean =>
  answers.some(({ is }) => is === 'pending')

const serves = (answers: readonly Answer<TargetState>[]): boolean =>
  answers.some((answer) => answer.is === 'known' && answer.value.endpoints.some(({ isHealthy }) => isHealthy))

/** The newest state of each chain, which all proxies with that chain share. */
const newest = new WeakMap<Chain, UpstreamState>()

function withTargets(reading: Reading, chain: Chain, wanted: UpstreamContext): UpstreamState | undefined {
  const { name, discovery, previous } = wanted
  const targets = new Map<string, TargetState>()
  const unreachable = new Set<string>()
  const denied = new Set<string>()
  let problem = ''
  let isPending = false
  for (const [id, target] of Object.entries(chain.targets)) {
    const answer = readTarget(reading, target, discovery)
    const known = reading.endpoints(answer)?.value
    if (known?.isHidden) reading.noteHidden(target.service)
    const before = previous?.targets.get(id)
    if (answer.is === 'pending') isPending = true
    if (answer.is === 'denied') denied.add(id)
    if (!known && (!before || before.endpoints.length > 0)) unreachable.add(id)
    if (unreachable.has(id) && 'problem' in answer) problem ||= answer.problem
    const empty = (): TargetState => ({ ...targetState(target, []), isUnknown: answer.is === 'late' })
    targets.set(id, known ?? (before?.endpoints.length === 0 ? before : empty()))
  }
  if (isPending) return undefined
  const contested = contestedTargets(chain, targets, discovery)
  for (const [id, state] of targets) {
    const { datacenter = '' } = chain.targets[id] ?? {}
    const isLost = contested.has(id) && reading.read.isLost(datacenter)
    if (isLost) reading.problems.add(lossProblem(datacenter))
    targets.set(id, withLoss(state, isLost))
  }
  // Waiting does not cure a denial, so such a route fails alone, unless the chain has no other.
  const awaited = unreachable.size === targets.size ? unreachable : unreachable.difference(denied)
  if (previous && previous.chain !== chain && leadsNowhere(chain, awaited)) {
    reading.holdBack(name, `its new route cannot be followed: ${problem}`)
    if (previous.chain) reading.keptChains?.set(chain, previous.chain)
    return undefined
  }
  const isCurrent = (known: UpstreamState | undefined): boolean =>
    known !== undefined && known.chain === chain && keepIfSame(known.targets, targets) === known.targets
  const state = [previous, newest.get(chain)].find(isCurrent) ?? { name, chain, targets }
  newest.set(chain, state)
  return state
}

/** The IDs of the remote targets whose loss would change the failover order. Only these are probed. */
function contestedTargets(
  chain: Chain,
  targets: UpstreamState['targets'],
  discovery: DiscoveryContext,
): ReadonlySet<string> {
  const isRemote = (id: string): boolean => chain.targets[id]?.datacenter !== discovery.datacenter
  const servesHere = (id: string): boolean =>
    !isRemote(id) && !!targets.get(id)?.endpoints.some(isReallyHealthy)
  const ids = Object.values(chain.nodes).flatMap(({ resolver }) => {
    if (!resolver?.failover?.targets.length) return []
    const all = [resolver.target, ...resolver.failover.targets]
    // The last target comes after a healthy local target anyway.
    return all.some(servesHere) ? all.slice(0, -1) : all
  })
  return new Set(ids.filter(isRemote))
}

/** Maps each target state to its lost form and back, so that both keep their identity. */
const counterparts = new WeakMap<TargetState, TargetState>()

function withLoss(state: TargetState, isLost: boolean): TargetState {
  if ((state.isLost ?? false) === isLost) return state
  const other = counterparts.get(state) ?? { ...state, isLost }
  counterparts.set(state, other).set(other, state)
  return other
}

/** Whether a resolver has only targets that cannot be read. */
function leadsNowhere({ nodes }: Chain, unreachable: ReadonlySet<string>): boolean {
  return Object.values(nodes).some(
    ({ resolver }) =>
      resolver && [resolver.target, ...(resolver.failover?.targets ?? [])].every((id) => unreachable.has(id)),
  )
}
