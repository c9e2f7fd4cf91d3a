/** The programs on a host that read over HTTP and DNS. Each answer is judged when it arrives, and a blocking query also while it waits. */
import { Dice } from '../../model/run/dice.ts'
import { hasTightLimit, modes, type Mode } from '../../model/spec/answers.ts'
import { lookUp } from '../cluster/dns.ts'
import type { Host } from '../cluster/host.ts'
import { describeReply, jsonOf, type Reply } from '../cluster/http.ts'
import { secrets } from '../cluster/tokens.ts'
import type { Run } from '../run.ts'
import { propagationMs, quietPropagationMs, stallMs } from '../truth/disruptions.ts'
import { verdictOn, type Answer } from '../truth/verdict.ts'
import { Availability } from './availability.ts'
import { dnsQuestions, httpQuestions, type Question } from './questions.ts'

/** Ages are whole seconds, and a follower applies an entry a little after it hears of it. */
const slackMs = 2_500
/** `rpc_hold_timeout`, and the longest election timeout for each unit of `raft_multiplier`. */
const [holdMs, electionMs] = [7_000, 800]
/** Within this time, a copy notices that its server is disturbed, and has moved to another. */
const failoverMs = 2 * propagationMs

/** A stalled connection or a lost leader is noticed, and a forwarded query has waited once at a server without a leader. */
const moveMs = 40_000

const watchersPerHost = 4

const lenientModes = modes.filter((mode) => !hasTightLimit(mode.query + mode.cacheControl))
const strictFromMs = 90_000

interface CachedAnswer {
  readonly index: number
  readonly atMs: number
}

export function followAnswers(run: Run, host: Host): void {
  new Readers(run, host).start()
}

class Readers {
  readonly #run: Run
  readonly #host: Host
  readonly #dice: Dice
  readonly #availability: Availability
  /** The copies at this agent have had everything up to then. */
  #syncedMs = -Infinity
  /** So have all servers of both datacenters. */
  #allSyncedMs = -Infinity
  /** How old the last answer to each question may be. */
  readonly #lastAnswerMs = new Map<string, number>()
  readonly #lastCached = new Map<Question, CachedAnswer>()
  /** The DNS names that its present process has got from a server, with its present token. */
  readonly #cached = new Set<string>()

  constructor(run: Run, host: Host) {
    this.#run = run
    this.#host = host
    this.#dice = new Dice(run.seed + 100 + run.cluster.everyHost.indexOf(host))
    this.#availability = new Availability(run, host)
  }

  start(): void {
    const [run, host, dice] = [this.#run, this.#host, this.#dice]
    const hasWest = run.settings.hasSecondDatacenter
    const [overHttp, overDns] = [
      httpQuestions(host.datacenter, hasWest),
      dnsQuestions(host.datacenter, hasWest),
    ]
    for (const question of dice.some(
      overHttp.filter(({ canBlock }) => canBlock),
      watchersPerHost,
    ))
      void this.#watch(question, dice.pick(modes.slice(0, 4)))
    run.every(1_000, () => {
      if (run.disruptions.isQuiet(propagationMs)) this.#syncedMs = run.world.nowMs - quietPropagationMs
      else if (run.disruptions.isConnected(host, failoverMs))
        this.#syncedMs = Math.max(this.#syncedMs, run.world.nowMs - failoverMs)
      if (this.#isAllCalm(failoverMs)) this.#allSyncedMs = run.world.nowMs - failoverMs
      if (host.runningSinceMs === Infinity) return
      if (dice.chance(0.5)) void this.#resolve(dice.pick(overDns))
      else void this.#read(dice.pick(overHttp), dice.pick(this.#modes()), '')
    })
  }

  /** One reader with a tight limit keeps its agent from offering a longer interval. So they appear late, and only on `a`. */
  #modes(): readonly Mode[] {
    const { settings, world } = this.#run
    const isStrict = !settings.hasBusyServers || (this.#host.name === 'a' && world.nowMs > strictFromMs)
    return isStrict ? modes : lenientModes
  }

  async #resolve(question: Question): Promise<void> {
    const askedMs = this.#run.world.nowMs
    const { addresses, status } = await lookUp(this.#run.world, this.#host, question.target)
    if (!question.crossesWan) this.#availability.note('DNS', askedMs, addresses ? undefined : status)
    if (!addresses) return
    const label = `DNS for ${question.target} (${status})`
    if (this.#mayBeOwnOnly(question, addresses)) return
    const oldestMs = Math.max(this.#promisedMs(question, askedMs), this.#movedMs(question))
    this.#judge(label, question, addresses, oldestMs, 'stale')
    this.#lastAnswerMs.set(question.target, oldestMs)
  }

  /** Without servers, or until it has left a silent one, an agent answers a name that its cache lacks with its own instances. */
  #mayBeOwnOnly({ target }: Question, addresses: readonly string[]): boolean {
    const host = this.#host
    const entry = `${target} ${host.runningSinceMs} ${host.tokens.dns}`
    const { disruptions, cluster } = this.#run
    const servers = cluster.everyHost.filter(({ isServer }) => isServer)
    if (disruptions.isConnected(host, failoverMs) && !disruptions.hasBegun(servers, failoverMs))
      this.#cached.add(entry)
    const own = this.#run.programs.instances.filter(({ definition }) => definition.host === host)
    const isOwn = (address: string): boolean => own.some(({ definition }) => definition.address === address)
    return !host.isServer && !this.#cached.has(entry) && addresses.length > 0 && addresses.every(isOwn)
  }

  /** Resolves with the reply if it is an answer. */
  async #read(question: Question, mode: Mode, wait: string): Promise<Reply | undefined> {
    const askedMs = this.#run.world.nowMs
    const headers = mode.cacheControl ? { 'cache-control': mode.cacheControl } : {}
    const sending = { token: secrets.programs, headers, ...(wait && { timeoutMs: Infinity }) }
    const cachedBefore = this.#lastCached.get(question)
    const reply = await this.#host.ask(`GET ${question.target}&${mode.query}${wait}`, sending)
    const isAnswer = reply.status === 200 || (reply.status === 404 && question.target.startsWith('/v1/kv/'))
    const label = labelOf(question, mode)
    if (!wait && !question.crossesWan && mode.ageMaxMs === 0)
      this.#availability.note('default reads', askedMs, isAnswer ? undefined : describeReply(reply))
    if ([403, 404].includes(reply.status) && !isAnswer) this.#judgeRefusal(label, question, reply)
    if (!isAnswer) return undefined
    const claimedAgeMs = Math.min(mode.ageMaxMs, Number(reply.headers['x-consul-lastcontact'] ?? Infinity))
    const isDefault = mode.ageMaxMs === 0
    const oldestMs = isDefault
      ? askedMs
      : Math.max(askedMs - claimedAgeMs - slackMs, this.#promisedMs(question, askedMs, mode))
    const age = isDefault ? '' : `, with a claimed age of ${claimedAgeMs} ms,`
    this.#judge(label + age, question, jsonOf(reply), oldestMs, isDefault ? 'default' : 'stale')
    if (mode.query.includes('cached') && !mode.cacheControl) this.#judgeOrder(question, reply, cachedBefore)
    // Other modes may bypass the last answer that the agent keeps.
    if (mode.query.includes('cached') || !this.#lastAnswerMs.has(question.target))
      this.#lastAnswerMs.set(question.target, isDefault ? oldestMs - failoverMs : oldestMs)
    return reply
  }

  /** `before` was answered before this request began. */
  #judgeOrder(question: Question, { headers }: Reply, before: CachedAnswer | undefined): void {
    const [host, { world, backups }] = [this.#host, this.#run]
    if (host.isServer || !question.isFollowed || headers['x-cache'] !== 'HIT') return
    const index = Number(headers['x-consul-index'])
    this.#lastCached.set(question, { index, atMs: world.nowMs })
    if (before && index < before.index && before.atMs > host.startedMs && backups.rewoundMs < 0)
      this.#run.fail(
        'monotonic',
        `at ${host.name}, ${question.target} has the index ${index} after ${before.index}`,
        [host],
      )
  }

  /** A blocking query as the manual describes it. It waits for longer than the run, so a missed change shows. */
  async #watch(question: Question, mode: Mode): Promise<void> {
    const { world } = this.#run
    let waiting: { readonly answer: unknown; readonly sinceMs: number } | undefined
    this.#run.every(2_000, () => {
      if (waiting) this.#judgeWait(question, mode, waiting.answer, waiting.sinceMs)
    })
    for (let index = 0; !this.#host.isRetired;) {
      const reply = await this.#read(question, mode, `&wait=10m&index=${index}`)
      const [answer, next] = [
        reply ? jsonOf(reply) : waiting?.answer,
        Number(reply?.headers['x-consul-index'] ?? index),
      ]
      waiting = undefined
      await world.sleep(reply ? 100 : 2_000)
      index = next < index ? 0 : next
      // After an error it keeps its index and its answer, as real programs do.
      if (index > 0) waiting = { answer, sinceMs: world.nowMs }
    }
    waiting = undefined
  }

  #judgeWait(question: Question, mode: Mode, answer: unknown, sinceMs: number): void {
    const { world, backups } = this.#run
    const waitedMs = world.nowMs - Math.max(sinceMs, this.#host.runningSinceMs, backups.rewoundMs)
    const abandonMs = this.#abandonMs(question)
    if (waitedMs < abandonMs) return
    const oldestMs =
      mode.ageMaxMs === 0
        ? world.nowMs - abandonMs
        : Math.max(this.#promisedMs(question, world.nowMs, mode), this.#movedMs(question))
    this.#judge(`the waiting ${labelOf(question, mode)}`, question, answer, oldestMs, 'waiting')
  }

  /** Within this time, a default blocking query ends. Its server may lose the leader, and each fault may stall a connection. */
  #abandonMs({ crossesWan }: Question): number {
    const { disruptions, settings, cluster, world } = this.#run
    if (disruptions.isQuiet(quietPropagationMs)) return quietPropagationMs
    const lostLeaderMs = holdMs + electionMs * settings.raftMultiplier + 1_000
    const isForwarded = crossesWan || !this.#host.isServer
    // A fault of the agent's own host can stall the connection to the next server too.
    const faults = disruptions.isCalm(this.#host, 0)
      ? disruptions.count(['wan', ...cluster.group], world.nowMs - lostLeaderMs)
      : 2
    return Math.min(holdMs + 2 * stallMs, lostLeaderMs + (isForwarded ? stallMs * faults : 0))
  }

  /** A query that a client agent has forwarded leaves a server that is cut off, so it has had everything up to then. */
  #movedMs({ crossesWan }: Question): number {
    const { disruptions, world } = this.#run
    const moves = !crossesWan && !this.#host.isServer
    return moves && disruptions.isConnected(this.#host, moveMs) ? world.nowMs - moveMs : -Infinity
  }

  /** How old a stale answer may be, whatever it claims. */
  #promisedMs({ isFollowed, target }: Question, askedMs: number, mode?: Mode): number {
    const { disruptions, world } = this.#run
    // Without `?cached`, a key that no server confirms is read from any server, however old its state is.
    const isForwarded =
      target.startsWith('/v1/kv/') &&
      !mode?.query.includes('cached') &&
      !disruptions.isConnected(this.#host, world.nowMs - askedMs)
    if (isFollowed && !isForwarded) return Math.min(this.#syncedMs, askedMs)
    if (this.#isAllCalm(failoverMs + this.#run.world.nowMs - askedMs)) return askedMs - failoverMs
    // An agent repeats its last answer while the server that it has asked is silent.
    return Math.min(this.#lastAnswerMs.get(target) ?? Infinity, this.#allSyncedMs, askedMs)
  }

  #isAllCalm(forMs: number): boolean {
    const { cluster, disruptions } = this.#run
    return [this.#host, 'wan' as const, ...cluster.group].every((subject) =>
      disruptions.isCalm(subject, forMs),
    )
  }

  #judge(label: string, question: Question, answer: unknown, oldestMs: number, kind: Answer['kind']): void {
    const claims = question.claims(this.#run, answer as never)
    const violation = verdictOn(this.#run, { host: this.#host, claims, oldestMs, kind })
    this.#run.answers++
    if (violation)
      this.#run.fail(violation.promise, `at ${this.#host.name}, ${label} ${violation.text}`, violation.hosts)
  }

  /** The token and the prepared query exist throughout. The second datacenter may not have replicated the token yet. */
  #judgeRefusal(label: string, { crossesWan }: Question, reply: Reply): void {
    if ((crossesWan || this.#host.datacenter === 'west') && !this.#run.disruptions.hasWan(failoverMs)) return
    this.#run.fail(
      reply.status === 403 ? 'authorized' : 'durable',
      `at ${this.#host.name}, ${label} gets ${describeReply(reply)}`,
    )
  }
}

const labelOf = ({ target }: Question, { query, cacheControl }: Mode): string =>
  `${target}&${query}`.replace('?&', '?').replace(/[?&]$/, '') + (cacheControl ? ` (${cacheControl})` : '')
