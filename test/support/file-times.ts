/** `test/times.tsv`: what each slow test file took in a run of CI. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export interface FileTime {
  /** From the root of the project. */
  readonly file: string
  /** Includes the programs that it starts, but not what Docker's daemon runs for it. */
  readonly cpuMs: number
  readonly elapsedMs: number
}

const root = join(import.meta.dirname, '../..')
const table = join(root, 'test/times.tsv')
const heading = 'CPU s\telapsed s\tfile'
/** Faster files do not matter for the order. */
const elapsedMsMin = 2_000

export function recordedTimes(): FileTime[] {
  const [, ...rows] = readFileSync(table, 'utf8').trim().split(/\r?\n/)
  return rows.map((row) => {
    const [cpu, elapsed, file = ''] = row.split('\t')
    return { file, cpuMs: 1_000 * Number(cpu), elapsedMs: 1_000 * Number(elapsed) }
  })
}

/** Replaces the rows of these files, and keeps those of other `existing` ones. */
export function recordTimes(times: readonly FileTime[], existing: readonly string[]): void {
  const byFile = new Map([...recordedTimes(), ...times].map((time) => [time.file, time]))
  const rows = [...byFile.values()]
    .filter(({ file, elapsedMs }) => elapsedMs >= elapsedMsMin && existing.includes(file))
    .toSorted((a, b) => b.cpuMs - a.cpuMs)
    .map(({ file, cpuMs, elapsedMs }) => [Math.round(cpuMs / 1_000), Math.round(elapsedMs / 1_000), file])
  writeFileSync(table, `${[heading, ...rows.map((row) => row.join('\t'))].join('\n')}\n`)
}
