import { expect, test } from 'vitest'
import { Backoff } from '../../../src/agent/link/backoff.ts'

function pausesWith(random: number, isRefused: boolean): number[] {
  let nowMs = 0
  const backoff = new Backoff(
    () => nowMs,
    () => random,
  )
  return Array.from({ length: 10 }, () => {
    const failedAtMs = nowMs
    backoff.failed('a', { isRefused })
    while (!backoff.isDue('a')) nowMs += 1
    return nowMs - failedAtMs
  })
}

test('after three failures, the pause is a random part of a limit that doubles', () => {
  expect(pausesWith(1, false)).toEqual([0, 0, 0, 100, 200, 400, 800, 1_600, 2_000, 2_000])
  expect(pausesWith(0.25, false)).toEqual([0, 0, 0, 25, 50, 100, 200, 400, 500, 500])
})

test('a server that was down is found again within half a second', () => {
  expect(Math.max(...pausesWith(1, true))).toBe(500)
})

test('a pause concerns one server, and a success ends it', () => {
  const backoff = new Backoff(
    () => 0,
    () => 1,
  )
  for (let count = 0; count < 5; count++) backoff.failed('a', { isRefused: false })
  expect([backoff.isDue('a'), backoff.isDue('b')]).toEqual([false, true])
  backoff.succeeded('a')
  expect(backoff.isDue('a')).toBe(true)
})

test('only the last attempt tells whether a server refuses connections', () => {
  const backoff = new Backoff()
  const seen = [backoff.wasRefused('a')]
  for (const isRefused of [true, false, true]) {
    backoff.failed('a', { isRefused })
    seen.push(backoff.wasRefused('a'))
  }
  backoff.succeeded('a')
  expect([...seen, backoff.wasRefused('a')]).toEqual([false, true, false, true, false])
})
