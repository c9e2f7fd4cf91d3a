import { expect, test } from 'vitest'
import type { Federation } from './federation.ts'

/** Returns a `test` for steps that build on each other. A step fails if a probe has found a fault during it. */
export function stepsOn(current: () => Federation): (name: string, run: () => Promise<void>) => void {
  let unfinished: string | undefined
  return (name, run) =>
    test(name, { timeout: 1_800_000 }, async ({ onTestFailed }) => {
      if (unfinished) throw new Error(`an earlier step did not finish: ${unfinished}`)
      onTestFailed(() => console.error(current().logs()))
      unfinished = name
      await run()
      unfinished = undefined
      expect(await current().probes.takeFaults()).toEqual([])
    })
}
