import { expect, test } from 'vitest'
import { Cancellation } from '../../src/base/cancellation.ts'
import type { Subject } from '../../src/config/watches.ts'
import { createFollow } from '../../src/follow/follow.ts'
import { followWatch } from '../../src/watch/follow.ts'
import { retryMsOf, WatchPlan } from '../../src/watch/plan.ts'
import { targetOf } from '../../src/watch/subject.ts'

const planFor = (subject: Subject): WatchPlan => new WatchPlan(subject)
const answer = (index: number | string, body: unknown, status = 200) => {
  return { status, index: String(index), body: typeof body === 'string' ? body : JSON.stringify(body) }
}
const services: Subject = { type: 'services' }

test('each type of watch sends its own request', () => {
  const targets = (
    [
      { type: 'key', key: '/a b/c' },
      { type: 'keyprefix', prefix: 'a/' },
      { type: 'services' },
      { type: 'nodes' },
      { type: 'service', service: 'web', tags: ['a', 'b'], passingOnly: true },
      { type: 'checks', service: undefined, state: undefined },
      { type: 'checks', service: 'web', state: undefined },
      { type: 'checks', service: undefined, state: 'critical' },
      { type: 'event', name: undefined },
      { type: 'event', name: 'deploy' },
    ] satisfies Subject[]
  ).map((subject) => targetOf({ subject, datacenter: undefined, stale: false }))
  expect(targets).toEqual([
    '/v1/kv/a%20b/c',
    '/v1/kv/a/?recurse',
    '/v1/catalog/services',
    '/v1/catalog/nodes',
    '/v1/health/service/web?tag=a&tag=b&passing',
    '/v1/health/state/any',
    '/v1/health/checks/web',
    '/v1/health/state/critical',
    '/v1/event/list',
    '/v1/event/list?name=deploy',
  ])
  expect(targetOf({ subject: services, datacenter: 'west', stale: true })).toBe(
    '/v1/catalog/services?dc=west&stale',
  )
})

test('the first answer is reported, then only answers that differ', () => {
  const plan = planFor(services)
  expect(plan.take(answer(5, { web: [] }))).toEqual({ index: '5', payload: '{"web":[]}' })
  expect(plan.take(answer(6, { web: [] }))).toBeUndefined()
  expect(plan.take(answer(7, {}))).toEqual({ index: '7', payload: '{}' })
})

test('after an index decreases, the watch does not report the same content', () => {
  const plan = planFor(services)
  plan.take(answer(50, {}))
  expect(plan.take(answer(7, {}))).toBeUndefined()
})

test('pauses after failures grow up to three minutes', () => {
  expect([1, 2, 3, 4, 5, 6, 7].map((failures) => retryMsOf(failures, new Error('refused')))).toEqual([
    5_000, 20_000, 45_000, 80_000, 125_000, 180_000, 180_000,
  ])
})

test('an error status is treated as a failure', () => {
  expect(() => planFor(services).take(answer(1, 'No cluster leader', 500))).toThrow(
    'Unexpected response code: 500 (No cluster leader)',
  )
})

test('keys have the form that handlers of Consul expect, with exact flags, and absent keys are null', () => {
  const pair = '"Key":"a","Flags":18446744073709551615,"Value":"aGk=","CreateIndex":1,"ModifyIndex":2'
  const told = '{"Key":"a","CreateIndex":1,"ModifyIndex":2,"LockIndex":0,"Flags":18446744073709551615,'
  const body = `[{"LockIndex":0,${pair}}]`
  const value = '"Value":"aGk=","Session":""}'
  expect(planFor({ type: 'key', key: 'a' }).take(answer(2, body))?.payload).toBe(told + value)
  expect(planFor({ type: 'keyprefix', prefix: 'a' }).take(answer(2, body))?.payload).toBe(`[${told}${value}]`)
  expect(planFor({ type: 'key', key: 'a' }).take(answer(2, '', 404))?.payload).toBe('null')
})

test('each event is reported once', () => {
  const plan = planFor({ type: 'event', name: undefined })
  const [one, two, three] = [{ ID: '1' }, { ID: '2' }, { ID: '3' }]
  expect(plan.take(answer(1, []))?.payload).toBe('[]')
  expect(plan.take(answer(900, [one]))?.payload).toBe('[{"ID":"1"}]')
  expect(plan.take(answer(900, [one]))).toBeUndefined()
  expect(plan.take(answer(30, [one, two, three]))?.payload).toBe('[{"ID":"2"},{"ID":"3"}]')
  expect(plan.take(answer(30, [one, two, three]))).toBeUndefined()
})

test('a watch of a service of the agent waits on its hash', async () => {
  const [asked, told] = [[] as string[], [] as string[]]
  const cancellation = new Cancellation()
  const follow = createFollow({
    handler: async ({ path, query }) => {
      const count = asked.push(`${path}?${query}`)
      if (count === 3) cancellation.cancel()
      return { status: 200, headers: { 'X-Consul-Contenthash': `h${count}` }, body: Buffer.from(`${count}`) }
    },
  })
  await followWatch(
    { subject: { type: 'agent_service', serviceId: 'db' }, datacenter: undefined, stale: false },
    {
      follow,
      cancellation,
      report: async ({ index, payload }) => void told.push(`${index} ${payload}`),
      failed: (error) => expect.unreachable(error.message),
    },
  )
  expect(asked).toEqual(['', 'hash=h1', 'hash=h2'].map((query) => `/v1/agent/service/db?${query}`))
  expect(told).toEqual(['0 1', '0 2'])
})
