/** Turns a packet into a reply. This is nearly always possible immediately. */
import type { Clock } from '../base/clock.ts'
import { RegistryError } from '../base/failure.ts'
import { InvariantViolation } from '../base/invariant.ts'
import type { Logger } from '../base/logger.ts'
import type { Meter, Metrics } from '../domain/metrics.ts'
import type { Random } from '../base/random.ts'
import type { PortRule } from '../domain/namespace.ts'
import { withTimeout } from '../base/timeout.ts'
import { resolveExternalNames } from './answer/external-names.ts'
import { chooseOne, type Answer, type QueriedName } from './answer/answer.ts'
import { AnswerCache } from './answer-cache.ts'
import { callerOf } from './caller.ts'
import { Composer } from './answer/composer.ts'
import type { DeclaredName } from './declared-name.ts'
import type { Directory } from './directory/directory.ts'
import type { Freshness } from './directory/freshness.ts'
import { foreignAnswer, Lookup, type Found } from './answer/lookup.ts'
import { LookupPace } from './lookup-pace.ts'
import { noReply, Question, rcode, recordType } from './answer/message.ts'
import type { NameRights } from './name-rights.ts'
import { Recursor } from './sockets/recursor.ts'
import type { DnsConfig } from '../config/dns.ts'

/** Observes which client queried which name. It runs for every such query, so it must be fast. */
export type DnsObserver = (sought: QueriedName, sender: string, nowMs: number) => void

export interface ResponderParts {
  readonly observer?: DnsObserver | undefined
  readonly onRefusal?: ((name: string, sender: string, rule: PortRule) => void) | undefined
  /** Runs for each query whose name was not found, perhaps because the token may not read it. */
  readonly onMissing?: ((sought: QueriedName) => void) | undefined
  readonly directory: Directory
  readonly declaredNames?: readonly DeclaredName[] | undefined
  readonly freshnessOf: (settings: DnsConfig) => Freshness
  readonly clock: Clock
  readonly wallNowMs: () => number
  readonly random: Random
  readonly metrics: Metrics
  readonly log: Logger
  /** Undefined while ACLs are disabled. */
  readonly rights?: Pick<NameRights, 'refresh' | 'pending'> | undefined
}

/** Limit for queries that wait for a server or a recursor. */
const waitingMax = 4_096
/** Most clients give up after 5 s. */
const answerMsMax = 4_500
/** The part of this time that servers may take if recursors are queried afterwards. */
const serversMs = 1_000
/** The part of this time that recursors may take for optional addresses. */
const besideMs = 500

export class Responder {
  readonly #parts: ResponderParts
  readonly #datacenter: string
  #current: Pipeline
  readonly #question = new Question()
  readonly #times: Meter
  /** The same durations by type of query. */
  readonly #nameTimes: Meter
  readonly #addressTimes: Meter
  readonly #failures: Meter
  readonly #pace: LookupPace
  #waiting = 0

  constructor(parts: ResponderParts, settings: DnsConfig, datacenter: string) {
    const { metrics } = parts
    this.#parts = parts
    this.#datacenter = datacenter
    this.#pace = new LookupPace(parts.clock)
    this.#current = pipelineOf(parts, settings, datacenter)
    this.#times = metrics.meter('dns.query')
    this.#nameTimes = metrics.meter('dns.domain_query')
    this.#addressTimes = metrics.meter('dns.ptr_query')
    this.#failures = metrics.meter('dns.failed')
  }

  get cachedAnswers(): number {
    return this.#current.answers.size
  }

  /** Applies new settings. */
  reconfigure(settings: DnsConfig): void {
    this.#current.answers.clear()
    this.#current = pipelineOf(this.#parts, settings, this.#datacenter)
  }

  /** Discards all cached answers. */
  forget(): void {
    this.#current.answers.clear()
  }

  /** Returns the reply, undefined if there must be none, or `later` if the caller must use `answerLater`. */
  answer(packet: Buffer, isTcp: boolean, sender = ''): Buffer | 'later' | undefined {
    try {
      return this.#answerNow(packet, isTcp, sender)
    } catch (error) {
      this.#logError(error)
      return this.#current.composer.refuse(packet, rcode.serverFailure, this.#question)
    }
  }

  #answerNow(packet: Buffer, isTcp: boolean, sender: string): Buffer | 'later' | undefined {
    const { composer, answers, recursor, freshness } = this.#current
    const beganMs = this.#parts.clock.nowMs()
    this.#parts.rights?.refresh(beganMs)
    const question = this.#question
    const code = question.read(packet)
    if (code === noReply) return undefined
    if (code !== rcode.none) return composer.refuse(packet, code, question)
    const { name, type } = question
    const answer = answers.get(name, type) ?? (this.#pace.isBusy ? undefined : this.#lookUp(question).answer)
    const isSure = freshness.isFresh() && !this.#parts.rights?.pending
    if (!isSure && !this.#needsNoState(answer)) return 'later'
    if (!answer || answer.isForCaller || (recursor && isUnfinished(answer))) return 'later'
    const reply = this.#compose(packet, question, answer, isTcp)
    this.#observe(answer, sender, beganMs)
    this.#measure(type, beganMs)
    return reply
  }

  /** `sender` is the IP address of the client. */
  async answerLater(packet: Buffer, isTcp: boolean, sender = ''): Promise<Buffer> {
    const question = new Question()
    question.read(packet)
    const beganMs = this.#parts.clock.nowMs()
    const reply =
      this.#waiting < waitingMax ? await this.#wait(packet, question, { isTcp, sender }) : undefined
    this.#measure(question.type, beganMs)
    if (reply) return reply
    this.#failures.add(1)
    return this.#current.composer.refuse(packet, rcode.serverFailure, question)
  }

  /** For external and refused names, the age of our state does not matter. */
  #needsNoState(answer: Answer | undefined): boolean {
    return answer === foreignAnswer || (answer?.refused !== undefined && !this.#parts.directory.rule?.isTrial)
  }

  #observe({ sought, refused }: Answer, sender: string, nowMs: number): void {
    const { observer, onRefusal, directory } = this.#parts
    if (sought) observer?.(sought, sender, nowMs)
    if (sought?.isFound === false) this.#parts.onMissing?.(sought)
    if (refused !== undefined && directory.rule) onRefusal?.(refused, sender, directory.rule)
  }

  #measure(type: number, beganMs: number): void {
    const tookMs = this.#parts.clock.nowMs() - beganMs
    this.#times.add(tookMs)
    const ofKind = type === recordType.ptr ? this.#addressTimes : this.#nameTimes
    ofKind.add(tookMs)
  }

  #compose(packet: Buffer, question: Question, answer: Answer, isTcp: boolean): Buffer {
    const nowS = Math.floor(this.#parts.wallNowMs() / 1_000)
    return this.#current.composer.compose(packet, question, answer, { isTcp, nowS })
  }

  async #wait(
    packet: Buffer,
    question: Question,
    { isTcp, sender }: { isTcp: boolean; sender: string },
  ): Promise<Buffer | undefined> {
    const { recursor } = this.#current
    this.#waiting++
    try {
      const known = this.#findFresh(packet, question, sender)
      const answer = await (recursor && isReverse(question.name) ? this.#findInTime(known) : known)
      if (!answer) return undefined
      this.#observe(answer, sender, this.#parts.clock.nowMs())
      if (!recursor || !isUnfinished(answer)) return this.#compose(packet, question, answer, isTcp)
      if (answer.isForRecursors) return await recursor.ask(packet, isTcp)
      const chosen = chooseOne(answer, this.#parts.random)
      const following = resolveExternalNames(chosen, recursor, question.type)
      const whole = await this.#inTime(following, chosen.alias === undefined ? besideMs : answerMsMax)
      return this.#compose(packet, question, whole ?? chosen, isTcp)
    } catch (error) {
      this.#logError(error)
      return undefined
    } finally {
      this.#waiting--
    }
  }

  async #findFresh(packet: Buffer, question: Question, sender: string): Promise<Answer | undefined> {
    const { freshness } = this.#current
    if (this.#mustWait(question)) {
      const deadlineMs = this.#parts.clock.nowMs() + answerMsMax
      await this.#pace.wait()
      if (this.#parts.clock.nowMs() > deadlineMs) return undefined
    }
    const { answer } = this.#lookUp(question)
    if (this.#needsNoState(answer)) return answer
    const pending = this.#parts.rights?.pending
    if (pending && !(await this.#inTime(pending.then(() => true)))) return undefined
    if (!freshness.isFresh() && !(await this.#inTime(freshness.refresh().then(() => true)))) return undefined
    const shared = await this.#find(question)
    return shared?.isForCaller ? this.#find(question, callerOf(packet, question, sender)) : shared
  }

  /** Most addresses in reverse lookups are not ours, so recursors are queried even if no server responds in time. */
  async #findInTime(known: Promise<Answer | undefined>): Promise<Answer> {
    try {
      return (await this.#inTime(known, serversMs)) ?? foreignAnswer
    } catch (error) {
      this.#logError(error)
      return foreignAnswer
    }
  }

  /** A query must never crash the agent, or any client could do that. Only violated invariants of our data are passed on. */
  #logError(error: unknown): void {
    const { log } = this.#parts
    if (error instanceof InvariantViolation) throw error
    if (error instanceof RegistryError) log.debug('could not answer a DNS query', { error })
    else log.error('internal error while answering a DNS query', { error })
  }

  /** Resolves with undefined if the work takes longer than clients wait. */
  #inTime<T>(work: Promise<T>, ms = answerMsMax): Promise<T | undefined> {
    return withTimeout(this.#parts.clock, ms, work)
  }

  #lookUp({ name, type }: Question, caller?: string): Found {
    return this.#pace.run(() => this.#current.answers.find(name, type, caller))
  }

  #mustWait({ name, type }: Question, caller?: string): boolean {
    return this.#pace.isBusy && (caller !== undefined || !this.#current.answers.get(name, type))
  }

  /** Waits for missing data. Resolves with undefined if it does not arrive in time. */
  async #find(question: Question, caller?: string): Promise<Answer | undefined> {
    const { clock, directory } = this.#parts
    const deadlineMs = clock.nowMs() + answerMsMax
    for (;;) {
      if (this.#mustWait(question, caller)) {
        await this.#pace.wait()
        if (clock.nowMs() > deadlineMs) return undefined
      }
      const { answer, topics } = this.#lookUp(question, caller)
      const leftMs = deadlineMs - clock.nowMs()
      if (answer || leftMs <= 0) return answer
      await new Promise<void>((resolve) => {
        const cancelTimer = clock.after(leftMs, () => {
          unwatch()
          resolve()
        })
        const unwatch = directory.watch(topics, () => {
          cancelTimer()
          resolve()
        })
      })
    }
  }
}

/** Everything that depends on the settings. */
interface Pipeline {
  readonly composer: Composer
  readonly answers: AnswerCache
  readonly recursor: Recursor | undefined
  readonly freshness: Freshness
}

function pipelineOf(parts: ResponderParts, settings: DnsConfig, datacenter: string): Pipeline {
  const { directory, random, freshnessOf, declaredNames = [] } = parts
  return {
    composer: new Composer(settings, random),
    answers: new AnswerCache(new Lookup(directory, settings, datacenter, declaredNames), directory),
    recursor: settings.recursors.length > 0 ? new Recursor(parts, settings) : undefined,
    freshness: freshnessOf(settings),
  }
}

/** Whether the name belongs to a reverse zone. */
function isReverse(name: string): boolean {
  return name.endsWith('\x04arpa')
}

/** Whether recursors could complete the answer. */
function isUnfinished(answer: Answer): boolean {
  return answer.isForRecursors || hasExternalNames(answer) || answer.oneOf.some(hasExternalNames)
}

function hasExternalNames({ alias, externalTargets }: Answer): boolean {
  return alias !== undefined || externalTargets.length > 0
}
