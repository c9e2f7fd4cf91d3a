/** Gossip only shows that an agent is back. Its instances stay failed until it has confirmed them, one by one. */
import {
  confirmationQuery,
  decodeConfirmation,
  type Confirmation,
} from '../../agent/membership/confirmation.ts'
import { AgentQueries, type QueryParts } from '../../agent/membership/sync-requests.ts'
import { releaseTag } from '../../agent/membership/tags.ts'
import { invariant } from '../../base/invariant.ts'
import { unconfirmedCheckId, unconfirmedPrefix } from '../../base/rules/check-ids.ts'
import type { Stop } from '../../base/stop.ts'
import type { PoolMember } from '../../gossip/index.ts'
import { healthCheck, serfHealth } from '../../state/catalog/serf-health.ts'
import type { CheckData, Command, ServiceRecord, StateReader } from '../../state/index.ts'

interface Parts extends QueryParts {
  readonly state: () => StateReader
  /** Requests another call of `review` for this member. */
  readonly onDue: (name: string) => void
}

interface Inquiry {
  /** The index of the node's services when the agent was queried. The agent may not have known later ones. */
  readonly index: number
  readonly round: number
  /** `silence`: every attempt was lost, or the time is up. */
  answer?: Confirmation | 'silence'
  readonly isPaused: boolean
  /** Cancels the timeout or the pause. */
  readonly cancel: Stop
}

/** Gossip carries a few dozen names a second, so thousands of nodes that return together would wait for minutes. */
const timeoutMs = 15_000
/** The maximum backoff between queries about unconfirmed instances. */
const pauseMsMax = 8_000
const pauseMsMin = 1_000

const all = { has: (): boolean => true }
/** The confirmation assumed for Consul agents, which cannot be queried. */
const everything: Confirmation = { isNew: false, registered: all, healthy: all }
const canConfirm = ({ tags }: PoolMember): boolean => releaseTag in tags

export class ReturningNodes {
  readonly #parts: Parts
  readonly #queries: AgentQueries
  /** By name. These three have at most one entry for each member. */
  readonly #inquiries = new Map<string, Inquiry>()
  readonly #replaced = new Set<string>()
  readonly #reviewedAtMs = new Map<string, number>()

  constructor(parts: Parts) {
    this.#parts = parts
    this.#queries = new AgentQueries(parts, confirmationQuery, (name, payload) => this.#settle(name, payload))
  }

  stop(): void {
    this.#queries.stop()
    for (const name of this.#inquiries.keys()) this.#close(name)
  }

  /** The catalog has this name with another node ID, so its entries are those of an earlier process. */
  noteReplaced(name: string): void {
    this.#replaced.add(name)
  }

  /** Call when a member is no longer alive. Returns how long ago its agent last confirmed instances. */
  forget(name: string): number {
    const agoMs = this.#parts.clock.nowMs() - (this.#reviewedAtMs.get(name) ?? -Infinity)
    this.#reviewedAtMs.delete(name)
    this.#close(name)
    return agoMs
  }

  /** The writes that must precede a passing `serfHealth` of a live member. Undefined while that must wait for its agent. */
  review(member: PoolMember): readonly Command[] | undefined {
    const { name } = member
    const state = this.#parts.state()
    const { value: checks } = state.registeredChecks(name).run()
    const isReturning = state.catalog.check(name, serfHealth)?.status === 'critical'
    const isOpen = isReturning ? instancesOn(state, name).length > 0 : checks.some(isMark)
    if (!isOpen || !canConfirm(member)) {
      this.#close(name)
      return isOpen ? commandsFor(state, name, everything, 0) : []
    }
    const inquiry = this.#inquiries.get(name)
    if (!inquiry) this.#ask(name, 0)
    if (!inquiry?.answer) return isReturning ? undefined : []
    const { answer, index, round } = inquiry
    const isNew = this.#replaced.delete(name)
    this.#pause(name, round)
    // An agent that gossip sees, but that never answers, must not lose its traffic.
    if (answer === 'silence') return []
    this.#reviewedAtMs.set(name, this.#parts.clock.nowMs())
    return commandsFor(state, name, { ...answer, isNew: isNew || answer.isNew }, index)
  }

  #ask(name: string, round: number): void {
    const { index } = this.#parts.state().registeredNode(name).run()
    const cancel = this.#parts.clock.after(timeoutMs, () => this.#settle(name, undefined))
    this.#inquiries.set(name, { index, round, isPaused: false, cancel })
    this.#queries.add(name)
  }

  #settle(name: string, payload: Buffer | undefined): void {
    const inquiry = this.#inquiries.get(name)
    if (!inquiry || inquiry.isPaused) return
    inquiry.cancel()
    this.#queries.delete(name)
    inquiry.answer = (payload && decodeConfirmation(payload)) ?? inquiry.answer ?? 'silence'
    this.#parts.onDue(name)
  }

  #pause(name: string, round: number): void {
    const cancel = this.#parts.clock.after(Math.min(pauseMsMax, pauseMsMin * 1.2 ** round), () => {
      invariant(this.#inquiries.get(name)?.isPaused, 'a returning node has one inquiry at a time')
      const state = this.#parts.state()
      const isOpen = state.catalog.check(name, serfHealth)?.status === 'critical'
      if (isOpen || state.registeredChecks(name).run().value.some(isMark)) this.#ask(name, round + 1)
      else this.#close(name)
    })
    this.#inquiries.set(name, { index: 0, round, isPaused: true, cancel })
  }

  #close(name: string): void {
    this.#inquiries.get(name)?.cancel()
    this.#inquiries.delete(name)
    this.#replaced.delete(name)
  }
}

const isMark = ({ id, serviceId }: CheckData): boolean =>
  id.startsWith(unconfirmedPrefix) && id === unconfirmedCheckId(serviceId)

function instancesOn(state: StateReader, node: string): readonly ServiceRecord[] {
  const { services = [] } = state.registeredNode(node).run().value ?? {}
  return services.filter(({ id }) => id !== 'consul')
}

/** Removes what only an earlier process had, and marks what would count as healthy without a confirmation. */
function commandsFor(state: StateReader, name: string, answer: Confirmation, askedIndex: number): Command[] {
  const node = state.catalog.nodeRecord(name)
  if (!node) return []
  const isReturning = state.catalog.check(name, serfHealth)?.status === 'critical'
  const checks = state.registeredChecks(name).run().value
  const critical = checks.filter(
    (each) => each.status === 'critical' && each.id !== serfHealth && !isMark(each),
  )
  const failing = new Set(critical.map(({ serviceId }) => serviceId))
  return instancesOn(state, name).flatMap(({ id, createIndex }): Command | [] => {
    const checkId = unconfirmedCheckId(id)
    const isMarked = state.catalog.check(name, checkId) !== undefined
    const isHeld = answer.registered.has(id)
    if (!isHeld && (isMarked || (isReturning && answer.isNew && createIndex <= askedIndex)))
      return { type: 'deregister', node: name, serviceId: id, checkId: '' }
    const needsMark = isHeld && !answer.healthy.has(id) && !failing.has(id) && !failing.has('')
    if (isMarked) return needsMark ? [] : { type: 'deregister', node: name, serviceId: '', checkId }
    if (!needsMark || !isReturning) return []
    return { type: 'register', node, skipNodeUpdate: true, service: undefined, checks: [markOf(id)] }
  })
}

function markOf(serviceId: string): CheckData {
  return {
    ...healthCheck(false),
    id: unconfirmedCheckId(serviceId),
    name: 'Confirmation after a node failure',
    output: 'The node had failed, and its agent has no healthy result for this instance yet',
    serviceId,
  }
}
