import { expect, test } from 'vitest'
import { Pacer } from '../../../src/features/cache/server/pacer.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'

function server(namespaceCount: number) {
  const clock = new ManualClock()
  const pacer = new Pacer(clock, () => namespaceCount)
  const sent: string[] = []
  const wake = (namespace: string, streams: number): void => {
    for (let count = 0; count < streams; count++) pacer.add(namespace, () => (sent.push(namespace), 1))
  }
  /** Lets this many periods begin, and sends all that may be sent in them. */
  const pass = async (periods = 0): Promise<void> => {
    for (let left = periods; ; left--) {
      for (let turn = 0; turn < 20; turn++) await settle()
      if (left === 0) return
      clock.advance(100)
    }
  }
  const sentIn = (namespace: string): number => sent.filter((each) => each === namespace).length
  return { clock, pacer, sent, wake, pass, sentIn }
}

test.each([1, 11, 257])('the only busy one of %i namespaces sends 5,000 messages a second', async (count) => {
  const { wake, pass, sent } = server(count)
  wake('dev', 6_000)
  await pass(9)
  expect(sent).toHaveLength(5_000)
})

test('ten busy namespaces together send as much as one, in equal parts', async () => {
  const { wake, pass, sentIn } = server(11)
  const names = Array.from({ length: 10 }, (_, at) => `n${at}`)
  for (const name of names) wake(name, 1_000)
  await pass(9)
  expect(names.map(sentIn)).toEqual(names.map(() => 500))
})

test('a turn of the event loop sends 64 messages, however many namespaces are busy', async () => {
  const { wake, sent } = server(11)
  for (let at = 0; at < 10; at++) wake(`n${at}`, 100)
  await new Promise((resume) => setImmediate(resume))
  expect(sent).toHaveLength(64)
})

test('prod does not wait for a period that a storm in dev has used up, and dev pays for that', async () => {
  const { wake, pass, sentIn } = server(3)
  wake('dev', 10_000)
  await pass()
  wake('prod', 30)
  await pass()
  expect([sentIn('dev'), sentIn('prod')]).toEqual([500, 30])
  await pass(1)
  expect(sentIn('dev')).toBe(970)
})

test('overdrafts do not raise the rate', async () => {
  const { wake, pass, sent, sentIn } = server(2)
  wake('dev', 10_000)
  for (let period = 0; period < 10; period++) {
    await pass()
    wake('prod', 400)
    await pass(1)
  }
  expect(sent.length).toBeLessThanOrEqual(11 * 500 + 250)
  expect(sentIn('prod')).toBeGreaterThanOrEqual(10 * 250)
})

test('a stream that is removed does not send, and leaves no timer', async () => {
  const { clock, pacer, pass } = server(2)
  const send = (): number => expect.unreachable()
  pacer.add('dev', send)
  pacer.remove('dev', send)
  await pass(1)
  expect(clock.pending).toBe(0)
})

test('a message for several streams counts once in its period, and for each of them in its turn', async () => {
  const { pacer, pass } = server(1)
  let messages = 0
  for (let count = 0; count < 600; count++) pacer.add('dev', () => (messages++, 4))
  await new Promise((resume) => setImmediate(resume))
  expect(messages).toBe(16)
  await pass()
  await pass()
  expect(messages).toBe(500)
})
