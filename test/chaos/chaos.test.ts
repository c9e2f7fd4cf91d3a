/** One minute with 3 servers and, with `--full`, one with 5. `npm run chaos` runs for as long as you like. */
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ifFull } from '../support/full.ts'
import { quarrels, type Hold } from './locker.ts'

function chaos(
  servers: number,
  seed: number,
): Promise<{ readonly code: number | null; readonly output: string }> {
  const args = [join(import.meta.dirname, 'main.ts'), '--minutes=1', `--servers=${servers}`, `--seed=${seed}`]
  const run = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  let output = ''
  for (const stream of [run.stdout, run.stderr]) stream.on('data', (chunk) => (output += String(chunk)))
  return new Promise((resolve, reject) => {
    run.on('error', reject)
    run.on('close', (code) => resolve({ code, output }))
  })
}

test('two simultaneous holders of a lock are detected', () => {
  const hold = (lockIndex: number, askedMs: number, untilMs: number): Hold => {
    return { session: `${lockIndex} at ${askedMs}`, lockIndex, askedMs, fromMs: askedMs + 10, untilMs }
  }
  expect(quarrels([hold(2, 200, 300), hold(1, 0, 100), hold(3, 295, 400)])).toEqual([])
  expect(quarrels([hold(1, 0, 100), hold(1, 200, 300)])).toHaveLength(1)
  expect(quarrels([hold(1, 0, 100), hold(2, 50, 300)])).toHaveLength(1)
  expect(quarrels([hold(1, 200, 300), hold(2, 0, 100)])).toHaveLength(1)
})

test.each([[3, 1], ...ifFull([5, 2])] as const)(
  '%i servers keep every promise while hosts, disks and the network fail',
  async (servers, seed) => {
    const { code, output } = await chaos(servers, seed)
    expect(code, output).toBe(0)
  },
)
