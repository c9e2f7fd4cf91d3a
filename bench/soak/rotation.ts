/**
 * A server keeps about 1.5 MB for each client agent that uses it, which is more than it may grow. If agents chose their
 * servers at random, chance could fake a leak or hide one. So they follow a schedule that is the same in both compared windows.
 */
import type { Substitution } from '../bundles.ts'

const turnMs = 2 * 60_000
const turnsPerWindow = 10
/**
 * One of the two client agents gets this flag. If both moved together, half of a server's samples would be
 * 3 MB above the others, and the median would jump between the halves.
 */
export const oneTurnAhead = '-node-meta=rotation:ahead'
const offset = `Number(process.argv.includes('${oneTurnAhead}'))`

export const fixedRotation: readonly Substitution[] = [
  [
    'agent/client/server-choice.ts',
    'servers.toSorted((a, b) => compareText(weightOf(a), weightOf(b)))',
    `servers.toSorted((a, b) => compareText(a.address, b.address)).map((_, at, all) => all[(at + (Math.floor(Date.now() / ${turnMs}) + ${offset}) % ${turnsPerWindow}) % all.length])`,
  ],
  [
    'agent/client/rebalancer.ts',
    'this.#reviewMs * (1 + random.next() / 2)',
    `${turnMs} - Date.now() % ${turnMs}`,
  ],
]
