/** A leader with a real state, a receiver in memory, and a clock that the test advances. */
import { setImmediate } from 'node:timers/promises'
import { onTestFinished } from 'vitest'
import { floorLevel, newestLevel } from '../../../src/domain/format-level.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import { historyTimelines } from '../../../src/features/history/tables.ts'
import { Notifier } from '../../../src/features/notifications/notifier.ts'
import type { Outgoing } from '../../../src/features/notifications/records.ts'
import { readHealthWatch, type HealthWatch } from '../../../src/features/notifications/settings.ts'
import { silenceTable, type Target } from '../../../src/features/notifications/silences/table.ts'
import { textOf, titleOf } from '../../../src/features/notifications/text.ts'
import type { Authorizer } from '../../../src/ports/access.ts'
import type { ConditionGroup } from '../../../src/ports/conditions.ts'
import type { StateStore } from '../../../src/state/index.ts'
import { changeTable, type CheckStatus, type Command } from '../../../src/state/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { newStore } from '../../support/new-store.ts'
import { repeatOn } from '../../support/task-loop.ts'
import { check, limitTo } from '../history/world.ts'

export const toFloor: Command = { type: 'raise-format-level', level: floorLevel }
export const atLevel = (level: number): Command[] => [{ type: 'raise-format-level', level }, limitTo(50_000)]

/** Validating a template takes longer than a short life. */
const watchesByFields = new Map<string, HealthWatch>()

export function watchOf(fields: object = {}): HealthWatch {
  const key = JSON.stringify(fields)
  const watch = watchesByFields.get(key) ?? readHealthWatch({ args: ['receiver'], ...fields })
  watchesByFields.set(key, watch)
  return { ...watch }
}

export const node = (status: CheckStatus, name = 'n1'): Command =>
  check({ id: 'serfHealth', serviceId: '', status }, name)

export function silence({ service = '', node = '', ...peer }: Partial<Target>): Command {
  const rest = { reason: 'repairs', setAt: 0, expiresAt: 1_900_000_000_000, accessorId: '', description: '' }
  return changeTable(silenceTable, [{ put: { service, node, ...peer, ...rest } }])
}

/** A test may go through many thousands of worlds. */
const stopAfterTest = (world: WeakRef<World>): void => onTestFinished(() => world.deref()?.notifier.stop())

export class World {
  readonly state = newStore()
  readonly namespaces = new Map<string, { readonly state: StateStore }>()
  readonly clock = new ManualClock()
  readonly attempts: Outgoing[] = []
  #delivered: Outgoing[] = []
  isReceiverDown = false
  /** Returns the error with which the receiver answers, if any. */
  answer = (_message: Outgoing, _isShort: boolean): Error | undefined => undefined
  /** Applies the next write, and then reports that it has failed. */
  losesNextResult = false
  authorizerOf = async (): Promise<Authorizer | undefined> => undefined
  conditions: ConditionGroup[] = []
  areConditionsComplete = true
  notifier: Notifier
  /** By how much the wall clock is wrong. */
  aheadMs = 0
  #index = 1
  #ids = 0

  constructor(fields: object = {}, setup: readonly Command[] = atLevel(newestLevel)) {
    this.write(...setup)
    this.notifier = this.#lead([watchOf(fields)])
    stopAfterTest(new WeakRef(this))
  }

  readonly nowMs = (): number => 1_800_000_000_000 + this.aheadMs + this.clock.nowMs()

  #apply(command: Command) {
    const result = this.state.apply(++this.#index, command, Math.floor(this.nowMs() / 1_000))
    this.state.flush()
    return { index: this.#index, result }
  }

  write(...commands: readonly Command[]): void {
    for (const command of commands) this.#apply(command)
  }

  /** Creates the namespace if it is new. */
  writeIn(namespace: string, ...commands: readonly Command[]): void {
    const known = this.namespaces.get(namespace)
    const state = known?.state ?? newStore()
    this.namespaces.set(namespace, { state })
    for (const command of [...(known ? [] : atLevel(newestLevel)), ...commands])
      state.apply(++this.#index, command, Math.floor(this.nowMs() / 1_000))
    state.flush()
  }

  #lead(watches: readonly HealthWatch[]): Notifier {
    const write = async (command: Command) => {
      const outcome = this.#apply(command)
      if (!this.losesNextResult) return outcome
      this.losesNextResult = false
      throw new Error('timeout')
    }
    return new Notifier(
      watches,
      {
        registry: {
          state: this.state,
          datacenter: 'dc1',
          nowMs: this.nowMs,
          newId: () => `id-${++this.#ids}`,
          write,
          reportedConditions: {
            accept() {},
            groups: () => this.conditions,
            isComplete: () => this.areConditionsComplete,
          },
        },
        namespaces: { others: () => this.namespaces },
        clock: this.clock,
        log: silentLogger,
        metrics: silentMetrics,
        authorizerOf: () => this.authorizerOf(),
        deliver: async (_watch, message, { isShort }) => {
          this.attempts.push(message)
          if (this.isReceiverDown) throw new Error('connection refused')
          const error = this.answer(message, isShort)
          if (error) throw error
          this.#delivered.push(message)
          return 'ok'
        },
      },
      repeatOn(this.state, this.clock),
    )
  }

  elect(watches = [watchOf()]): void {
    this.notifier.stop()
    this.notifier = this.#lead(watches)
  }

  restore(chunks: readonly Buffer[]): void {
    const restore = { time: Math.floor(this.nowMs() / 1_000), author: '' }
    const adoption = this.state.adoption(this.#index, { restore })
    const restoring = this.state.restore()
    for (const chunk of chunks) for (const part of adoption.add(chunk)) restoring.add(part)
    restoring.finish(++this.#index)
  }

  /** Returns the messages that were delivered since the last call. */
  async messagesAfter(seconds: number): Promise<Outgoing[]> {
    for (let passed = 0; passed < seconds; passed++) {
      // Each pass ends by setting its timer, and so does each sender.
      do await setImmediate()
      while (this.clock.pending < 1 + this.notifier.status().length)
      this.clock.advance(1_000)
      const due = this.state
        .store(historyTimelines)
        .current()
        .due(this.nowMs() / 1_000)
      if (due.length > 0) this.write({ type: 'review-health' })
    }
    return this.#delivered.splice(0)
  }

  async after(seconds: number): Promise<string[]> {
    return (await this.messagesAfter(seconds)).map(({ event, changes }) => {
      const parts = changes.map(
        (each) =>
          `${each.serviceId || each.node || each.serviceName + each.checkId} ${each.reason || each.status}`,
      )
      return `${event}: ${parts.join(', ')}`
    })
  }

  /** The titles and texts that people would read. */
  async read(seconds: number): Promise<string[]> {
    const room = { bytesMax: 4_000, bytesOf: (text: string): number => text.length }
    return (await this.messagesAfter(seconds)).map((each) => `${titleOf(each, 'dc1')}\n${textOf(each, room)}`)
  }

  get codes(): string[] {
    return this.notifier.conditions().map(({ code }) => code)
  }
}

/** Writes each command, and lets each number of seconds pass. */
export async function during(world: World, ...steps: readonly (Command | number)[]): Promise<string[]> {
  const sent: string[] = []
  for (const step of steps) {
    if (typeof step === 'number') sent.push(...(await world.after(step)))
    else world.write(step)
  }
  return sent
}

export const times = <T>(count: number, steps: (round: number) => readonly T[]): T[] =>
  Array.from({ length: count }, (_, round) => steps(round)).flat()
