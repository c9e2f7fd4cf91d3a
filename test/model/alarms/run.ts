/** Carries out a plan of alarms, and compares the overview and the messages with the model. */
import { setTimeout as pause } from 'node:timers/promises'
import { json, send } from '../run/http.ts'
import type { Difference, Outcome, Step } from '../run/topic.ts'
import { watches, wrongOpenRows, wrongRow, type Row, type Watch } from '../spec/messages.ts'
import {
  applyToFleet,
  countsOf,
  emptyFleet,
  wordsFor,
  type Fleet,
  type FleetOperation,
} from '../spec/states.ts'
import { removals, services, type AlarmsPlan } from './plan.ts'
import { requestOf } from './requests.ts'
import { forMs, type AlarmsSite } from './site.ts'

export function run(site: AlarmsSite, plan: AlarmsPlan, prefix: string, timeoutMs: number): Promise<Outcome> {
  return new Run(site, prefix, timeoutMs).toEnd(plan)
}

interface TimelineJson {
  readonly ServiceName: string
  readonly State?: string
  readonly Instances?: Readonly<Record<string, number>>
}

/** Times of messages are whole seconds, and the leader writes a message a little after it has looked. */
const slackMs = 3_000
const watchNames = Object.keys(watches) as Watch[]

class Run {
  readonly #site: AlarmsSite
  readonly #prefix: string
  readonly #timeoutMs: number
  /** Each fleet, and when the servers may have had it, by the clock of the messages. */
  readonly #fleets = [{ fleet: emptyFleet(), fromMs: 0, untilMs: Infinity }]
  readonly #open: Record<Watch, Row[]> = { all: [], critical: [], outages: [] }
  readonly #differences: Difference[] = []
  #steps = 0
  #answers = 0

  constructor(site: AlarmsSite, prefix: string, timeoutMs: number) {
    this.#site = site
    this.#prefix = prefix
    this.#timeoutMs = timeoutMs
  }

  get #fleet(): Fleet {
    return this.#fleets.at(-1)?.fleet as Fleet
  }

  async toEnd({ steps }: AlarmsPlan): Promise<Outcome> {
    const first: Step<FleetOperation> = { operation: { type: 'fill-disk', enable: false } }
    const removeAll = () => removals(this.#fleet).map((operation) => ({ operation }))
    const isComplete =
      (await this.#take(first.operation)) &&
      (await this.#takeAll(steps)) &&
      (await this.#takeAll(removeAll()))
    await json(this.#site.agents.a.host, 'PUT /v1/catalog/deregister', {
      body: { Node: `${this.#prefix}host` },
    })
    return { steps: this.#steps, answers: this.#answers, differences: this.#differences, isComplete }
  }

  async #takeAll(steps: readonly Step<FleetOperation>[]): Promise<boolean> {
    for (const { operation, isQuiet } of steps) {
      this.#steps++
      if (!(await (operation.type === 'churn' ? this.#churn(operation) : this.#take(operation)))) return false
      if (isQuiet) await this.#quiet()
    }
    await this.#quiet()
    return true
  }

  /** Waits until the overview has the operation, so that the servers see each change. False if it never does. */
  async #take(operation: FleetOperation): Promise<boolean> {
    const { agents, receiver, options } = this.#site
    const request = requestOf(operation, this.#fleet, this.#prefix, `${options.machines.net}.21`)
    const before = this.#fleets.at(-1) as { untilMs: number }
    this.#fleets.push({ fleet: applyToFleet(this.#fleet, operation), fromMs: Date.now(), untilMs: Infinity })
    receiver.isUp = this.#fleet.isReceiverUp
    if (operation.type === 'kill-leader') await this.#site.killLeader()
    if (request) {
      const { status, text } = await send(agents.a.host, request.line, { body: request.body })
      if (status !== 200 || text.trim() === 'false')
        return this.#differs('operation', `${operation.type} is refused: ${status} ${text}`)
    }
    const difference = await this.#lasting(() => this.#differenceOfOverview())
    before.untilMs = Date.now()
    this.#readMessages()
    return !difference || this.#differs('overview', difference)
  }

  async #churn({ service, id: lastId }: { service: string; id: string }): Promise<boolean> {
    const untilMs = performance.now() + this.#timeoutMs
    for (let round = 1; ; round++) {
      const isAnnounced = this.#open.critical.some((row) => row.service === service)
      const isLast = isAnnounced || performance.now() > untilMs
      const [old, id] = [
        this.#fleet.services[service]?.members[0]?.id ?? '',
        isLast ? lastId : `${lastId}-${round}`,
      ]
      if (!(await this.#take({ type: 'register', service, node: 'host', id, health: 'critical' })))
        return false
      if (!(await this.#take({ type: 'deregister', service, id: old }))) return false
      if (isLast && !isAnnounced)
        this.#differs('critical', `${service} is not announced while its instances change`)
      if (isLast) return true
      await pause(forMs / 3)
    }
  }

  async #quiet(): Promise<void> {
    if (!this.#fleet.isReceiverUp) return
    for (const watch of watchNames.filter(
      (each) => !this.#differences.some(({ subject }) => subject === each),
    )) {
      const difference = await this.#lasting(() => Promise.resolve(this.#differenceOfMessages(watch)))
      if (difference) this.#differs(watch, difference)
    }
  }

  async #lasting(differenceNow: () => Promise<string | undefined>): Promise<string | undefined> {
    const untilMs = performance.now() + this.#timeoutMs
    for (let waitMs = 5; ; waitMs = Math.min(2 * waitMs, 200)) {
      const difference = await differenceNow().catch(String)
      if (!difference || performance.now() > untilMs) return difference
      await pause(waitMs)
    }
  }

  /** The agents take turns. */
  async #differenceOfOverview(): Promise<string | undefined> {
    const agents = Object.values(this.#site.agents)
    const host = agents[this.#steps % agents.length]?.host ?? ''
    const rows = await json<TimelineJson[]>(host, 'GET /v1/health/timelines?of=services&gone')
    for (const service of services) {
      this.#answers++
      const row = rows.find(({ ServiceName }) => ServiceName === this.#prefix + service)
      const words: readonly (string | undefined)[] = wordsFor(this.#fleet, service)
      if (!words.includes(row?.State))
        return `calls ${service} ${row?.State} instead of ${words.join(' or ') || 'nothing'}`
      const counts = Object.entries(row?.Instances ?? {}).map(
        ([name, count]) => [name.toLowerCase(), count] as const,
      )
      const expected: Readonly<Record<string, number>> = countsOf(this.#fleet, service)
      const wrong = counts.find(([name, count]) => expected[name] !== count)
      if (wrong) return `counts ${wrong.join(' ')} of ${service} instead of ${expected[wrong[0]]}`
    }
    return undefined
  }

  #differenceOfMessages(watch: Watch): string | undefined {
    this.#readMessages()
    for (const service of services) {
      const fault = wrongOpenRows(this.#fleet, watch, service, this.#open[watch])
      if (fault) return `finds that ${service} ${fault}`
    }
    return undefined
  }

  #readMessages(): void {
    for (const { watch, timeMs, rows } of this.#site.receiver.take()) {
      const recent = this.#fleets.filter(
        ({ fromMs, untilMs }) => fromMs <= timeMs + 1_000 && untilMs >= timeMs - slackMs,
      )
      const ours = rows.filter(({ service }) => service.startsWith(this.#prefix))
      for (const row of ours.map((each) => ({ ...each, service: each.service.slice(this.#prefix.length) }))) {
        this.#answers++
        const fault = wrongRow(
          row,
          this.#open[watch],
          recent.map(({ fleet }) => fleet),
        )
        if (fault)
          this.#differs(watch, `hears of a ${row.event} of ${row.service} (${row.key}) that ${fault}`)
        const others = this.#open[watch].filter(
          ({ service, key }) => service !== row.service || key !== row.key,
        )
        this.#open[watch] = row.event === 'recovery' ? others : [...others, row]
      }
    }
  }

  #differs(subject: string, text: string): false {
    this.#differences.push({ step: this.#steps, subject, text })
    return false
  }
}
