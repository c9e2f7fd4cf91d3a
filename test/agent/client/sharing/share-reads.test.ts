import { buffer } from 'node:stream/consumers'
import { describe, expect, test } from 'vitest'
import { renewMs } from '../../../../src/agent/client/sharing/watch.ts'
import type { ApiRequest } from '../../../../src/ports/request.ts'
import { World, type Program } from './world.ts'

const web = '/v1/health/service/web'
const many = (count: number, ask: (at: number) => Program): Program[] =>
  Array.from({ length: count }, (_, at) => ask(at))
const statuses = (programs: readonly Program[]) => programs.map(({ reply }) => reply?.status)
const texts = (programs: readonly Program[]): ReadonlySet<string | undefined> =>
  new Set(programs.map(({ reply }) => reply?.body.toString().trim()))

describe('plain reads', () => {
  test('those of one turn share a question, and a later one does not wait for it', async () => {
    const world = new World()
    world.delayMs = () => 100
    const first = many(50, () => world.ask(web))
    await world.pass(150)
    world.write()
    const later = world.ask(web)
    await world.pass(200)
    expect([texts(first), texts([later])]).toEqual([new Set(['a 1']), new Set(['a 2'])])
    expect(world.questions).toHaveLength(2)
  })

  test.each<[string, string, Partial<ApiRequest>]>([
    ['another token', web, { headers: { 'x-consul-token': 'b' } }],
    ['another header', web, { headers: { 'x-consul-token': 'a', 'cache-control': 'max-age=0' } }],
    ['another datacenter', `${web}?dc=west`, {}],
    ['another order', `${web}?near=n1`, {}],
    ['another mode', `${web}?stale`, {}],
  ])('a read with %s has its own question', async (_, target, more) => {
    const world = new World()
    world.ask(web)
    world.ask(target, 'a', more)
    await world.pass()
    expect(world.questions).toHaveLength(2)
  })

  test.each<[string, string, object]>([
    ['prepared queries', '/v1/query/q/execute', {}],
    ['endless streams', '/v1/watch/kv/a', {}],
    ['files', '/v1/snapshot', {}],
    ['writes', '/v1/kv/a', { method: 'PUT' }],
    ['requests of the agent itself', web, { caller: undefined }],
    ['invalid indexes', `${web}?index=x`, {}],
    ['invalid waits', `${web}?index=1&wait=soon`, {}],
    ['escaped names', `${web}?%69ndex=1`, {}],
  ])('%s reach the server as they are', (_, target, more) => {
    const world = new World()
    const programs = many(2, () => world.ask(target, 'a', more))
    expect(
      world.questions.map(({ cancellation }, at) => cancellation === programs[at]?.cancellation),
    ).toEqual([true, true])
  })

  test('a question ends when its last reader disconnects', async () => {
    const world = new World()
    world.delayMs = () => 100
    const programs = many(2, () => world.ask(web))
    await world.pass()
    const ended = programs.map(({ cancellation }) => {
      cancellation.cancel()
      return world.questions[0]?.cancellation.cancelled
    })
    expect(ended).toEqual([false, true])
  })
})

describe('blocking queries', () => {
  test('200 that arrive one by one with different waits cost two questions and one body', async () => {
    const world = new World()
    const programs: Program[] = []
    for (let at = 0; at < 200; at++) {
      programs.push(world.ask(`${web}?index=1&wait=${10_000 + at}ms`))
      await world.pass(10)
    }
    expect(world.waiting).toBe(1)
    world.write()
    await world.pass()
    expect(texts(programs)).toEqual(new Set(['a 2']))
    expect([world.questions.length, world.bodies.length]).toEqual([2, 1])
  })

  test('one that joins while the answer is under way does not get that answer', async () => {
    const world = new World()
    world.delayMs = () => 100
    const first = world.ask(`${web}?index=1`)
    await world.pass(150)
    world.write()
    await world.pass(50)
    world.write()
    const late = world.ask(`${web}?index=1`)
    await world.pass(300)
    expect([texts([first]), texts([late])]).toEqual([new Set(['a 2']), new Set(['a 3'])])
  })

  test('each gets its own timeout, and timeouts that are close share a question', async () => {
    const world = new World()
    const asked = [2_000, 500, 8_000, 4_000, 4_010, 4_020]
    const programs = asked.map((waitMs) => world.ask(`${web}?index=1&wait=${waitMs}ms`))
    await world.pass(9_000)
    for (const [at, waitMs] of asked.entries()) {
      expect(programs[at]?.answeredAtMs).toBeGreaterThanOrEqual(waitMs)
      expect(programs[at]?.answeredAtMs).toBeLessThanOrEqual((waitMs * 17) / 16 + 10)
    }
    expect(world.questions.map(({ query }) => query)).toEqual([
      'index=1&wait=2000ms',
      '',
      'index=1&wait=6000ms',
      '',
    ])
  })

  test('the first may disconnect, and the last takes the question along', async () => {
    const world = new World()
    const [first, second] = many(2, () => world.ask(`${web}?index=1`)) as [Program, Program]
    first.cancellation.cancel()
    await world.pass()
    expect([statuses([first, second]), world.waiting]).toEqual([[499, undefined], 1])
    second.cancellation.cancel()
    expect([world.waiting, world.clock.pending]).toEqual([0, 0])
  })

  test('a revoked token that joins is refused when the question is renewed', async () => {
    const world = new World()
    const first = world.ask(`${web}?index=1`)
    await world.pass()
    world.revoked.add('a')
    const late = world.ask(`${web}?index=1`)
    await world.pass(renewMs, 1_000)
    expect(statuses([first, late])).toEqual([403, 403])
  })

  test('a restore wakes all, although the index is the same', async () => {
    const world = new World()
    const programs = many(3, () => world.ask(`${web}?index=1`))
    await world.pass(100)
    world.restore()
    await world.pass()
    expect(texts(programs)).toEqual(new Set(['a 2']))
  })

  test('the failure of a question does not end those that arrived after it', async () => {
    const world = new World()
    const programs = many(3, () => world.ask(`${web}?index=1`))
    await world.pass()
    world.loseLeader()
    await world.pass()
    world.write()
    await world.pass()
    expect(statuses(programs)).toEqual([500, 200, 200])
  })
})

describe('bodies', () => {
  async function read(world: World, target = web): Promise<Buffer | undefined> {
    const program = world.ask(target)
    await world.pass()
    return program.reply?.body
  }

  test('an unchanged one is the same buffer, and is sent once', async () => {
    const world = new World()
    expect(await read(world)).toBe(await read(world))
    expect(world.bodies).toHaveLength(1)
  })

  test('another one with the same index and length is sent', async () => {
    const world = new World()
    await read(world)
    world.restore()
    expect(await read(world)).toEqual(world.bodyFor('a', 2))
  })

  test('the least recently used are dropped, and a question whose body is gone is asked again', async () => {
    const world = Object.assign(new World(), { bodyBytes: 4_000_000 })
    await read(world)
    const watcher = world.ask(`${web}?index=1&wait=1s`)
    for (const name of ['a', 'b', 'c', 'd']) await read(world, `/v1/kv/${name}`)
    await world.pass(1_000, 500)
    expect(watcher.reply?.body.equals(world.bodyFor('a'))).toBe(true)
    expect(world.bodies).toHaveLength(6)
  })

  test.each([
    ['yes', 1],
    ['broken once', 2],
  ] as const)('a stream is collected for several readers; streams: %s', async (streams, questions) => {
    const world = Object.assign(new World(), { streams })
    const programs = many(3, () => world.ask(web))
    await world.pass(10)
    expect(texts(programs)).toEqual(new Set(['a 1']))
    expect(world.questions).toHaveLength(questions)
  })

  test('each reader gets its own stream of a very long one, and can end it', async () => {
    const world = Object.assign(new World(), { streams: 'yes' as const, bodyBytes: 5_000_000 })
    const programs = many(2, () => world.ask(web))
    await world.pass()
    const bodies = await Promise.all(
      programs.map(({ reply }) => buffer(reply?.stream as AsyncIterable<Buffer>)),
    )
    expect(bodies.map(({ length }) => length)).toEqual([5_000_000, 5_000_000])
    programs[0]?.cancellation.cancel()
    expect(world.questions.map(({ cancellation }) => cancellation.cancelled)).toEqual([true, false])
  })
})
