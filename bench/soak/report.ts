/** What the soak prints. */
import type { Failure } from './outcomes.ts'
import { columns, plateauIn, windowMinutes, type Run } from './verdict.ts'

/** All were printed when they happened. */
const repeatedFailuresMax = 20

export const printRow = (...cells: readonly unknown[]): void => console.log(`| ${cells.join(' | ')} |`)

export function printHead(...cells: readonly string[]): void {
  console.log()
  printRow(...cells)
  printRow(...cells.map(() => '---'))
}

/** Such as 1:05:09.3. */
export const timeOf = (ms: number): string => new Date(ms).toISOString().slice(12, 21)

export function describe({ operation, agent, fromMs, untilMs, error }: Failure): string {
  return `${timeOf(fromMs)} to ${timeOf(untilMs)}, "${operation}", ${agent?.name ?? 'no agent'}: ${error}`
}

export function printGrowth(run: Run): void {
  console.log(`\nMedians of the last two windows of ${windowMinutes(run)} min:`)
  printHead('Agent', ...columns)
  for (const series of run.series) {
    const plateaus = columns.map((column) => plateauIn(run, series, column))
    printRow(
      series.agent,
      ...plateaus.map(({ earlier, later }) => `${earlier.toFixed(1)}, ${later.toFixed(1)}`),
    )
  }
}

export function printLoad({ outcomes: { tallies, unexplained, outages }, notifications }: Run): void {
  printHead('Operation', 'Done', 'Failed by a kill', 'Unexplained')
  const all = { done: 0, expected: 0 }
  for (const [operation, tally] of tallies) {
    printRow(operation, tally.done, tally.expected, tally.unexplained)
    all.done += tally.done
    all.expected += tally.expected
  }
  printRow('all', all.done, all.expected, unexplained.length)
  console.log(`\n${outages.length} kills, ${notifications} notifications`)
  for (const failure of unexplained.slice(0, repeatedFailuresMax))
    console.log(`UNEXPLAINED ${describe(failure)}`)
}
