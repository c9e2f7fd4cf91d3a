/** What people see at receivers that keep state between requests. */
import { expect, test } from 'vitest'
import { seededRandom } from '../../../src/base/random.ts'
import { serviceState } from '../../../src/features/history/states.ts'
import { bodyOf, Undelivered } from '../../../src/features/notifications/deliver.ts'
import { timelineOf } from '../../../src/features/notifications/evidence.ts'
import type { CheckStatus, Command } from '../../../src/state/index.ts'
import { check, crash, instance, removal } from '../history/world.ts'
import { Alertmanager, Chat, PagerDuty, type Mock } from './receivers.ts'
import { during, node, watchOf, World } from './world.ts'

const all = (status: CheckStatus, ...ids: readonly number[]): Command[] =>
  ids.map((id) => instance(`web-${id}`, status))
const disk = (status: CheckStatus): Command => check({ id: 'disk', serviceId: 'web-1', status })
/** Long enough that nothing flaps. */
const calm = 620

function connected(mock: Mock, fields: object): { world: World; refusals: string[] } {
  const [world, watch, refusals] = [new World(fields), watchOf(fields), [] as string[]]
  world.answer = (message, isShort) => {
    const nowMs = world.nowMs()
    const refusal = mock.take(bodyOf(watch, message, { datacenter: 'dc1', nowMs, isShort }), nowMs)
    if (refusal !== undefined) refusals.push(refusal)
    return undefined
  }
  return { world, refusals }
}

function paged(fields: object = {}): { world: World; pager: PagerDuty } {
  const pager = new PagerDuty()
  const { world } = connected(pager, { format: 'pagerduty', for: '5s', ...fields })
  world.write(...all('passing', 1, 2, 3))
  return { world, pager }
}

const down = '[CRITICAL] dc1: web is down, 0 of 3 healthy'

test('PagerDuty pages for each outage, although a warning stands', async () => {
  const { world, pager } = paged()
  await during(world, disk('warning'), 20, ...all('critical', 1, 2, 3), 20, ...all('passing', 1, 2, 3), 20)
  expect([...pager.alerts.values()]).toMatchObject([{ severity: 'warning' }])
  await during(world, ...all('critical', 1, 2, 3), 20, ...all('passing', 1, 2, 3), disk('passing'), 20)
  expect([pager.pages.slice(1), pager.alerts.size]).toEqual([[down, down], 0])
})

test('PagerDuty pages for an outage after a return with warnings', async () => {
  const { world, pager } = paged({ filter: 'Status == critical' })
  await during(world, ...all('critical', 1, 2, 3), 20, ...all('warning', 1, 2, 3), 20)
  await during(world, ...all('critical', 1, 2, 3), 20)
  expect(pager.pages.filter((page) => page === down)).toHaveLength(2)
  expect(pager.alerts.size).toBe(1)
})

test('PagerDuty pages each time that a degraded service goes down, and never when it improves', async () => {
  const { world, pager } = paged()
  const outage = [...all('critical', 2, 3), 20, ...all('passing', 2), 20, ...all('passing', 3), 20]
  await during(world, ...all('critical', 1), 20, ...outage)
  expect(pager.alerts.size).toBe(1)
  await during(world, ...outage, ...all('passing', 1), 20)
  expect(pager.pages).toEqual(['[CRITICAL] dc1: web is degraded, 2 of 3 healthy', down, down])
  expect(pager.alerts.size).toBe(0)
})

test('PagerDuty pages once for an outage that takes several messages', async () => {
  const { world, pager } = paged()
  await during(world, ...all('critical', 1, 2, 3), 20, instance('web-4', 'critical'), 20)
  await during(world, ...[1, 2, 3, 4].map((id) => crash(`web-${id}`)), 20)
  expect(pager.pages).toEqual([down])
})

test('PagerDuty pages for an outage that waited behind the recovery from the last one', async () => {
  const { world, pager } = paged()
  await during(world, ...all('critical', 1, 2, 3), 20)
  world.isReceiverDown = true
  await during(world, ...all('passing', 1, 2, 3), 20, ...all('critical', 1, 2, 3), 20)
  world.isReceiverDown = false
  await world.after(40)
  expect([pager.pages, pager.alerts.size]).toEqual([[down, down], 1])
})

test('PagerDuty has one alert for a dead host, and pages when its service fails elsewhere', async () => {
  const { world, pager } = paged()
  const elsewhere = (status: CheckStatus): Command => instance('web-4', status, { node: 'n2' })
  await during(world, node('critical'), 20, elsewhere('passing'), 20, elsewhere('critical'), 20)
  expect(pager.pages).toEqual([
    '[CRITICAL] dc1: node n1, with 1 service (1 down)',
    '[CRITICAL] dc1: web is down, 0 of 4 healthy',
  ])
  await during(world, elsewhere('passing'), node('passing'), calm)
  expect(pager.alerts.size).toBe(0)
})

test('a refused recovery is not the last message about a service that is down again under another ID', async () => {
  const chat = new Chat(60)
  const { world } = connected(chat, { format: 'slack', for: '0s' })
  await during(world, ...all('critical', 1), 5)
  const accept = world.answer
  let isRepaired = false
  world.answer = (message, isShort) => {
    isRepaired ||= message.changes[0]?.serviceId === 'web-2'
    return isRepaired ? accept(message, isShort) : new Undelivered('status 500', { isRefusal: true })
  }
  await during(world, ...all('passing', 1), 3, removal({ serviceId: 'web-1' }), ...all('critical', 2), 100)
  expect([isRepaired, chat.lastWord('web')]).toEqual([true, 'down'])
})

const mocks = {
  pagerduty: () => new PagerDuty(),
  alertmanager: () => new Alertmanager(),
  slack: () => new Chat(60),
  teams: () => new Chat(60),
  dingtalk: () => new Chat(20),
  wecom: () => new Chat(20),
  feishu: () => new Chat(100),
}

test.each(Object.entries(mocks).map(([format, mockOf], seed) => ({ format, mockOf, seed })))(
  '$format shows each lasting outage and return, through elections, restores and its own failures',
  async ({ format, mockOf, seed }) => {
    const random = seededRandom(seed + 1)
    const pick = <T>(...items: readonly T[]): T => items[random.below(items.length)] as T
    const [mock, fields] = [mockOf(), { format, for: '3s', recovery_for: '3s' }]
    const { world, refusals } = connected(mock, fields)
    const judged = new Set<string>()
    for (let step = 0; step < 30; step++) {
      world.isReceiverDown = random.below(6) === 0
      for (let count = 1 + random.below(3); count > 0; count--) {
        const id = pick('web-1', 'web-2')
        const status = pick<CheckStatus>('passing', 'passing', 'critical', 'critical', 'warning')
        await during(world, pick(instance(id, status), instance(id, status), crash(id)), pick(0, 2, 8))
      }
      const event = random.below(8)
      if (event === 0) world.elect([watchOf(fields)])
      if (event === 1) world.restore([...world.state.snapshot()])
      const waited = world.isReceiverDown ? 60 : 25
      world.isReceiverDown = false
      await world.after(step % 5 === 4 ? calm : waited)
      const timeline = timelineOf(world.state, 'web')
      const state = timeline ? serviceState(timeline) : ''
      judged.add(state)
      if (state === 'down' || state === 'gone') expect(mock.isAlarmed('web', world.nowMs())).toBe(true)
      if (mock instanceof Chat && (state === 'passing' || state === 'degraded') && step % 5 === 4)
        expect(mock.isAlarmed('web')).toBe(false)
    }
    await during(world, ...all('passing', 1, 2), calm)
    expect([mock.isAlarmed('web', world.nowMs()), refusals]).toEqual([false, []])
    expect(judged.has('down') || judged.has('gone')).toBe(true)
  },
)
