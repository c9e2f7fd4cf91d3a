/**
 * A reporter for vitest that prints where the time went. The time of a file includes its imports and hooks. With `RECORD_TIMES=1`,
 * it also updates `test/times.tsv`.
 */
import { relative } from 'node:path'
import type { Reporter, TestModule } from 'vitest/node'
import { suites } from '../test/suites.ts'
import { recordTimes, type FileTime } from '../test/support/file-times.ts'
import { idleShare, processorTimes, type ProcessorTimes } from '../test/support/processor-times.ts'

const shown = 20

/** `.ci/run` repeats the lines of this form at its end. */
const line = (ms: number, what: string): string => `${(ms / 1_000).toFixed(1).padStart(8)} s  ${what}`

function lineOf(times: readonly FileTime[], what: string): string {
  const sumOf = (kind: 'cpuMs' | 'elapsedMs'): number => times.reduce((sum, time) => sum + time[kind], 0)
  return line(sumOf('cpuMs'), `${what} (${Math.round(sumOf('elapsedMs') / 1_000)} s elapsed)`)
}

export default class TestTimes implements Reporter {
  readonly #groups = new Map<string, { readonly start: ProcessorTimes; end: ProcessorTimes }>()

  onTestModuleQueued({ project }: TestModule): void {
    const now = processorTimes()
    if (!this.#groups.has(project.name)) this.#groups.set(project.name, { start: now, end: now })
  }

  onTestModuleEnd({ project }: TestModule): void {
    const group = this.#groups.get(project.name)
    if (group) group.end = processorTimes()
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    const files = modules.map((module) => {
      const { collectDuration, duration } = module.diagnostic()
      const file = relative(process.cwd(), module.moduleId)
      const suite = Object.keys(suites).find((name) => suites[name]?.includes(file))
      return { file, suite, cpuMs: module.meta().cpuMs ?? 0, elapsedMs: collectDuration + duration }
    })
    if (process.env['RECORD_TIMES'] === '1') recordTimes(files, Object.values(suites).flat())
    const slowest = files.toSorted((a, b) => b.cpuMs - a.cpuMs).slice(0, shown)
    const ofSuites = [...Map.groupBy(files, ({ suite }) => suite)].map(([suite, own]) =>
      lineOf(own, `${suite}, ${own.length} files`),
    )
    const ofGroups = [...this.#groups].map(([name, { start, end }]) => {
      const idle = idleShare(start, end)
      return line(end.atMs - start.atMs, `${name}, with processors ${Math.round(100 * idle)} % idle`)
    })
    const parts = [
      ['Time on the CPU, of the costliest files:', ...slowest.map((time) => lineOf([time], time.file))],
      ['Time on the CPU, of each suite:', ...ofSuites],
      ['Time from the start to the end of each group:', ...ofGroups],
    ]
    console.log(`${parts.flat().join('\n')}\n`)
  }
}
