import { randomInt } from 'node:crypto'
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
