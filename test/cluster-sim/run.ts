/** One life of a cluster: its set-up, the overlapping steps of a plan, and the healing. */
import { Cluster } from './cluster/cluster.ts'
import { outside } from './cluster/config.ts'
import type { Host } from './cluster/host.ts'
import { Neighbour } from './cluster/neighbour.ts'
import { setUp } from './cluster/set-up.ts'
import { Tokens } from './cluster/tokens.ts'
import { expectedFailureOf, expectedFailures } from './expected-failures.ts'
import type { Release, World } from './host/world.ts'
import { reconnectMs } from './operations/operation.ts'
import { operations, perform } from './operations/operations.ts'
import type { Plan, Step } from './plan.ts'
import { formatLine, type Action, type Line, type Report } from './report.ts'
import { keepScores } from './scores/keeper.ts'
import { noScores } from './scores/scores.ts'
import { Failure } from './search/failure.ts'
import type { Settings } from './settings.ts'
import { Confirmations } from './truth/confirmations.ts'
import { differenceIn } from './truth/convergence.ts'
import { Disruptions } from './truth/disruptions.ts'
import { noJudgements } from './truth/judgements.ts'
import type { PromiseName } from './truth/promises.ts'
import { Backups } from './users/backups.ts'
import { watchClocks } from './users/clocks.ts'
import { watchConditions } from './users/conditions.ts'
import { Creations } from './users/creations.ts'
import { Database } from './users/database/database.ts'
import { callDuringFailover } from './users/failover.ts'
import { watchIntervals } from './users/intervals.ts'
import { ImpatientWriters } from './users/impatient.ts'
import { Keys } from './users/keys.ts'
import { handoverMs, Lock } from './users/locks.ts'
import { judgeMembers, watchMembers } from './users/members.ts'
import { Peers } from './users/peers.ts'
import { Programs } from './users/programs.ts'
import { Receiver } from './users/receiver.ts'
import { Removals } from './users/removals.ts'
import { StoreClients } from './users/store/clients.ts'

export interface RunOptions {
  /** Of all hosts that the plan does not start with the last release. */
  readonly release?: Release
  /** The run measures its scores, and goes on after a broken promise. */
  readonly isScored?: boolean
  readonly keepsLog?: boolean
}

/** No step needs longer, unless the cluster is stuck. */
const stepMsMax = 400_000
/** After the aftermath of the last fault, all readers are judged strictly for that long. */
const observationMs = 50_000
const convergenceMs = 30_000

export class Run {
  readonly world: World
  readonly seed: number
  readonly settings: Settings
  readonly release: Release
  readonly cluster: Cluster
  readonly disruptions: Disruptions
  readonly tokens = new Tokens(this)
  readonly backups = new Backups(this)
  readonly lock = new Lock()
  readonly confirmations = new Confirmations()
  readonly impatient = new ImpatientWriters(this)
  readonly creations = new Creations(this)
  readonly removals = new Removals(this)
  readonly database = new Database(this)
  readonly neighbour = new Neighbour(this)
  readonly peers: Peers
  readonly keys: Keys
  readonly store: StoreClients
  readonly programs: Programs
  readonly receiver: Receiver
  /** How many were judged. */
  answers = 0
  readonly judgements = noJudgements()
  readonly scores = noScores()
  readonly #isScored: boolean
  readonly #steps: readonly Step[]
  readonly #story: Line[] = []
  readonly #actions: Action[] = []
  readonly #log: string[] | undefined
  readonly #ended = Promise.withResolvers<void>()
  readonly #expected = new Set<string>()
  #isJudged = true
  #violation: Report['violation']
  #startMs = 0
  #runningFaults = 0
  #isExclusive = false
  #isAbandoned = false
  #isStuck = false

  constructor(world: World, { seed, settings, steps }: Plan, options: RunOptions) {
    this.world = world
    this.seed = seed
    this.settings = settings
    this.#steps = steps
    this.release = options.release ?? 'current'
    this.#isScored = options.isScored ?? false
    this.#log = options.keepsLog ? [] : undefined
    world.addMachine(outside.address)
    this.cluster = new Cluster(this)
    this.disruptions = new Disruptions(this.cluster)
    this.peers = new Peers(this)
    this.keys = new Keys(this)
    this.store = new StoreClients(this)
    this.programs = new Programs(this)
    this.every(1_000, () => this.programs.instances.forEach((instance) => instance.update()))
    this.receiver = new Receiver(this)
  }

  get report(): Report {
    const log = this.#log ?? []
    return {
      violation: this.#violation,
      expected: [...this.#expected],
      isAbandoned: this.#isAbandoned,
      isStuck: this.#isStuck,
      story: this.#story,
      actions: this.#actions,
      answers: this.answers,
      intervalsMs: this.confirmations.intervalsMs(),
      judgements: this.judgements,
      scores: this.scores,
      log,
    }
  }

  live(): Promise<void> {
    return Promise.race([this.#ended.promise, this.#live()])
  }

  fail(promise: PromiseName, text: string, hosts: readonly Host[] = []): void {
    if (!this.#isJudged) return
    const old = this.cluster.everyHost.filter(({ hasRunLastRelease }) => hasRunLastRelease)
    const onLastRelease = {
      agents: old.some((host) => hosts.includes(host)),
      servers: old.some(({ isServer }) => isServer),
    }
    const violation = { promise, onLastRelease, ...this.#lineOf(text, hosts) }
    const name = expectedFailureOf(new Failure(this.settings, this.report, violation))
    if (name === undefined) this.#violation = violation
    else if (!this.#expected.has(name)) {
      this.#expected.add(name)
      this.tell(`EXPECTED FAILURE ${name}: ${text}`)
    }
    if (name === undefined || expectedFailures[name]?.endsRun) this.#stopJudging()
  }

  #stopJudging(): void {
    this.#isJudged = false
    if (!this.#isScored) this.#ended.resolve()
  }

  /** The cluster is stuck, so even a scored run ends. */
  giveUp(text: string): void {
    this.#isStuck = true
    this.fail('converges', text)
    this.#ended.resolve()
  }

  tell(text: string, ...hosts: Host[]): void {
    const line = this.#lineOf(text, hosts)
    this.#story.push(line)
    this.#log?.push(formatLine(line))
  }

  log(host: Host, line: string): void {
    this.#log?.push(`${(this.#elapsedMs / 1_000).toFixed(3).padStart(8)} ${host.name}  ${line.trimEnd()}`)
    if (/(^|\\n) {4}at /.test(line))
      this.fail('no-crash', `${host.name} logs a stack trace: ${line.slice(0, 600)}`)
    if (line.includes('leader found') && host.datacenter === 'east' && this.#startMs > 0)
      this.#onElection(host)
    if (line.includes('cluster formed') && host.datacenter === 'east' && !this.cluster.expectsFounding)
      this.#onSecondCluster(host)
    if (line.includes('joined the') && this.settings.hasLargePools && this.#startMs > 0)
      void judgeMembers(this, host)
  }

  /**
   * For a fault whose outcome the manual only promises while nothing else happens. Other faults that come meanwhile are left
   * out. Resolves with false, without doing the work, if one is under way.
   */
  async exclusively(work: () => Promise<void>): Promise<boolean> {
    if (this.#runningFaults > 1 || !this.disruptions.isEverythingCalm(0)) return false
    this.#isExclusive = true
    await work()
    this.#isExclusive = false
    return true
  }

  /** Whether no other fault is under way, or has just ended. */
  isOnlyFault(): boolean {
    const isRecent = ({ step, untilMs = Infinity }: Action): boolean =>
      operations[step.type].isFault && untilMs > this.#elapsedMs - reconnectMs
    return this.#actions.filter(isRecent).length < 2
  }

  #onElection(server: Host): void {
    const { cluster, disruptions, world } = this
    const sinceMs = world.nowMs - reconnectMs
    const hasCause = cluster.transferredMs > sinceMs || disruptions.count([...cluster.group], sinceMs) > 0
    if (!hasCause && !cluster.isChanging)
      this.fail('stable-leader', `${server.name} has a new leader`, [server])
    cluster.electedMs = world.nowMs
    this.store.onElection(server)
  }

  /** An empty server that reaches no other cannot know of the cluster. Nothing is promised from then on. */
  #onSecondCluster(host: Host): void {
    if (this.isOnlyFault()) return
    this.tell(`${host.name} may have reached no other server, and founds a cluster`, host)
    this.#isAbandoned = true
    this.#stopJudging()
  }

  hasHappened(type: Step['type']): boolean {
    return this.#actions.some(({ step }) => step.type === type)
  }

  every(intervalMs: number, work: () => void): void {
    setInterval(work, intervalMs)
  }

  /** Resolves with whether `holds` became true in time. */
  async until(limitMs: number, holds: () => boolean | Promise<boolean>): Promise<boolean> {
    for (
      const untilMs = this.world.nowMs + limitMs;
      this.world.nowMs < untilMs;
      await this.world.sleep(1_000)
    )
      if (await holds()) return true
    return false
  }

  get #elapsedMs(): number {
    return this.world.nowMs - this.#startMs
  }

  #lineOf(text: string, hosts: readonly Host[]): Line {
    return { atMs: this.#elapsedMs, text, hosts: hosts.map((host) => this.cluster.everyHost.indexOf(host)) }
  }

  async #live(): Promise<void> {
    await setUp(this)
    this.#startMs = this.world.nowMs
    this.cluster.expectsFounding = false
    watchConditions(this)
    watchClocks(this)
    if (this.settings.hasBusyServers) watchIntervals(this)
    if (this.settings.hasLargePools) watchMembers(this)
    this.store.start()
    if (this.settings.isPeered) this.peers.start()
    if (this.#isScored) keepScores(this)
    await Promise.all(this.#steps.map((step) => this.#take(step)))
    await this.world.sleep(Math.max(0, this.disruptions.overAtMs - this.world.nowMs))
    this.tell('all faults are over')
    if (this.settings.isPeered) await this.peers.settle()
    await Promise.all([
      this.#converge(),
      this.world.sleep(this.settings.hasLocks ? handoverMs + 10_000 : observationMs),
    ])
    await this.#converge()
    if (!this.settings.endsWithElection || this.cluster.servers.length === 1) return
    await this.#take({ type: 'transfer-leadership', atMs: this.#elapsedMs })
    await this.world.sleep(15_000)
    await this.#converge()
  }

  async #take(step: Step): Promise<void> {
    await this.world.sleep(step.atMs - this.#elapsedMs)
    const { isFault } = operations[step.type]
    if (isFault) await this.keys.startWrites()
    if (isFault && this.#isExclusive) return
    if (isFault) this.#runningFaults++
    if (isFault) void callDuringFailover(this)
    if (isFault && this.settings.isPeered) void this.peers.cutSometimes()
    let action: Action | undefined
    const deadline = setTimeout(async () => {
      this.giveUp(`the step ${step.type} does not end: ${await differenceIn(this)}`)
    }, stepMsMax)
    await perform(this, step, (text, ...hosts) => {
      if (!action) this.#actions.push((action = { step, line: this.#lineOf(text, hosts) }))
      this.tell(text, ...hosts)
    })
    clearTimeout(deadline)
    if (isFault) this.#runningFaults--
    if (action) action.untilMs = this.#elapsedMs
  }

  async #converge(): Promise<void> {
    let difference: string | undefined
    for (
      const untilMs = this.world.nowMs + convergenceMs;
      this.world.nowMs < untilMs;
      await this.world.sleep(5_000)
    )
      if (!(difference = await differenceIn(this))) break
    if (difference) return this.fail('converges', difference)
    this.store.judge()
    await this.creations.judge()
    await this.impatient.judge()
  }
}
