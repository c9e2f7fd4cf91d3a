/** Which operations a search has carried out, and which pairs of them overlapped in time. */
import { operations, type OperationName } from '../operations/operations.ts'
import type { Action } from '../report.ts'

/** An operation that begins this soon after another still meets its effects. */
const aftermathMs = 10_000

const names = Object.keys(operations) as OperationName[]
const pairOf = (one: string, other: string): string => [one, other].toSorted().join(' + ')

export class Coverage {
  readonly #counts = new Map(names.map((name) => [name, 0]))
  readonly #pairs = new Set<string>()

  /** The actions of one run, in the order of their beginnings. */
  add(actions: readonly Action[]): void {
    for (const [at, { step, line }] of actions.entries()) {
      this.#counts.set(step.type, (this.#counts.get(step.type) ?? 0) + 1)
      for (const earlier of actions.slice(0, at))
        if (earlier.step.type !== step.type && (earlier.untilMs ?? Infinity) + aftermathMs >= line.atMs)
          this.#pairs.add(pairOf(earlier.step.type, step.type))
    }
  }

  /** With `listsPairs`, it names the pairs that have not met. */
  describe(listsPairs: boolean): string {
    const pairs = names.flatMap((one, at) => names.slice(at + 1).map((other) => pairOf(one, other)))
    const partnersOf = (name: string): number =>
      names.filter((other) => this.#pairs.has(pairOf(name, other))).length
    return [
      `Operations (times carried out / other kinds met, of ${names.length - 1}):`,
      `  ${names.map((name) => `${name} ${this.#counts.get(name)}/${partnersOf(name)}`).join(', ')}`,
      `Pairs that overlapped: ${this.#pairs.size} of ${pairs.length}`,
      ...(listsPairs
        ? pairs.filter((pair) => !this.#pairs.has(pair)).map((pair) => `  not yet: ${pair}`)
        : []),
    ].join('\n')
  }
}
