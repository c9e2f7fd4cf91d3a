import { describe, expect, test } from 'vitest'
import { LinkLost } from '../../../src/agent/link/index.ts'
import { type ApiReply, type ApiRequest, replyOf } from '../../../src/ports/request.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { failure } from '../../../src/base/failure.ts'
import { settle } from '../../support/settle.ts'
import { clientAgent, done, request } from './client-agent.ts'

test('the loss of a server is logged once, however often a client agent looks for another', async () => {
  let isUp = true
  const ask = async (address: string): Promise<ApiReply> => {
    if (!isUp) throw new LinkLost(address, { unsent: true })
    return done
  }
  const { handle, clock, warnings } = clientAgent({ servers: ['s1', 's2'], ask })
  expect((await handle(request)).status).toBe(200)
  isUp = false
  let status: number | undefined
  void handle(request).then((reply) => (status = reply.status))
  await clock.advanceUntil(() => status !== undefined)
  expect(status).toBe(500)
  expect(warnings).toEqual(['server lost, switching to another'])
})

test.each([
  { what: 'stops', loss: { unsent: true, reached: true } },
  { what: 'hangs until it is given up', loss: { unsent: false } },
])(
  'a read goes on at another server when its own one $what, however long it waited there',
  async ({ loss }) => {
    const asked: string[] = []
    const lose = Promise.withResolvers<ApiReply>()
    const ask = async (address: string): Promise<ApiReply> => {
      asked.push(address)
      return asked.length === 1 ? lose.promise : done
    }
    const { handle, clock } = clientAgent({ servers: ['s1', 's2', 's3'], ask })
    const reply = handle({ ...request, query: 'index=7' })
    clock.advance(200_000)
    lose.reject(new LinkLost('s1:8300', loss))
    expect(await reply).toBe(done)
    expect(new Set(asked).size).toBe(2)
  },
)

test('a client agent leaves a server that lags behind its leader, but not for the lag of another datacenter', async () => {
  const asked: string[] = []
  const old = { ...done, headers: { 'X-Consul-Knownleader': 'true', 'X-Consul-Lastcontact': '8000' } }
  const { handle } = clientAgent({
    servers: ['s1', 's2', 's3'],
    ask: async (address) => (asked.push(address), address === asked[0] ? old : done),
  })
  for (const query of ['stale&dc=west', 'stale', 'stale', 'stale']) await handle({ ...request, query })
  expect(asked.map((address) => address === asked[0])).toEqual([true, true, false, false])
})

test.each([
  { afterMs: 13_000, status: 500, what: 'fails if its reply stalls the next connection too' },
  { afterMs: 60_000, status: 200, what: 'outlasts servers that are lost one after the other' },
])('a blocking query $what', async ({ afterMs, status }) => {
  let attempts = 0
  const { handle, clock } = clientAgent({
    servers: ['s1', 's2', 's3'],
    async ask(address) {
      if (++attempts === 3) return done
      clock.advance(afterMs)
      throw new LinkLost(address, { unsent: false })
    },
  })
  expect((await handle({ ...request, query: 'index=7' })).status).toBe(status)
})

test('a client agent stays with its server when it is another datacenter that has no leader', async () => {
  const asked = new Set<string>()
  const { handle, warnings } = clientAgent({
    servers: ['s1', 's2', 's3'],
    async ask(address, { query }) {
      asked.add(address)
      return query === '' ? done : replyOf(failure('raft.no-leader'))
    },
  })
  for (const query of ['', 'dc=west', '']) await handle({ ...request, query })
  expect(asked.size).toBe(1)
  expect(warnings).toEqual([])
})

test('a client that disconnects from a stream is noticed immediately', async () => {
  const released = Promise.withResolvers<void>()
  const { handle, clock } = clientAgent({
    servers: ['s1'],
    async ask(_, { cancellation }) {
      cancellation.onCancel(released.resolve)
      return { ...done, stream: (async function* () {})() }
    },
  })
  const cancellation = new Cancellation()
  expect(await handle({ ...request, cancellation })).toHaveProperty('stream')
  clock.advance(300)
  expect(clock.pending).toBe(0)
  cancellation.cancel()
  await released.promise
})

test('a client agent respects its rate limit, and the error names the setting', async () => {
  let rate = { perSecond: 2, burst: 3 }
  const { handle, clock, telemetry } = clientAgent({
    servers: ['s1'],
    ask: async () => done,
    rate: () => rate,
  })
  const statuses = async (count: number): Promise<number[]> => {
    const replies = Array.from({ length: count }, () => handle(request))
    return (await Promise.all(replies)).map(({ status }) => status)
  }
  expect(await statuses(4)).toEqual([200, 200, 200, 429])
  expect((await handle(request)).body.toString()).toBe(
    'RPC rate limit exceeded: this agent sends at most 2 requests per second to servers (limits.rpc_rate)',
  )
  clock.advance(1_000)
  expect(await statuses(3)).toEqual([200, 200, 429])
  expect(telemetry.meter('client.rpc.exceeded')).toMatchObject({ total: { count: 3 } })
  rate = { perSecond: Infinity, burst: 0 }
  expect(await statuses(2)).toEqual([200, 200])
})

test('a client agent without servers waits for one, but immediately reports that it knows no leader', async () => {
  const { handle, clock } = clientAgent({ servers: [], ask: async () => done })
  const answered: string[] = []
  for (const path of ['/v1/status/leader', '/v1/kv/a']) {
    void handle({ ...request, path }).then(() => answered.push(`${path} after ${clock.nowMs()} ms`))
  }
  await clock.advanceUntil(() => answered.length === 2)
  expect(answered).toEqual(['/v1/status/leader after 50 ms', '/v1/kv/a after 7000 ms'])
})

test('a request to an unresponsive server times out, unless it is a blocking query', async () => {
  const cancelled: string[] = []
  const { handle, clock } = clientAgent({
    servers: ['s1'],
    ask: (_, { path, query, cancellation }) =>
      new Promise((resolve) => {
        cancellation.onCancel(() => {
          if (path === request.path) cancelled.push(query)
          resolve({ status: 499, headers: {}, body: Buffer.alloc(0) })
        })
      }),
  })
  const caller = new Cancellation()
  const waiting = handle({ ...request, query: 'index=7', cancellation: caller })
  const answered = handle(request)
  clock.advance(60_000)
  expect((await answered).body.toString()).toContain('60 s (limits.rpc_client_timeout)')
  expect(cancelled).toEqual([''])
  caller.cancel()
  expect((await waiting).status).toBe(499)
  expect(clock.pending).toBe(0)
})

test('a server whose stream ended between two requests is only used again if there is no other', async () => {
  const asked: string[] = []
  const { handle, clock, lose } = clientAgent({
    servers: ['s1', 's2', 's3'],
    async ask(address) {
      asked.push(address)
      return done
    },
  })
  const next = async (): Promise<string> => {
    await handle(request)
    return asked.at(-1) as string
  }
  const first = await next()
  lose(first)
  const second = await next()
  lose(second)
  const third = await next()
  expect(new Set([first, second, third]).size).toBe(3)
  lose(third)
  await next()
  clock.advance(200_000)
  await next()
  await settle()
  expect(await next()).toBe(first)
})

describe('writes', () => {
  const write: ApiRequest = { ...request, method: 'PUT' }

  /** Servers that forward writes to the leader, and a client agent whose own server does not lead. */
  function cluster() {
    const asked: string[] = []
    const state = { leader: '', down: '' }
    const agent = clientAgent({
      servers: ['s1', 's2', 's3'],
      async ask(address, { method }) {
        const id = address.slice(0, 2)
        if (id === state.down) throw new LinkLost(address, { unsent: true })
        asked.push(id)
        state.leader ||= id === 's1' ? 's2' : 's1'
        if (method === 'GET') return done
        return { ...done, appliedIndex: 7, ...(id !== state.leader && { leader: state.leader }) }
      },
    })
    return { ...agent, asked, state }
  }

  test('go directly to the leader once it is known and connected, and reads stay where they are', async () => {
    const { handle, asked, state } = cluster()
    for (let time = 0; time < 33; time++) await handle(write)
    const [own] = asked
    expect(new Set(asked.splice(0))).toEqual(new Set([own]))
    for (const each of [write, request, write]) await handle(each)
    expect(asked).toEqual([state.leader, own, state.leader])
  })

  test('find a new leader through the old one', async () => {
    const { handle, asked, state } = cluster()
    for (let time = 0; time < 34; time++) await handle(write)
    const old = state.leader
    state.leader = 's3'
    for (let time = 0; time < 3; time++) await handle(write)
    expect(asked.slice(34)).toEqual([old, asked[0], 's3'])
  })

  test('go through another server when the leader is lost', async () => {
    const { handle, state } = cluster()
    for (let time = 0; time < 34; time++) await handle(write)
    state.down = state.leader
    state.leader = 's3'
    expect((await handle(write)).status).toBe(200)
  })

  test('that are rare do not keep a connection to the leader', async () => {
    const { handle, asked, clock } = cluster()
    for (let time = 0; time < 4; time++) {
      for (let burst = 0; burst < 20; burst++) await handle(write)
      clock.advance(15_000)
    }
    expect(new Set(asked).size).toBe(1)
  })
})

test('after waiting in vain at a server that is cut off, a request goes to the new leader', async () => {
  let cutOff: string | undefined
  const ask = async (address: string, { path }: ApiRequest): Promise<ApiReply> => {
    cutOff ??= address
    const leader = cutOff === 's1:8300' ? 's2:8300' : 's1:8300'
    if (path === '/v1/status/leader')
      return { ...done, body: Buffer.from(address === cutOff ? '""' : `"${leader}"`) }
    if (address !== cutOff) return done
    await new Promise<void>((resolve) => clock.after(7_000, resolve))
    return replyOf(failure('raft.no-leader'))
  }
  const { handle, clock } = clientAgent({ servers: ['s1', 's2', 's3'], ask })
  let status: number | undefined
  void handle({ ...request, method: 'PUT' }).then((reply) => (status = reply.status))
  await clock.advanceUntil(() => status !== undefined)
  expect(status).toBe(200)
})
