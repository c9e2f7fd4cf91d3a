import { expect, test } from 'vitest'
import type { EventFeed, ReceivedEvent } from '../../src/ports/events.ts'
import { callOf } from '../../src/api/call.ts'
import { list } from '../../src/api/v1/events.ts'
import { Cancellation } from '../../src/base/cancellation.ts'
import { ask, isForLeader, registryWorld } from '../support/api-world.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { classify } from '../support/routes.ts'

test('an event is fired with its filters, and answered as Consul shows it', async () => {
  const { api, registry } = registryWorld()
  const reply = await ask(api, 'PUT /v1/event/fire/deploy?node=c.*&service=web&tag=v1', { body: 'hello' })
  const id = registry.newId()
  const filters = { NodeFilter: 'c.*', ServiceFilter: 'web', TagFilter: 'v1' }
  expect(reply.json).toEqual({
    ID: id,
    Name: 'deploy',
    Payload: 'aGVsbG8=',
    ...filters,
    Version: 1,
    LTime: 0,
  })
  expect(registry.fired).toEqual([
    {
      id,
      name: 'deploy',
      payload: Buffer.from('hello'),
      nodeFilter: 'c.*',
      serviceFilter: 'web',
      tagFilter: 'v1',
    },
  ])
  expect((await ask(api, 'PUT /v1/event/fire/empty')).json).toMatchObject({ Payload: null })
})

test.each([
  ['', 400, 'Missing name'],
  ['x?tag=a', 500, 'Cannot provide tag filter without service filter'],
  ['x?node=[', 500, 'Invalid node filter: error parsing regexp: missing closing ]: `[`'],
  ['x?service=a&tag=(?=b)', 500, 'Invalid tag filter: error parsing regexp: '],
])('%s fails as in Consul', async (target, status, text) => {
  const { api, registry } = registryWorld()
  const reply = await ask(api, `PUT /v1/event/fire/${target}`)
  expect(reply).toMatchObject({ status, text: expect.stringContaining(text) })
  expect(registry.fired).toEqual([])
})

test('any server fires events, also while none leads', () => {
  const request = {
    method: 'PUT',
    namespace: 'default',
    path: '/v1/event/fire/x',
    query: '',
    headers: {},
    body: Buffer.alloc(0),
  }
  expect(isForLeader({ ...request, cancellation: new Cancellation() })).toBe(false)
})

/** An agent to which events come when the test says so. */
class Listening {
  readonly clock = new ManualClock()
  readonly #events: ReceivedEvent[] = []
  readonly #listeners = new Set<(event: ReceivedEvent) => void>()
  readonly feed: EventFeed = {
    recent: () => this.#events,
    onUserEvent: (listener) => {
      this.#listeners.add(listener)
      return () => this.#listeners.delete(listener)
    },
  }

  get waiting(): number {
    return this.#listeners.size
  }

  hear(id: string, name: string): void {
    const filters = { nodeFilter: '', serviceFilter: '', tagFilter: '' }
    const event = { id, name, payload: Buffer.alloc(0), ...filters, lTime: this.#events.length + 1 }
    this.#events.push(event)
    for (const listener of this.#listeners) listener(event)
  }

  async list(query = '', cancellation = new Cancellation()): Promise<{ index: string; names: string[] }> {
    const request = classify({
      method: 'GET',
      namespace: 'default',
      path: '/v1/event/list',
      query,
      headers: {},
      body: Buffer.alloc(0),
      cancellation,
    })
    const context = { events: this.feed, clock: this.clock }
    const { headers, body } = await list(context, callOf(request))
    const events = JSON.parse(body.toString()) as { Name: string }[]
    return { index: headers['X-Consul-Index'] as string, names: events.map(({ Name }) => Name) }
  }
}

/** As real Consul numbers them. */
const [first, second] = [
  { id: 'd6cb4aa5-44e4-89b4-920c-577a9ac59883', index: '4955962762286141751' },
  { id: '2654e469-f969-4874-36ec-fb0f55d43cf4', index: '1204747426166830208' },
]

test('events are listed oldest first, with an index derived from the last ID', async () => {
  const agent = new Listening()
  expect(await agent.list()).toEqual({ index: '1', names: [] })
  agent.hear(first.id, 'deploy')
  expect(await agent.list()).toEqual({ index: first.index, names: ['deploy'] })
  agent.hear(second.id, 'restart')
  expect(await agent.list()).toEqual({ index: second.index, names: ['deploy', 'restart'] })
  expect(await agent.list('name=deploy')).toEqual({ index: first.index, names: ['deploy'] })
})

test('a list waits for another event with that name, the end of the wait time, or a disconnect', async () => {
  const agent = new Listening()
  agent.hear(first.id, 'deploy')
  const waiting = agent.list(`name=deploy&index=${first.index}`)
  agent.hear('00000000-0000-0000-0000-000000000005', 'restart')
  expect(agent.waiting).toBe(1)
  agent.hear(second.id, 'deploy')
  expect(await waiting).toEqual({ index: second.index, names: ['deploy', 'deploy'] })

  const late = agent.list(`name=deploy&index=${second.index}&wait=10s`)
  agent.clock.advance(10_000)
  expect(await late).toMatchObject({ index: second.index })

  const cancellation = new Cancellation()
  const given = agent.list(`name=deploy&index=${second.index}`, cancellation)
  cancellation.cancel()
  await given
  expect(agent.waiting).toBe(0)
})

test('an invalid index or wait time is rejected, even if the request would not wait', async () => {
  const agent = new Listening()
  await expect(agent.list('index=x')).rejects.toThrow('Invalid index')
  await expect(agent.list('wait=x')).rejects.toThrow('Invalid wait time')
})

test('a request with another index, even a higher one, returns immediately', async () => {
  const agent = new Listening()
  agent.hear(first.id, 'deploy')
  expect(await agent.list('index=9955962762286141751')).toMatchObject({ index: first.index })
})
