/** Finds the longest turn of the event loop in our servers. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** Makes our servers record their turns, if they start after this call. */
export function probeTurns(): void {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-turns-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  const { PROCONSUL_NODE_OPTIONS: given = '' } = process.env
  const file = join(folder, 'turns')
  writeFileSync(file, '')
  Object.assign(process.env, {
    PROCONSUL_TURNS: file,
    PROCONSUL_NODE_OPTIONS: `${given} --import=${join(import.meta.dirname, 'turn-probe.ts')}`,
  })
}

/** In processor time. On a busy machine a turn also waits for a core, so the longest by elapsed time follows. */
export function longestTurnSince(beganAtMs: number): string {
  const turns = readFileSync(process.env['PROCONSUL_TURNS'] as string, 'utf8')
    .split('\n')
    .map((line) => line.split(' ').map(Number))
    .filter(([endedAtMs = 0]) => endedAtMs >= beganAtMs)
  const longest = (column: number): string =>
    turns.reduce((most, turn) => Math.max(most, turn[column] as number), 0).toFixed(0)
  return turns.length === 0 ? 'under 10 ms' : `${longest(1)} ms (${longest(2)} elapsed)`
}
