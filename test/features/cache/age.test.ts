/** All combinations of the parameters that limit the age of an answer, against the tables of the manual. */
import { describe, expect, test } from 'vitest'
import { ask } from '../../support/api-world.ts'
import { TestHost, type Answered, type TestServer } from './world.ts'

/** Limits are in seconds. */
interface Asked {
  readonly query: string
  readonly control: string
  readonly maxStale: number
  readonly maxAge: number
  readonly staleIfError: number
}

const controls = [
  ['', Infinity, 0],
  ['max-age=2', 2, 0],
  ['max-age=600', 600, 0],
  ['max-age=0', 0, 0],
  ['must-revalidate', 0, 0],
  ['max-age=2, stale-if-error=5', 2, 5],
  ['max-age=2, stale-if-error=600', 2, 600],
  ['must-revalidate, stale-if-error=600', 0, 600],
] as const

const combinations: readonly Asked[] = ['', 'stale', 'cached', 'cached&stale'].flatMap((flags) =>
  [Infinity, 3, 600].flatMap((maxStale) =>
    controls.map(([control, maxAge, staleIfError]) => ({
      query: [flags, maxStale < Infinity && `max_stale=${maxStale}s`].filter(Boolean).join('&'),
      control,
      maxStale,
      ...(flags.includes('cached') ? { maxAge, staleIfError } : { maxAge: Infinity, staleIfError: 0 }),
    })),
  ),
)

const isCached = ({ query }: Asked): boolean => query.includes('cached')
const isStale = ({ query }: Asked): boolean => query.includes('stale')
const either = (asked: Asked): boolean => isCached(asked) || isStale(asked)
const nameOf = ({ query, control }: Asked): string => `?${query} [${control}]`
const headersOf = ({ control }: Asked): Record<string, string> =>
  control ? { 'cache-control': control } : {}

const allows = ({ maxStale, maxAge, staleIfError }: Asked, age: number): boolean =>
  age <= Math.min(maxStale, Math.max(maxAge, staleIfError))

/** With what a request must say to get an old answer from a client agent, and from a server. */
const reads = [
  ['/v1/health/service/web?', either, either],
  ['/v1/health/connect/web?', either, either],
  ['/v1/health/state/any?', either, isStale],
  ['/v1/kv/k/?recurse&', isCached, isStale],
  ['/v1/health/service/web?near=n1&', either, either],
  ['/v1/catalog/services?filter=Node!=x&', either, isStale],
  ['/v1/kv/k/?keys&', isCached, isStale],
  ['/v1/query/shop/execute?', isCached, either],
] as const

/** Every read above shows `name` afterwards. */
async function add(server: TestServer, name: string): Promise<void> {
  const Service = { Service: 'web', Port: 80, Tags: [name], Connect: { Native: true } }
  const body = { Node: name, Address: '10.0.0.1', Service, Check: { Name: 'up', Status: 'passing' } }
  expect((await ask(server.api, 'PUT /v1/catalog/register', { body })).text).toBe('true')
  server.setKey(`k/${name}`, '')
}

async function startHost(): Promise<TestHost> {
  const host = new TestHost()
  await add(host.reached, 'n1')
  await ask(host.reached.api, 'POST /v1/query', { body: { Name: 'shop', Service: { Service: 'web' } } })
  return host
}

/** The names of the combinations for which `isWanted` holds. */
async function where(
  read: (asked: Asked) => Promise<Answered>,
  isWanted: (reply: Answered) => boolean,
): Promise<readonly string[]> {
  const replies = await Promise.all(combinations.map(read))
  return combinations.filter((_, at) => isWanted(replies[at] as Answered)).map(nameOf)
}

describe.each(reads)('%s', (target, atClient, atServer) => {
  const readAt = (host: TestHost) => (asked: Asked) => host.get(target + asked.query, '', headersOf(asked))
  const isOk = ({ status }: Answered): boolean => status === 200
  const allowedAt = (age: number, mayBeOld: (asked: Asked) => boolean): readonly string[] =>
    combinations.filter((asked) => mayBeOld(asked) && allows(asked, age)).map(nameOf)

  test('with servers, every combination shows a change after a second', async () => {
    const host = await startHost()
    expect(await where(readAt(host), isOk)).toHaveLength(combinations.length)
    await host.pass()
    await add(host.reached, 'later')
    await host.pass(1_100)
    expect(await where(readAt(host), ({ text }) => !text.includes('later'))).toEqual([])
  })

  test('a read that allows no age shows a change at once', async () => {
    const host = await startHost()
    for (const [at, asked] of combinations.filter(({ maxAge }) => maxAge === 0).entries()) {
      await readAt(host)({ ...asked, control: '' })
      await host.pass()
      await add(host.reached, `later${at}`)
      expect((await readAt(host)(asked)).text, nameOf(asked)).toContain(`later${at}`)
    }
  })

  test.each([1.5, 4, 8])('%d s without servers, a client agent answers within all limits', async (age) => {
    const host = await startHost()
    await where(readAt(host), isOk)
    await host.pass()
    host.connect(undefined)
    await host.pass(age * 1_000)
    expect(await where(readAt(host), isOk)).toEqual(allowedAt(age, atClient))
  })

  test.each([1.5, 4, 8])('%d s without a leader, a server answers within all limits', async (age) => {
    const { reached: server } = await startHost()
    server.loseLeader(age * 1_000)
    const read = (asked: Asked) =>
      ask(server.api, `GET ${target}${asked.query}`, { headers: headersOf(asked) })
    expect(await where(read, isOk)).toEqual(allowedAt(age, atServer))
  })
})

test('a blocking query fails at a server whose state became too old while it waited', async () => {
  const host = await startHost()
  const { reached: server } = host
  const web = 'GET /v1/health/service/web'
  const index = (await ask(server.api, web)).headers['X-Consul-Index']
  const replies = ['max_stale=5s', 'cached'].map((query) =>
    ask(server.api, `${web}?${query}&index=${index}&wait=8s`),
  )
  await host.pass()
  server.loseLeader(8_000)
  await host.pass(9_000)
  const seen = (await Promise.all(replies)).map(({ status, headers }) => [status, headers['Age']])
  expect(seen).toEqual([
    [500, undefined],
    [200, '8'],
  ])
})

test('a last reply is not repeated after a registration through this agent', async () => {
  const host = await startHost()
  const near = '/v1/health/service/web?near=n1&cached'
  await host.get(near)
  await host.pass()
  const body = { Node: 'later', Address: '10.0.0.2', Service: { Service: 'web' } }
  await host.send('PUT /v1/catalog/register', { body })
  expect((await host.get(near)).text).toContain('later')
})
