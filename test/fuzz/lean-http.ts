/** Compares the two paths of HTTP/1.1. Its input is a seed, because a script is more than bytes. */
import { Comparison } from '../api/http/lean/comparison.ts'
import { randomScript } from '../api/http/lean/scripts.ts'
import type { Finding } from './worker.ts'

export async function compareHttpPaths(firstSeed: number, durationMs: number): Promise<Finding> {
  const [comparison, untilMs] = [new Comparison(), performance.now() + durationMs]
  let seed = firstSeed
  try {
    for (; performance.now() < untilMs; seed++) await comparison.check(randomScript(seed), `--seed=${seed}`)
    return { inputs: seed - firstSeed, trouble: undefined }
  } catch (error) {
    return { inputs: seed - firstSeed, trouble: (error as Error).message }
  } finally {
    comparison.close()
  }
}
