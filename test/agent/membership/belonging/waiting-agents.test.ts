import { expect, test } from 'vitest'
import { WaitingAgents } from '../../../../src/agent/membership/belonging/waiting-agents.ts'
import { ManualClock } from '../../../support/manual-clock.ts'

function server() {
  const clock = new ManualClock()
  const waiting = new WaitingAgents(clock)
  const message = (adopted: string[] = []) => waiting.conditions('51d07be2-0', adopted)[0]?.message
  return { clock, waiting, message }
}

test('hosts that keep asking count once, until they join, are adopted, or stop asking', () => {
  const { clock, waiting, message } = server()
  for (const host of ['a', 'b', 'c', 'restarted']) waiting.note('9f3c41d2', host)
  expect(message()).toBeUndefined()
  clock.advance(5_000)
  for (const host of ['a', 'b', 'c', 'a']) waiting.note('9f3c41d2', host)
  expect(message()).toBe(
    '3 agents of cluster 9f3c41d2 without servers, such as b, asked to join cluster 51d07be2; to accept them, run "proconsul operator adopt 9f3c41d2"',
  )
  expect(message(['9f3c41d2'])).toBeUndefined()
  waiting.forget('b')
  clock.advance(100_000)
  waiting.note('9f3c41d2', 'c')
  expect(message()).toMatch(/^2 agents/)
  clock.advance(100_000)
  expect(message()).toMatch(/^1 agent of/)
  clock.advance(100_000)
  expect(message()).toBeUndefined()
})

test('strangers can neither make the list grow, nor put text into its command', () => {
  const { clock, waiting, message } = server()
  for (const pauseMs of [5_000, 0]) {
    waiting.note('1; rm -r', 'a')
    for (let at = 0; at < 20_000; at++) waiting.note('00000000', `host-${at}`)
    for (let at = 1; at < 100; at++) waiting.note(String(at).padStart(8, '0'), 'a')
    clock.advance(pauseMs)
  }
  expect(message()).toMatch(/^10,?000 agents/)
  expect(message()?.match(/operator adopt/g)).toHaveLength(8)
})
