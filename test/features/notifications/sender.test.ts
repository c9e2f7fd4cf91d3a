/** No message blocks the next, and a receiver that refuses everything loses nothing. */
import { expect, test } from 'vitest'
import { Undelivered } from '../../../src/features/notifications/deliver.ts'
import type { Outgoing } from '../../../src/features/notifications/records.ts'
import { instance } from '../history/world.ts'
import { World } from './world.ts'

const refusal = new Undelivered('status 400', { isRefusal: true })
const isAbout = ({ changes }: Outgoing, name: string): boolean =>
  changes[0]?.serviceName.startsWith(name) ?? false

test('after three refusals, a message goes out shortened', async () => {
  const world = new World({ for: '0s' })
  world.answer = (_message, isShort) => (isShort ? undefined : refusal)
  world.write(instance('web-1', 'critical'))
  expect(await world.after(10)).toEqual(['failure: web-1 critical'])
  expect([world.attempts.length, world.codes]).toEqual([4, []])
})

test('a message is skipped only when a later one is accepted, and the receiver is told', async () => {
  const world = new World({ for: '0s' })
  world.answer = (message) => (isAbout(message, 'web') ? refusal : undefined)
  world.write(instance('web-1', 'critical'))
  expect(await world.after(300)).toEqual([])
  expect(world.notifier.status()).toMatchObject([{ Queued: 1, Skipped: 0 }])
  world.write(instance('db-1', 'critical'))
  expect(await world.read(35)).toEqual([
    expect.stringContaining('db is down'),
    expect.stringMatching(/^\[SKIPPED\].*\n.*"\[CRITICAL\] dc1: web is down, 0 of 1 healthy"/),
  ])
  expect(world.notifier.status()).toMatchObject([
    { Queued: 0, Skipped: 1, LastSkipped: expect.stringContaining('400') },
  ])
  expect(world.codes).toEqual(['notifications-skipped'])
})

test('several refused messages hold up a new one for less than a minute', async () => {
  const world = new World({ for: '0s' })
  world.answer = (message) => (isAbout(message, 'web') ? refusal : undefined)
  for (let at = 0; at < 8; at++) {
    world.write(instance(`web${at}-1`, 'critical'))
    await world.after(20)
  }
  world.write(instance('db-1', 'critical'))
  const events = (await world.messagesAfter(45)).map(({ event }) => event)
  expect(events).toEqual(['failure', ...Array<string>(8).fill('skipped')])
})

test.each([5, 6, 7, 8, 9, 10, 11, 12, 13, 14])(
  'a receiver that refuses its first %i requests gets every message, and the newest last',
  async (count) => {
    const world = new World({ for: '0s' })
    world.isReceiverDown = true
    for (const status of ['warning', 'critical', 'passing'] as const) {
      world.write(instance('web-1', status))
      await world.after(3)
    }
    world.isReceiverDown = false
    let requests = 0
    world.answer = () => (++requests <= count ? refusal : undefined)
    const got = await world.after(300)
    const all = ['failure: web-1 warning', 'failure: web-1 critical', 'recovery: web-1 passing']
    expect(got.slice(-3)).toEqual(all)
    expect(world.notifier.status()).toMatchObject([{ Queued: 0, Skipped: 0 }])
  },
)

test('a refused message does not keep the reminders from Alertmanager', async () => {
  const world = new World({ for: '0s', format: 'alertmanager' })
  world.write(instance('web-1', 'critical'), instance('db-1', 'critical'))
  await world.after(5)
  world.answer = ({ event }) => (event === 'recovery' ? refusal : undefined)
  world.write(instance('web-1', 'passing'))
  expect((await world.messagesAfter(100)).map(({ event }) => event)).toEqual(['reminder', 'skipped'])
})

test('nothing is sent before the time that the receiver asks for', async () => {
  const world = new World({ for: '0s' })
  world.answer = () =>
    world.attempts.length > 1 ? undefined : new Undelivered('429', { retryAfterMs: 120_000 })
  world.write(instance('web-1', 'critical'))
  expect(await world.after(118)).toEqual([])
  expect([await world.after(10), world.attempts.length]).toEqual([['failure: web-1 critical'], 2])
})

test('PagerDuty gets a message for each of a few services', async () => {
  const world = new World({ for: '0s', format: 'pagerduty' })
  const others = Array.from({ length: 4 }, (_, at) => instance(`db${at}-1`, 'critical'))
  world.write(instance('web-1', 'critical'), instance('web-2', 'critical'), ...others)
  expect(await world.after(15)).toHaveLength(5)
})

test('a trial goes past the queue, and tells the answer', async () => {
  const world = new World()
  expect(await world.notifier.test('')).toEqual([
    { Name: 'default', Receiver: 'receiver', Accepted: true, Answer: 'ok' },
  ])
  expect(await world.read(1)).toEqual([expect.stringContaining('[TEST] dc1')])
  world.answer = () => refusal
  expect(await world.notifier.test('default')).toMatchObject([{ Accepted: false, Answer: 'status 400' }])
  expect([await world.notifier.test('other'), world.codes]).toEqual([[], []])
})

test('a watch says when it sees little, or can never match', async () => {
  const world = new World({ filter: 'Status == Critical' })
  world.authorizerOf = async () => ({
    id: '',
    allows: (resource, _access, name) => resource === 'service' || name === 'n0',
    allowsAllBelow: (resource) => resource === 'service',
  })
  world.write(...Array.from({ length: 20 }, (_, at) => instance('web-1', 'passing', { node: `n${at}` })))
  await world.after(7)
  expect(world.notifier.conditions()).toEqual([
    {
      code: 'notifications-limited',
      message: expect.stringMatching(/"Critical", which never matches.*sees 1 of 20 nodes/),
    },
  ])
})
