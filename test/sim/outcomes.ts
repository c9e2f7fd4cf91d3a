import { runSeeds } from './run-seeds.ts'
import type { Outcome } from './simulate.ts'

export async function outcomes(from: number, count: number): Promise<readonly Outcome[]> {
  const seen: Outcome[] = []
  await runSeeds({ from, count }, (outcome) => seen.push(outcome) > 0)
  return seen.sort((a, b) => a.seed - b.seed)
}

export function violationsIn(seen: readonly Outcome[]): string[] {
  return seen.flatMap(({ seed, violation }) =>
    violation === undefined ? [] : [`${violation}; replay: npm run simulate-raft -- --seed=${seed}`],
  )
}
