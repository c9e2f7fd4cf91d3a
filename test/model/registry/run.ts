/** Carries out a plan, and compares each reader with the model. */
import { setMaxListeners } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { WrongAnswer, type Read, type Reader } from './readers/reader.ts'
import { chooseReaders, registryReaders } from './readers/readers.ts'
import { hasTightLimit } from '../spec/answers.ts'
import { apply, isLoss, isUpheaval, type Operation } from '../spec/operations.ts'
import { emptyWorld, find, owners, services, type World } from '../spec/world.ts'
import { Backends } from './backends.ts'
import { Dice } from '../run/dice.ts'
import { json } from '../run/http.ts'
import type { Difference, Outcome } from '../run/topic.ts'
import { Names } from './names.ts'
import { removals, type Plan, type Step } from './plan.ts'
import { isPossible } from './possible.ts'
import { changesThreshold, ProtectionWatch } from './protection-watch.ts'
import type { Site } from './site.ts'
import { Timeline } from './timeline.ts'
import { isFault, isOfCatalog, User } from './user.ts'

/** The leader looks for new policies ten times a second, and nothing shows that it has. */
const policyDelayMs = 300
/** Without servers, most readers wait for one. */
const outageWaitMs = 200

export async function run(site: Site, plan: Plan, prefix: string, timeoutMs: number): Promise<Outcome> {
  const names = new Names(site, prefix)
  const backends = new Backends(names)
  const end = new AbortController()
  setMaxListeners(0, end.signal)
  try {
    await backends.start()
    const user = new User({ names, backends, window: plan.window })
    await user.prepare(emptyWorld())
    return await new Run({ plan, names, user, timeoutMs }, end.signal).toEnd()
  } finally {
    end.abort()
    backends.stop()
  }
}

interface RunParts {
  readonly plan: Plan
  readonly names: Names
  readonly user: User
  readonly timeoutMs: number
  /** It asks only every so many of the drawn readers. */
  readonly readerStride?: number
}

/** Resolves with the refusal, if the cluster refuses the operation. */
export type Perform = User['perform']

export class Run {
  readonly #parts: RunParts
  readonly #timeline = new Timeline(emptyWorld())
  readonly #protection: ProtectionWatch
  readonly #registry: readonly Reader[]
  /** A reader leaves after its first difference, and the run goes on with the others. */
  readonly #readers: Set<Reader>
  /** Their limits would keep agents from offering a longer interval, so they begin after most of the steps. */
  readonly #late: Reader[]
  readonly #end: AbortSignal
  readonly #reads: Map<Reader, Read>
  readonly #differences: Difference[] = []
  #steps = 0
  #answers = 0
  #wasTokenDeleted = false

  constructor(parts: RunParts, end: AbortSignal) {
    const { plan, names, readerStride = 1 } = (this.#parts = parts)
    this.#protection = new ProtectionWatch(names, plan)
    this.#registry = registryReaders(names)
    const chosen = chooseReaders(names, new Dice(plan.seed)).filter(
      ({ name }, at) => (at + plan.seed) % readerStride === 0 && name === (plan.reader ?? name),
    )
    this.#end = end
    this.#late = chosen.filter(({ name }) => plan.hasBusyServers && hasTightLimit(name))
    this.#readers = new Set(chosen.filter((reader) => !this.#late.includes(reader)))
    this.#reads = new Map([...this.#registry, ...this.#readers].map((reader) => [reader, reader.start(end)]))
  }

  async toEnd(): Promise<Outcome> {
    const { plan, user } = this.#parts
    const removeAll = (): Step[] =>
      removals(this.#timeline.current, plan.hasAccessControl).map((operation) => ({ operation }))
    const restart = (): Step[] =>
      (['start-servers', 'start-kubernetes'] as const)
        .map((type) => ({ operation: { type } }))
        .filter(({ operation }) => isPossible(this.#timeline.current, operation))
    const isComplete =
      (await this.#takeAll(plan.steps)) && (await this.#takeAll([...restart(), ...removeAll()]))
    if (isComplete) await user.tidy()
    return { ...this.outcome, isComplete }
  }

  get outcome(): Omit<Outcome, 'isComplete'> {
    return { steps: this.#steps, answers: this.#answers, differences: this.#differences }
  }

  /** After a step in another namespace. It does not wait, because an agent would soon repair a record that the step has damaged. */
  async standBy(): Promise<void> {
    this.#steps++
    if (!this.#timeline.current.lastKnown) for (const judge of await this.#sample(this.#registry)) judge()
  }

  /** False if the servers differ from the model: after that, no reader can be judged. */
  async #takeAll(steps: readonly Step[]): Promise<boolean> {
    for (const step of steps) {
      if (this.#parts.plan.hasBusyServers) await this.#leaveTimeForInterval()
      if (!(await this.prepareFor(step)) || !(await this.take(step))) return false
    }
    return this.quiet()
  }

  /** Each change brings a confirmation, so only a pause lets the next step meet old entries. */
  async #leaveTimeForInterval(): Promise<void> {
    if (this.#steps % 3 === 0) await pause(3_000 + 300 * (this.#steps % 10))
    if (this.#steps < 0.7 * this.#parts.plan.steps.length) return
    for (const reader of this.#late.splice(0)) {
      this.#readers.add(reader)
      this.#reads.set(reader, reader.start(this.#end))
    }
  }

  /** What a cache must have in an outage is only certain if it was current before. */
  async prepareFor({ operation }: Step): Promise<boolean> {
    return operation.type !== 'stop-servers' || this.quiet()
  }

  async take(
    step: Step,
    perform: Perform = (...given) => this.#parts.user.perform(...given),
  ): Promise<boolean> {
    const { operation } = step
    this.#steps++
    const before = this.#timeline.current
    const expected = apply(before, operation)
    const after = expected ?? structuredClone(before)
    this.#timeline.add(after)
    this.#wasTokenDeleted ||= !after.hasToken
    this.#protection.step(step, before, after)

    const refusal = await perform(operation, before, after)
    if (expected && refusal) return this.#differs('operation', `${operation.type} is refused: ${refusal}`)
    if (!expected && !refusal)
      return this.#differs('operation', `${operation.type} must be refused, but is accepted`)
    if (isAppliedWhenAnswered(operation)) this.#timeline.confirm()

    // While the agents write to the catalog again, it passes through states that the model does not have.
    const isRecovery = isUpheaval(operation) || operation.type === 'start-servers'
    const sample = isRecovery ? [] : await this.#sample([...this.#readers])
    if (isFault(operation) && !after.lastKnown) await this.#parts.names.site.ready()
    if (!(await this.#settle([]))) return false
    for (const judge of sample) judge()
    if (expected) await this.#findInTimeline(operation)
    if (!after.lastKnown && (isRecovery || changesThreshold(before, after))) await this.#awaitPolicies()
    return step.isQuiet || isRecovery || after.lastKnown ? this.quiet() : true
  }

  /** A weight that the instance had already is there from before. */
  async #findInTimeline(operation: Operation): Promise<void> {
    const { names } = this.#parts
    const isWeighted = operation.type === 'override' && operation.id && operation.parts?.weight !== undefined
    if (!isWeighted && operation.type !== 'restore') return
    const filter = isWeighted
      ? `ServiceID == "${names.instanceId({ node: operation.node, id: operation.id ?? '' })}" and To matches "^${operation.parts?.weight}/"`
      : 'Kind == restore'
    const line = `GET /v1/health/traffic-changes?filter=${encodeURIComponent(filter)}`
    const found = await json<unknown[]>(names.site.address('s1'), line, { namespace: names.choice }).catch(
      () => [],
    )
    if (found.length === 0) this.#differs('timeline', `has no change with ${filter}`)
  }

  /** Asks each reader once. The verdicts wait until it is known what protection keeps. */
  async #sample(readers: readonly Reader[]): Promise<(() => void)[]> {
    const ask = async (reader: Reader): Promise<() => void> => {
      const askedMs = performance.now()
      const answer = await this.#ask(reader)
      return () => {
        const fault =
          answer instanceof WrongAnswer
            ? answer.message
            : Array.isArray(answer) && this.#timeline.fault(reader, answer, askedMs)
        if (fault) this.#dismiss(reader, fault)
      }
    }
    return Promise.all(readers.filter(({ isCostly }) => !isCostly).map(ask))
  }

  quiet(): Promise<boolean> {
    return this.#settle([...this.#readers].filter((reader) => this.#mustAnswer(reader)))
  }

  #mustAnswer({ outlastsServers, isLimited }: Reader): boolean {
    const { lastKnown, instances, rights } = this.#timeline.current
    if (!lastKnown) return true
    // A cache keeps no refusals, and leaves a refused token to the servers for a while.
    // Whether a limited token sees a new instance depends on what its other answers show.
    const hasNew = instances.some((instance) => !find(lastKnown, instance))
    return (
      outlastsServers &&
      (!isLimited || (!this.#wasTokenDeleted && rights.services.length === services.length && !hasNew))
    )
  }

  /** Waits until the servers, their protection and these readers agree with the model. */
  async #settle(readers: readonly Reader[]): Promise<boolean> {
    const world = this.#timeline.current
    const deadlineMs = performance.now() + this.#parts.timeoutMs
    let pending = readers
    for (let waitMs = 10; ; waitMs = Math.min(2 * waitMs, 250)) {
      const isLast = performance.now() > deadlineMs
      const keptBefore = world.kept.join()
      const ofServers = world.lastKnown ? undefined : await this.#differenceOfServers(world)
      if (ofServers && isLast) return this.#differs(ofServers[0].name, ofServers[1])
      if (world.kept.join() !== keptBefore) pending = readers
      const ofProtection = !ofServers && this.#differenceOfProtection(world)
      if (ofProtection && isLast) this.#differs('protection', ofProtection)
      if (!ofServers && (!ofProtection || isLast)) {
        const differences = await this.#compare(pending, world)
        if (isLast) for (const [reader, text] of differences) this.#dismiss(reader, text)
        if (isLast || differences.length === 0) return true
        pending = differences.map(([reader]) => reader)
      }
      await pause(waitMs)
    }
  }

  async #differenceOfServers(world: World): Promise<[Reader, string] | undefined> {
    world.kept = await this.#protection.kept().catch(() => world.kept)
    const [difference] = await this.#compare(this.#registry, world)
    if (!difference) this.#timeline.confirm()
    return difference
  }

  #differenceOfProtection(world: World): string | undefined {
    const hasDiffered = this.#differences.some(({ subject }) => subject === 'protection')
    return world.lastKnown || hasDiffered ? undefined : this.#protection.fault(world)
  }

  async #compare(readers: readonly Reader[], world: World): Promise<[Reader, string][]> {
    const textOf = (rows: readonly string[]): string => `{${[...new Set(rows)].toSorted().join('; ')}}`
    const differences = readers.map(async (reader): Promise<[Reader, string][]> => {
      const answer = await this.#ask(reader)
      if (answer instanceof Error && reader.mayFailWith?.(answer, world)) return []
      const [actual, expected] = [
        answer instanceof Error ? String(answer) : textOf(answer),
        textOf(reader.answer(world, reader)),
      ]
      return actual === expected ? [] : [[reader, `stays at ${actual} instead of ${expected}`]]
    })
    return (await Promise.all(differences)).flat()
  }

  async #ask(reader: Reader): Promise<string[] | Error> {
    const signal = AbortSignal.timeout(this.#mustAnswer(reader) ? this.#parts.timeoutMs : outageWaitMs)
    setMaxListeners(0, signal)
    try {
      const rows = await (this.#reads.get(reader) as Read)(signal)
      this.#answers++
      return [...rows]
    } catch (error) {
      return error as Error
    }
  }

  /** The write is committed after whatever the leader has proposed by then. */
  async #awaitPolicies(): Promise<void> {
    await pause(policyDelayMs)
    const { site, choice } = this.#parts.names
    await json(site.address('s1'), 'PUT /v1/kv/barrier', { namespace: choice })
  }

  #dismiss(reader: Reader, text: string): void {
    this.#readers.delete(reader)
    this.#differs(reader.name, text)
  }

  #differs(subject: string, text: string): false {
    this.#differences.push({ step: this.#steps, subject, text })
    return false
  }
}

/** Agents, and the servers that run checks, write to the catalog in their own time. */
function isAppliedWhenAnswered(operation: Operation): boolean {
  if (!isOfCatalog(operation)) return !isFault(operation) && !isLoss(operation)
  return !['agent', 'kubernetes'].includes(owners[operation.node]) && operation.type !== 'report'
}
