/** The worlds of a run, and until when each may have been the current one. */
import type { Reader } from './readers/reader.ts'
import type { World } from '../spec/world.ts'

/** Ages are whole seconds, and a follower applies an entry a little after it hears of it. */
const slackMs = 2_000

export class Timeline {
  readonly #worlds: { readonly world: World; untilMs: number }[] = []

  constructor(first: World) {
    this.add(first)
  }

  get current(): World {
    return this.#worlds.at(-1)?.world as World
  }

  add(world: World): void {
    this.#worlds.push({ world, untilMs: Infinity })
  }

  /** The servers have the current world, so all others are over. */
  confirm(): void {
    for (const entry of this.#worlds.slice(0, -1)) entry.untilMs = Math.min(entry.untilMs, performance.now())
  }

  /**
   * What is wrong with an answer to a question from `askedMs`, given the age that the reader allows. Each row counts by itself, because
   * an agent writes a service and its sidecar one after the other. Protection may start or end in between, too.
   */
  fault(reader: Reader, rows: readonly string[], askedMs: number): string | undefined {
    const oldestMs = askedMs - (reader.ageMaxMs > 0 ? reader.ageMaxMs + slackMs : 0)
    const worlds = this.#worlds
      .filter(({ untilMs }) => untilMs >= oldestMs)
      .flatMap(({ world }) => withAnyProtection(world))
    const isIn = (row: string) => (world: World) => reader.answer(world, reader).includes(row)
    const untrue = rows.find((row) => !worlds.findLast(isIn(row)))
    if (untrue) return `has "${untrue}", which was not true within the age that it allows`
    const missing = reader
      .answer(this.current, reader)
      .find((row) => !rows.includes(row) && worlds.every(isIn(row)))
    return missing && `lacks "${missing}", which was true for all the age that it allows`
  }
}

function withAnyProtection(world: World): World[] {
  return [
    { ...world, kept: [] },
    { ...world, kept: world.instances.filter(({ hasPassed }) => hasPassed).map(({ port }) => port) },
    world,
  ]
}
