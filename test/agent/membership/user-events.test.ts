/** One real pool that hears itself. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { systemClock } from '../../../src/agent/system-clock.ts'
import {
  announceLeader,
  fireEvent,
  followEvents,
  onNewLeader,
} from '../../../src/agent/membership/user-events.ts'
import type { EventFeed, UserEvent } from '../../../src/ports/events.ts'
import { silentLogger as log } from '../../../src/base/logger.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { startPool, type GossipPool } from '../../../src/gossip/index.ts'
import { aService } from '../../state/builders.ts'

const id = 'fedfb4de-af2a-e4a6-981c-88d6a4bcb3c4'
const event: UserEvent = {
  id,
  name: 'deploy',
  payload: Buffer.from('abc'),
  nodeFilter: '',
  serviceFilter: '',
  tagFilter: '',
}

let pool: GossipPool
let feed: EventFeed
let orders: string[]

beforeEach(async () => {
  const address = { bindHost: '127.0.55.1', bindPort: 0, advertiseHost: '127.0.55.1', advertisePort: 0 }
  const settings = {
    name: 'c1',
    tags: {},
    snapshotFile: undefined,
    rejoinAfterLeave: false,
    refuse: () => undefined,
  }
  pool = await startPool({ clock: systemClock, random: seededRandom(1), log }, { ...settings, ...address })
  const services = new Map([['web-1', aService({ id: 'web-1', name: 'web', tags: ['v1'] })]])
  orders = []
  feed = followEvents({
    moves: { add: () => () => {} },
    pool,
    local: { services: () => services },
    log,
    execute: (order) => orders.push(order.toString()),
  })
})
afterEach(() => pool.stop())

const names = (): string[] => feed.recent().map(({ name }) => name)

test('an event comes back as it was fired, with its place in time', () => {
  const heard: string[] = []
  feed.onUserEvent(({ name }) => heard.push(name))
  fireEvent(pool, event)
  fireEvent(pool, { ...event, name: 'empty', payload: Buffer.alloc(0) })
  expect(feed.recent()).toEqual([
    { ...event, lTime: 1 },
    { ...event, name: 'empty', payload: Buffer.alloc(0), lTime: 2 },
  ])
  expect(heard).toEqual(['deploy', 'empty'])
})

test('events of real Consul agents are decoded', () => {
  const captured =
    '85a24944d92466656466623464652d616632612d653461362d393831632d383864366134626362336334a16ea66465706c6f79' +
    'a26e66a3632e2aa170c403616263a17601'
  pool.fireEvent({ name: 'consul:event:deploy', payload: Buffer.from(captured, 'hex'), coalesce: false })
  expect(feed.recent()).toEqual([{ ...event, nodeFilter: 'c.*', lTime: 1 }])
})

test.each([
  ['the name of the node', { nodeFilter: '^c\\d' }, { nodeFilter: '^d' }],
  ['a service', { serviceFilter: '^web$' }, { serviceFilter: 'db' }],
  ['a service by its id', { serviceFilter: 'web-1' }, { serviceFilter: 'web-2' }],
  ['a tag of a service', { serviceFilter: 'w', tagFilter: 'v1' }, { serviceFilter: 'w', tagFilter: 'v2' }],
  ['a pattern', {}, { nodeFilter: '(?=c)' }],
])('events match nodes by %s', (_what, matching, other) => {
  fireEvent(pool, { ...event, name: 'for us', ...matching })
  fireEvent(pool, { ...event, name: 'for others', ...other })
  expect(names()).toEqual(['for us'])
})

test("payloads that are not Consul's events are ignored, whatever they contain", () => {
  const payloads = ['', 'c1', 'dfffffffff', '85a24944', '81a24944a178', 'a3616263', 'c0'].map((hex) =>
    Buffer.from(hex, 'hex'),
  )
  for (const payload of payloads) pool.fireEvent({ name: 'consul:event:x', payload, coalesce: false })
  pool.fireEvent({ name: 'deploy', payload: Buffer.from('from serf'), coalesce: false })
  expect(names()).toEqual([])
})

test('remote exec requests are not listed as events, and only run where they match', () => {
  fireEvent(pool, { ...event, name: '_rexec', payload: Buffer.from('for c1') })
  fireEvent(pool, { ...event, name: '_rexec', payload: Buffer.from('for others'), nodeFilter: '^x$' })
  expect(names()).toEqual([])
  expect(orders).toEqual(['for c1'])
})

test('the latest 256 are kept', () => {
  for (let count = 1; count <= 300; count++) fireEvent(pool, { ...event, name: `e${count}` })
  expect(names()).toEqual(Array.from({ length: 256 }, (_, at) => `e${at + 45}`))
})

test('agents notice a new leader', () => {
  let heard = 0
  onNewLeader(pool, () => heard++)
  announceLeader(pool)
  fireEvent(pool, event)
  expect(heard).toBe(1)
  expect(names()).toEqual(['deploy'])
})
