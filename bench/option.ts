import { randomInt } from 'node:crypto'
import { seededRandom } from '../src/base/random.ts'
import type { Work } from './equal-work.ts'
import type { Plan } from './rounds.ts'

/** Reads a number from the command line: `--minutes=60`. */
export function option(name: string, usual: number): number {
  return Number(textOption(name, String(usual)))
}

export function textOption(name: string, usual: string): string {
  return process.argv.find((argument) => argument.startsWith(`--${name}=`))?.slice(name.length + 3) ?? usual
}

/** Reads `--rounds`, `--seconds`, `--warm-up` and `--seed`. */
export function planOf(usual: Omit<Plan, 'seed'>): Plan {
  return {
    rounds: option('rounds', usual.rounds),
    seconds: option('seconds', usual.seconds),
    warmUpSeconds: option('warm-up', usual.warmUpSeconds),
    seed: option('seed', randomInt(1_000_000)),
  }
}

/** Reads `--slices`, `--warm-up-slices` and `--seed`. */
export function readWork(usual: Omit<Work, 'random'>): Work {
  return {
    slices: option('slices', usual.slices),
    warmUpSlices: option('warm-up-slices', usual.warmUpSlices),
    random: seededRandom(option('seed', 1)),
  }
}
