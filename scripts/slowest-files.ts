/** A reporter for vitest that prints the slowest files. The time of a file includes its imports and hooks. */
import { relative } from 'node:path'
import type { Reporter, TestModule } from 'vitest/node'

const shown = 20

export default class SlowestFiles implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const files = modules.map((module) => {
      const { collectDuration, duration } = module.diagnostic()
      return { file: relative(process.cwd(), module.moduleId), seconds: (collectDuration + duration) / 1_000 }
    })
    const slowest = files.toSorted((a, b) => b.seconds - a.seconds).slice(0, shown)
    const lines = slowest.map(({ file, seconds }) => `${seconds.toFixed(1).padStart(8)} s  ${file}`)
    console.log(['Slowest files:', ...lines, ''].join('\n'))
  }
}
