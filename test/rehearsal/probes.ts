/** The traffic of a rehearsal. Each probe repeats on its own, and is never retried. */
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../support/eventually.ts'

/** Rejects if the call has failed. */
type Attempt = () => Promise<unknown>

interface Probe {
  rounds: number
  isStopped: boolean
}

const pauseMs = 400

export class Probes {
  readonly #probes = new Map<string, Probe>()
  readonly #excuses = new Set<RegExp>()
  /** The required probes whose last attempt has failed, with the reason. */
  readonly #failing = new Map<string, string>()
  #faults: string[] = []

  /** From now on, the call must succeed. Replaces the probe of that name. */
  require(name: string, attempt: Attempt): void {
    this.#repeat(name, async () => {
      const problem = await attempt().then(() => undefined, String)
      if (problem === undefined) this.#failing.delete(name)
      else this.#failing.set(name, problem)
      return [...this.#excuses].some((excuse) => excuse.test(name)) ? undefined : problem
    })
  }

  /** From now on, the call must fail. Nothing excuses its success. */
  forbid(name: string, attempt: Attempt): void {
    this.#repeat(name, () =>
      attempt().then(
        () => 'passed, but must be denied',
        () => undefined,
      ),
    )
  }

  /** For an interruption that the manual states. It lasts until the step is over, and the calls succeed again. */
  async excusing(names: RegExp, step: () => Promise<unknown>): Promise<void> {
    this.#excuses.add(names)
    await step()
    await this.nextRound()
    await eventually('the calls succeed again', () => {
      const failing = [...this.#failing].filter(([name]) => names.test(name) && this.#probes.has(name))
      if (failing.length > 0) throw new Error(failing.join('; '))
      return true
    })
    this.#excuses.delete(names)
  }

  /** Waits until every probe has begun and ended an attempt. */
  async nextRound(): Promise<void> {
    const goals = [...this.#probes.values()].map((probe) => ({ probe, goal: probe.rounds + 2 }))
    await eventually('every probe has run', () => goals.every(({ probe, goal }) => probe.rounds >= goal))
  }

  /** For an error that the manual states. Applies to the faults so far. */
  accept(error: RegExp): void {
    this.#faults = this.#faults.filter((fault) => !error.test(fault))
  }

  /** The first faults since the last call. */
  async takeFaults(): Promise<string[]> {
    await this.nextRound()
    return this.#faults.splice(0).slice(0, 20)
  }

  stop(names = /./): void {
    for (const name of this.#probes.keys()) if (names.test(name)) this.#stop(name)
  }

  #stop(name: string): void {
    const probe = this.#probes.get(name)
    if (probe) probe.isStopped = true
    this.#probes.delete(name)
    this.#failing.delete(name)
  }

  #repeat(name: string, findFault: () => Promise<string | undefined>): void {
    const probe = { rounds: 0, isStopped: false }
    this.#stop(name)
    this.#probes.set(name, probe)
    void (async () => {
      for (; !probe.isStopped; probe.rounds++) {
        const fault = await findFault()
        if (fault && !probe.isStopped) this.#faults.push(`${new Date().toISOString()} ${name}: ${fault}`)
        await sleep(pauseMs)
      }
    })()
  }
}
