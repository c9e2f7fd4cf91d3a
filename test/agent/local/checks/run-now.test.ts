import { expect, test } from 'vitest'
import { holdCheck } from '../../../../src/agent/local/checks/held-check.ts'
import { LiveCheck } from '../../../../src/agent/local/checks/live-check.ts'
import type { Probe } from '../../../../src/agent/local/probes/probe.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { aDefinition } from '../builders.ts'

/** The first regular run is due after 5 s. Each run takes 100 ms and reports when it began. */
function started() {
  const clock = new ManualClock()
  const startMs = clock.nowMs()
  const runs: number[] = []
  const probe: Probe = (done) => {
    const atMs = clock.nowMs() - startMs
    runs.push(atMs)
    return clock.after(100, () => done({ status: 'passing', output: String(atMs) }))
  }
  const action = { kind: 'tcp', address: '', intervalMs: 10_000, timeoutMs: 1_000 } as const
  const ignore = (): void => {}
  const random = { next: () => 0.5, below: () => 0 }
  const check = new LiveCheck(
    { clock, random, probe, onResult: ignore, onExpired: ignore, onGivenUp: ignore },
    holdCheck(aDefinition(action, { name: 'web' })),
  )
  check.start('critical')
  return { clock, runs, check }
}

test('a requested run starts at once, and the next one follows an interval later', async () => {
  const { clock, runs, check } = started()
  const result = check.runNow()
  clock.advance(15_000)
  expect(await result).toMatchObject({ output: '0' })
  expect(runs).toEqual([0, 10_000])
})

test('a request never gets the result of a run that began before it', async () => {
  const { clock, check } = started()
  clock.advance(5_050)
  const result = check.runNow()
  clock.advance(2_000)
  expect(await result).toMatchObject({ output: '6000' })
})

test('any number of requests start one run a second', () => {
  const { clock, runs, check } = started()
  for (let ms = 0; ms < 2_500; ms++) {
    void check.runNow()
    clock.advance(1)
  }
  expect(runs).toEqual([0, 1_000, 2_000])
})

test('a check that stops answers those who wait, and leaves no timer', async () => {
  const { clock, check } = started()
  const running = check.runNow()
  clock.advance(50)
  const waiting = check.runNow()
  check.stop()
  expect(await Promise.all([running, waiting, check.runNow()])).toEqual([undefined, undefined, undefined])
  expect(clock.pending).toBe(0)
})
