import { execFile } from 'node:child_process'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { ApiError, Client, ConnectionError, type ClientSettings } from '../../sdk/src/index.ts'
import { eventsIn } from '../../sdk/src/api/streams.ts'

type Answer = (request: IncomingMessage, response: ServerResponse) => void

/** An agent that gives these answers, one after the other, and the last one again and again. */
async function agentWith(answers: readonly Answer[], settings: ClientSettings = {}) {
  const requests: string[] = []
  const server = createServer((request, response) => {
    const answer = answers[Math.min(requests.length, answers.length - 1)]
    requests.push(`${request.method} ${request.url}`)
    answer?.(request, response)
  })
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => {
    server.closeAllConnections()
    server.close()
  })
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const problems: Error[] = []
  const onProblem = (error: Error): void => void problems.push(error)
  return { client: new Client({ address, onProblem, ...settings }), requests, problems }
}

const json = (body: unknown, index?: number): Answer => {
  const headers = index === undefined ? {} : { 'X-Consul-Index': index }
  return (_, response) => void response.writeHead(200, headers).end(JSON.stringify(body))
}
const fails =
  (status: number, text: string): Answer =>
  (_, response) =>
    void response.writeHead(status).end(text)
const hangUp: Answer = ({ socket }) => void socket.destroy()

test('a write is repeated only if nothing was changed', async () => {
  const noLeader = await agentWith([fails(500, 'No cluster leader'), json(true)])
  expect(await noLeader.client.kv.set('a', 'b')).toBe(true)
  expect(noLeader.requests.length).toBe(2)
  const broken = await agentWith([hangUp, json(true)])
  await expect(broken.client.kv.set('a', 'b')).rejects.toBeInstanceOf(ConnectionError)
  expect(broken.requests.length).toBe(1)
  const read = await agentWith([hangUp, json(['dc1'])])
  expect(await read.client.catalog.datacenters()).toEqual(['dc1'])
})

test('errors have the codes of Proconsul, also if Consul sends only a text', async () => {
  const { client } = await agentWith([fails(500, 'No cluster leader')], { retryMs: 0 })
  const error = await client.status.leader().catch((reason: unknown) => reason)
  expect(error).toBeInstanceOf(ApiError)
  expect(error).toMatchObject({ status: 500, code: 'raft.no-leader', message: 'No cluster leader' })
})

test('an agent that does not answer in time is an error', async () => {
  const { client } = await agentWith([() => {}], { timeoutMs: 50, retryMs: 0 })
  await expect(client.agent.self()).rejects.toThrow('no response within 50 ms')
})

test('a read is sent when it is awaited, and only once', async () => {
  const { client, requests } = await agentWith([json(['dc1'], 7)])
  const read = client.catalog.datacenters()
  expect(requests).toEqual([])
  expect(await read).toEqual(['dc1'])
  expect(await read.reply()).toMatchObject({ data: ['dc1'], index: 7, hasLeader: true })
  expect(requests).toEqual(['GET /v1/catalog/datacenters'])
})

test('a watch waits for changes, skips repeated answers, and starts again when the index goes back', async () => {
  const answers = [json(['a'], 5), json(['a'], 6), json(['b'], 7), json(['c'], 3), json(['d'], 4)]
  const { client, requests, problems } = await agentWith([...answers, hangUp, hangUp, json(['e'], 9)])
  const seen: unknown[] = []
  for await (const names of client.catalog.datacenters()) {
    seen.push(...names)
    if (names[0] === 'e') break
  }
  expect(seen).toEqual(['a', 'b', 'c', 'd', 'e'])
  const indexes = requests.map((line) => /index=(\d+)/.exec(line)?.[1])
  expect(indexes).toEqual([undefined, '5', '6', '7', undefined, '4', undefined, undefined])
  expect(problems).toMatchObject([{ message: expect.stringContaining('socket hang up') as string }])
})

test('a watch of keys continues where its connection broke', async () => {
  const key = (name: string, index: number): string =>
    JSON.stringify({ Key: name, Value: null, Flags: 0, LockIndex: 0, CreateIndex: index, ModifyIndex: index })
  const begins = `id: 0\nevent: reset\ndata: {}\n\nevent: put\ndata: ${key('a', 4)}\n\nid: 5\nevent: ready\ndata: {}\n\n`
  const places: unknown[] = []
  const sends =
    (text: string): Answer =>
    (request, response) => {
      places.push(request.headers['last-event-id'])
      // What is in transit arrives before the connection breaks.
      response.write(text, () => setImmediate(() => request.socket.destroy()))
    }
  const { client } = await agentWith([sends(begins), sends(`id: 6\nevent: put\ndata: ${key('b', 6)}\n\n`)])
  const seen: unknown[] = []
  for await (const { changes, cursor } of client.watchKeys('')) {
    seen.push([cursor, ...changes.map((change) => change.key)])
    if (cursor === 6) break
  }
  expect(seen).toEqual([
    [5, 'a'],
    [6, 'b'],
  ])
  expect(places).toEqual([undefined, '5'])
})

test('names in paths and parameters arrive as they are', async () => {
  const { client, requests } = await agentWith([json(null)])
  await client.kv.get('a b/ü?#%')
  await client.kv.get('/a//../b')
  await client.health.service('a/b', { tags: ['x&y', 'z'], nodeMeta: { rack: '1' }, passing: true })
  expect(requests).toEqual([
    'GET /v1/kv/a%20b/%C3%BC%3F%23%25',
    'GET /v1/kv/%2Fa%2F%2F%2E%2E%2Fb',
    'GET /v1/health/service/a%2Fb?passing&tag=x%26y&tag=z&node-meta=rack%3A1',
  ])
})

test('wrong addresses and names are refused before anything is sent', () => {
  expect(() => new Client({ address: 'ftp://a' })).toThrow('"ftp://a" is not the address of an agent')
  const client = new Client({ address: '127.0.0.1:1' })
  expect(() => client.kv.deleteAll('')).toThrow('must not be empty')
  expect(() => client.kv.get('')).toThrow('must not be empty')
})

test('server-sent events arrive whole, and comments only confirm their place', async () => {
  async function* lines() {
    yield* [
      'id: 1',
      'event: put',
      'data: {"a":',
      'data: 1}',
      '',
      ': nothing new',
      'id: 9',
      '',
      'event: put',
      'data: x',
    ]
  }
  const seen = []
  for await (const event of eventsIn(lines())) seen.push(event)
  expect(seen).toEqual([
    { id: '1', name: 'put', data: '{"a":1}' },
    { id: '9', name: '', data: '' },
  ])
})

test('closing the client lets a request in progress finish', async () => {
  const { client } = await agentWith([
    (request, response) => {
      client.close()
      json(true)(request, response)
    },
  ])
  expect(await client.kv.set('a', 'b')).toBe(true)
})

test.each(["register({ name: 'web', address: '127.0.0.1', port: 80, check() {} })", 'zone()'])(
  'a process with nothing else to do waits for %s',
  async (call) => {
    // Blocking queries get no response.
    const { client } = await agentWith([
      (request, response) => request.url?.includes('wait=') || json({})(request, response),
    ])
    const program = `
    import { Client } from '${new URL('../../sdk/src/index.ts', import.meta.url).href}'
    await new Client({ address: '${client.http.target.address}' }).${call}
    console.log('done')`
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program])
    expect(stdout).toBe('done\n')
  },
)

test('tags narrow a list of checks, together with a filter', async () => {
  const { client, requests } = await agentWith([json([])])
  const options = { tags: ['v1', 'a b'], filter: 'Node == a or Node == b' }
  await client.health.checks('web', options)
  await client.health.state('critical', options)
  const filter = '(Node == a or Node == b) and "v1" in ServiceTags and "a b" in ServiceTags'
  const sent = requests.map((line) => new URLSearchParams(line.split('?')[1]).get('filter'))
  expect(sent).toEqual([filter, filter])
})
