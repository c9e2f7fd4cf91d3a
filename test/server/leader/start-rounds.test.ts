import { expect, test } from 'vitest'
import { StartRounds } from '../../../src/server/leader/start-rounds.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'

/** Whether each of these hosts has to wait, if they start `apartMs` after each other. */
function waits(hosts: readonly string[], apartMs: number) {
  const clock = new ManualClock()
  const rounds = new StartRounds(clock)
  return hosts.map((host) => {
    clock.advance(apartMs)
    return rounds.enter(host) !== undefined
  })
}

const named = (count: number) => Array.from({ length: count }, (_, at) => `host-${at}`)

test('a storm begins with the tenth host within a second', () => {
  expect(waits(named(12), 100).indexOf(true)).toBe(9)
  expect(waits(named(100), 120)).not.toContain(true)
})

test('a host that goes on with its start does not keep earlier starts in the count', () => {
  const withBusyHost = named(100).flatMap((host) => ['busy', host])
  expect(waits(withBusyHost, 100)).not.toContain(true)
})

test('one host is no storm, however many namespaces it has and however it spells its name', () => {
  const spellings = ['abcd', 'Abcd', 'aBcd', 'abCd', 'abcD', 'ABcd', 'AbCd', 'AbcD', 'aBCd', 'ABCD']
  expect(waits([...spellings, ...spellings], 0)).not.toContain(true)
})

test('the hosts of a round proceed together after 250 ms, and a start after the storm does not wait', async () => {
  const clock = new ManualClock()
  const rounds = new StartRounds(clock)
  const begun: string[] = []
  const enter = (host: string) => void rounds.enter(host)?.then(() => begun.push(host))
  named(10).forEach(enter)
  clock.advance(249)
  enter('late')
  await settle()
  expect([begun, rounds.isWaiting('LATE'), rounds.isWaiting('host-0')]).toEqual([[], true, false])
  clock.advance(1)
  await settle()
  expect([begun, rounds.isWaiting('late')]).toEqual([['host-9', 'late'], false])
  clock.advance(1_000)
  expect(rounds.enter('alone')).toBeUndefined()
})
