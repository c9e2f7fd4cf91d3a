import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { withConstant, withSubstitution } from '../../bench/bundles.ts'
import { explains, type Failure, type Outage } from '../../bench/soak/outcomes.ts'
import { fixedRotation } from '../../bench/soak/rotation.ts'
import { shortenedConstants } from '../../bench/soak/shortened.ts'
import { verdictOf, type Run } from '../../bench/soak/verdict.ts'
import { runWith } from './soak-run.ts'

test.each(shortenedConstants)('the soak can shorten %s: %s', (file, name, value) => {
  const source = readFileSync(join(import.meta.dirname, '../../src', file), 'utf8')
  expect(withConstant(source, [file, name, value])).toMatch(new RegExp(`${name}( =|:) ${value}[,\\n]`))
})

test.each(fixedRotation)('the soak can replace in %s: %s', (file, from, to) => {
  const source = readFileSync(join(import.meta.dirname, '../../src', file), 'utf8')
  expect(withSubstitution(source, [file, from, to])).toContain(to)
})

const leaking = (): Run => runWith((minute) => ({ 'data MB': 30 + minute / 15 }))

test('a plateau may follow growth and have peaks, while compiled code still grows', () => {
  const run = runWith((minute) => ({
    'data MB': minute > 55 ? 90 : Math.min(30, 2 * minute),
    'code MB': 15 + minute / 10,
  }))
  expect(verdictOf(run).exitCode).toBe(0)
})

test('a leak of 4 MB an hour fails', () => {
  expect(verdictOf(leaking())).toEqual({
    exitCode: 1,
    text: 'Failed: data MB of server 1 grew from 32.1 to 33.4',
  })
})

test('a window without samples is no plateau', () => {
  const run = runWith((minute) => (minute > 40 ? { 'data MB': NaN } : {}))
  expect(verdictOf(run).text).toBe('Failed: data MB of server 1 was not measured')
})

test('an agent that grows after each restart is on a plateau, whatever the length of the run', () => {
  for (let minutes = 60; minutes < 90; minutes++) {
    const run = runWith((minute) => ({ 'data MB': 20 + 2 * (minute % 10) }), minutes)
    expect(verdictOf(run).exitCode).toBe(0)
  }
})

test('a run that is interrupted, too short or too light has no verdict, with or without growth', () => {
  for (const run of [runWith(), leaking()]) {
    const incomplete = [
      { ...run, isInterrupted: true },
      { ...run, plan: { ...run.plan, minutes: 59 } },
      { ...run, plan: { ...run.plan, rate: 9 } },
    ]
    for (const each of incomplete)
      expect(verdictOf(each)).toEqual({ exitCode: 2, text: expect.stringMatching(/^No verdict/) })
  }
})

test('servers are compared only under one leader', () => {
  const electedAt = (minute: number, run: Run): number =>
    verdictOf({
      ...run,
      leaders: run.leaders.toSpliced(0, minute, ...Array<string>(minute).fill('server 3')),
    }).exitCode
  expect([electedAt(10, runWith()), electedAt(10, leaking())]).toEqual([0, 1])
  expect([electedAt(40, runWith()), electedAt(40, leaking())]).toEqual([2, 2])
})

const outageOf = (agent: string, role: Outage['role']): Outage => ({ agent, role, fromMs: 100, untilMs: 200 })

const failureAt = (name: string, fromMs = 150, untilMs = 160): Failure => ({
  operation: 'put key',
  agent: { name, isServer: name.startsWith('server') },
  fromMs,
  untilMs,
  error: 'refused',
})

test.each([
  ['client 5', 'client', ['client 5']],
  ['server 3', 'follower', ['server 3', 'client 4', 'client 5']],
  ['server 3', 'leader', ['server 1', 'server 3', 'client 4', 'client 5']],
] as const)('the kill of %s as %s explains failures at %j', (killed, role, affected) => {
  const agents = ['server 1', 'server 3', 'client 4', 'client 5']
  expect(agents.filter((name) => explains(outageOf(killed, role), failureAt(name)))).toEqual(affected)
})

test('a kill explains only requests that overlap its outage', () => {
  const outage = outageOf('server 3', 'leader')
  const isExplained = (fromMs: number, untilMs: number): boolean =>
    explains(outage, failureAt('server 3', fromMs, untilMs))
  expect([isExplained(0, 99), isExplained(0, 101)]).toEqual([false, true])
  expect([isExplained(199, 300), isExplained(201, 300)]).toEqual([true, false])
  expect(explains(outage, { ...failureAt('server 3'), agent: undefined })).toBe(false)
})

test('expected failures are counted apart, and a single unexplained one fails the run', () => {
  const run = runWith()
  const { outcomes } = run
  outcomes.outages.push(outageOf('client 5', 'client'))
  outcomes.noteFailure(failureAt('client 5'))
  expect(verdictOf(run).text).toBe('Failed: "put key" never worked')
  for (let count = 0; count < 1_000; count++) outcomes.noteDone('put key')
  expect(verdictOf(run).exitCode).toBe(0)
  outcomes.noteFailure(failureAt('client 4'))
  expect(outcomes.tallies.get('put key')).toEqual({ done: 1_000, expected: 1, unexplained: 1 })
  expect(verdictOf(run)).toEqual({ exitCode: 1, text: 'Failed: failures that no kill explains: 1' })
})
