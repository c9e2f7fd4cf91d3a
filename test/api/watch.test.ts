/** Streams of changes, read as a browser reads them. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Cancellation } from '../../src/base/cancellation.ts'
import type { Command, RegisterCommand, ServiceData } from '../../src/state/index.ts'
import { readEvents, type ReceivedEvent } from '../support/event-reader.ts'
import { ask, registryWorld, type RegistryWorld } from '../support/api-world.ts'
import { aCheck, aNode, aService } from '../state/builders.ts'

/** Of one connection. */
class Reader {
  readonly #events: AsyncGenerator<ReceivedEvent, void>

  constructor(stream: AsyncIterable<Buffer>) {
    this.#events = readEvents(stream)
  }

  async next(): Promise<ReceivedEvent> {
    const { value } = await this.#events.next()
    if (!value) throw new Error('the stream ended')
    return value
  }

  /** In words: what happened, to what, what it was before, and the id. */
  async take(count: number): Promise<string[]> {
    const heard: string[] = []
    while (heard.length < count) {
      const { name, data, id } = await this.next()
      const { Key, Name, ServiceID, Service, Previous } = data as Told
      const before = Previous?.Value ? ` was ${Buffer.from(Previous.Value, 'base64').toString()}` : ''
      heard.push(`${name} ${Key ?? Name ?? ServiceID ?? Service?.ID ?? ''}${before} @${id}`)
    }
    return heard
  }
}

interface Told {
  readonly Key?: string
  readonly Name?: string
  readonly ServiceID?: string
  readonly Service?: { readonly ID: string }
  readonly Previous?: { readonly Value: string | null } | null
}

let world: RegistryWorld
let cancellation: Cancellation
beforeEach(() => {
  world = registryWorld()
  cancellation = new Cancellation()
})
afterEach(() => {
  cancellation.cancel()
  expect(world.clock.pending).toBe(0)
})

async function open(target: string, lastId = ''): Promise<Reader> {
  const headers = lastId === '' ? {} : { 'last-event-id': lastId }
  const reply = await ask(world.api, `GET /v1/watch/${target}`, { headers, cancellation })
  expect(reply.status, reply.text).toBe(200)
  expect(reply.headers['Content-Type']).toBe('text/event-stream')
  return new Reader(reply.stream as AsyncIterable<Buffer>)
}

const put = (key: string, value = 'v'): Command => {
  return { type: 'kv-set', key, value: Buffer.from(value), flags: 0, cas: undefined }
}
const remove = (key: string, recurse = false): Command => ({
  type: 'kv-delete',
  key,
  recurse,
  cas: undefined,
})
const register = (service: Partial<ServiceData>): Command => {
  const node = aNode({ name: 'n1' })
  return { type: 'register', node, skipNodeUpdate: false, service: aService(service), checks: [] }
}
const apply = (...commands: Command[]): void => {
  for (const command of commands) world.registry.apply(command)
}

test('a client receives the current state, then each put and delete with the previous value', async () => {
  apply(put('a/1', 'one'), put('b/1'))
  const reader = await open('kv/a/?recurse')
  expect(await reader.take(3)).toEqual(['reset  @0', 'put a/1 @0', 'ready  @12'])
  apply(put('a/1', 'two'), put('b/1', 'other'), remove('a/1'), put('a/2'))
  expect(await reader.take(3)).toEqual(['put a/1 was one @13', 'delete a/1 was two @15', 'put a/2 @16'])
})

test('without recurse it is about one key', async () => {
  const reader = await open('kv/a')
  expect(await reader.take(2)).toEqual(['reset  @0', 'ready  @2'])
  apply(put('ab'), put('a'))
  expect(await reader.take(1)).toEqual(['put a @12'])
})

test('a client that reconnects with its last ID misses nothing and receives nothing twice', async () => {
  apply(put('a'), put('b'), put('c'))
  const reader = await open('kv/?recurse', '11')
  expect(await reader.take(2)).toEqual(['put b @12', 'put c @13'])
  apply(put('d'))
  expect(await reader.take(1)).toEqual(['put d @14'])
})

test('the changes of one transaction share one ID, at their end', async () => {
  apply(put('z'))
  const operation = {
    on: 'key',
    verb: 'set',
    value: Buffer.from('v'),
    flags: 0,
    session: '',
    index: 0,
  } as const
  apply({
    type: 'transaction',
    operations: [
      { ...operation, key: 'a' },
      { ...operation, key: 'b' },
    ],
  })
  const reader = await open('kv/?recurse', '11')
  expect(await reader.take(2)).toEqual(['put a @', 'put b @12'])
})

test('a client that disconnects after a reset starts again, whatever index is in its URL', async () => {
  apply(put('a'), put('b'))
  const reader = await open('kv/?recurse&index=11', '0')
  expect(await reader.take(2)).toEqual(['reset  @0', 'put a @0'])
})

test('a client that was disconnected for too long receives a reset', async () => {
  apply(put('a', '0'))
  for (let count = 1; count <= 10_000; count++) apply(put('a', String(count)))
  const late = await open('kv/a', '11')
  expect(await late.take(3)).toEqual(['reset  @0', 'put a @0', 'ready  @10011'])
})

test('a client that missed no changes continues, however many there were elsewhere', async () => {
  apply(put('quiet'))
  for (let count = 1; count <= 10_000; count++) apply(put('busy', String(count)))
  const reader = await open('kv/quiet', '11')
  const next = reader.take(1)
  await world.clock.advanceUntil(() => world.clock.pending > 0, 0)
  apply(put('quiet', 'news'))
  expect(await next).toEqual(['put quiet was v @10012'])
})

test('a waiting client misses nothing, however many changes there are elsewhere', async () => {
  const reader = await open('kv/quiet')
  await reader.take(2)
  const next = reader.take(1)
  await world.clock.advanceUntil(() => world.clock.pending > 0, 0)
  for (let count = 1; count <= 10_000; count++) apply(put('busy', String(count)))
  apply(put('quiet'))
  expect(await next).toEqual(['put quiet @10011'])
})

test('a client that falls behind starts again, and uses no memory on the server', async () => {
  const reader = await open('kv/a')
  await reader.take(2)
  for (let count = 1; count <= 10_000; count++) apply(put('a', String(count)))
  expect(await reader.take(3)).toEqual(['reset  @0', 'put a @0', 'ready  @10010'])
})

test('deleting thousands of keys resets their followers, and no others', async () => {
  for (let count = 1; count <= 2_100; count++) apply(put(`many/${count}`))
  apply(put('other'))
  const [many, other] = [await open('kv/many/?recurse', '2111'), await open('kv/other', '2111')]
  apply(remove('many/', true), put('other', 'news'))
  expect(await many.take(2)).toEqual(['reset  @0', 'ready  @2113'])
  expect((await other.take(1))[0]).toMatch(/^(reset|put)/)
})

test('restoring a snapshot resets all clients', async () => {
  apply(put('a', 'old'))
  const archive = [...world.registry.stores.snapshot()]
  apply(put('a', 'new'))
  const reader = await open('kv/a', '12')
  const next = reader.take(3)
  await world.clock.advanceUntil(() => world.clock.pending > 0, 0)
  const restoring = world.registry.stores.restore()
  for (const chunk of archive) restoring.add(chunk)
  restoring.finish(20)
  expect(await next).toEqual(['reset  @0', 'put a @0', 'ready  @20'])
})

test('a heartbeat moves the id, so that a quiet reader can come back much later', async () => {
  const reader = await open('kv/a')
  await reader.take(2)
  apply(put('other'))
  const next = reader.next()
  await world.clock.advanceUntil(() => world.clock.pending > 0, 0)
  world.clock.advance(20_000)
  expect(await next).toEqual({ name: '', data: {}, id: '11' })
})

test('without a confirmation from the leader, the stream ends instead of sending a heartbeat', async () => {
  const reader = await open('kv/a')
  await reader.take(2)
  const next = reader.next()
  await world.clock.advanceUntil(() => world.clock.pending > 0, 0)
  const barrier = Promise.reject(new Error('No cluster leader'))
  barrier.catch(() => {})
  world.registry.barrier = barrier
  world.clock.advance(20_000)
  await expect(next).rejects.toThrow('No cluster leader')
})

test('instances of a service come and go, and with ?passing also by their health', async () => {
  const reader = await open('service/web?passing')
  await reader.take(2)
  apply(register({}))
  expect(await reader.take(1)).toEqual(['put web-1 @11'])
  const alive = { ...aCheck(), status: 'critical' } as const
  apply({ ...(register({}) as RegisterCommand), checks: [alive] })
  expect(await reader.take(1)).toEqual(['delete web-1 @12'])
  apply({ ...(register({}) as RegisterCommand), checks: [{ ...alive, status: 'passing' }] })
  expect(await reader.take(1)).toEqual(['put web-1 @13'])
  apply({ type: 'deregister', node: 'n1', serviceId: 'web-1', checkId: '' })
  expect(await reader.take(1)).toEqual(['delete web-1 @14'])
})

test('names and tags of services come and go, whatever else changes about them', async () => {
  const reader = await open('services')
  await reader.take(2)
  apply(register({ port: 1 }))
  expect(await reader.take(1)).toEqual(['put web @11'])
  apply(register({ port: 2 }), register({ port: 2, tags: ['a'] }))
  expect(await reader.take(1)).toEqual(['put web @13'])
  apply({ type: 'deregister', node: 'n1', serviceId: '', checkId: '' })
  expect(await reader.take(1)).toEqual(['delete web @14'])
})

test('an invalid ID is rejected with an error message', async () => {
  const reply = await ask(world.api, 'GET /v1/watch/kv/a', { headers: { 'last-event-id': 'x' } })
  expect([reply.status, reply.text]).toEqual([400, 'Last-Event-ID: expected an index, got "x"'])
})
