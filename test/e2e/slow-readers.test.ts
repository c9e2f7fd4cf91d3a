/** A server with 256 MiB, whose every readable route is asked for its largest answer by many clients that read nothing. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { get, type IncomingMessage } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { MiB } from '../../src/formats/bytes.ts'
import { keptMemory, withMemoryProbe } from '../support/agent-memory.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { Http2Client } from '../support/http2-client.ts'
import { httpsSettings } from '../support/https-settings.ts'
import { claimNet } from '../support/loopback-net.ts'
import { routes } from '../support/routes.ts'
import { many } from './large-requests.ts'

/** What an agent gets in a container of 256 MiB. */
const limitMiB = 192
const root = '11111111-2222-3333-4444-555555555555'
const headers = { 'x-consul-token': root }
const folder = mkdtempSync(join(tmpdir(), 'proconsul-slow-'))
const host = `${await claimNet()}.1`
const https = httpsSettings(host, folder)
const server = new AgentProcess(host, 'server', [
  '-server',
  '-bootstrap',
  `-data-dir=${join(folder, 'data')}`,
  `-hcl=${https.hcl}`,
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${root}" } }`,
])
const container = '--import=data:text/javascript,process.constrainedMemory=()=>268435456'
server.environment = {
  PROCONSUL_NODE_OPTIONS: `${withMemoryProbe['PROCONSUL_NODE_OPTIONS']} ${container} --max-old-space-size=${limitMiB}`,
}

async function ask(method: string, path: string, body?: string | object): Promise<string> {
  const text = typeof body === 'object' ? JSON.stringify(body) : (body ?? null)
  const response = await fetch(`http://${host}:8500${path}`, { method, headers, ...(text && { body: text }) })
  const answer = await response.text()
  expect(response.status, `${path}: ${answer.slice(0, 200)}`).toBe(200)
  return answer
}

async function gauge(name: string): Promise<number | undefined> {
  const { Gauges } = JSON.parse(await ask('GET', '/v1/agent/metrics')) as {
    Gauges: { Name: string; Value: number }[]
  }
  return Gauges.find(({ Name }) => Name.endsWith(name))?.Value
}

const Meta = Object.fromEntries(many(4, (at) => [`key${at}`, 'm'.repeat(500)]))

beforeAll(async () => {
  await server.start()
  await eventually('the server takes writes', () => ask('PUT', '/v1/kv/alive'))
  for (let at = 0; at < 26; at++) await ask('PUT', `/v1/kv/web/${at}`, 'v'.repeat(500_000))
  for (let batch = 0; batch < 15; batch++) {
    const operations = many(40, (at) => {
      const Node = batch + at === 0 ? 'web' : `node-${batch}-${at}`
      return [
        { Node: { Verb: 'set', Node: { Node, Address: '127.0.0.1', Meta } } },
        { Service: { Verb: 'set', Node, Service: { ID: 'web', Service: 'web', Meta } } },
        {
          Check: { Verb: 'set', Check: { Node, CheckID: 'up', ServiceID: 'web', Output: 'o'.repeat(2_000) } },
        },
      ]
    })
    await ask('PUT', '/v1/txn', operations.flat())
  }
})

afterAll(async () => {
  await server.kill()
  rmSync(folder, { recursive: true })
})

/** Resolves with the head of the response, and reads no further. */
const begin = (path: string): Promise<IncomingMessage> =>
  new Promise((resolve, reject) =>
    get({ host, port: 8500, path, headers, agent: false }, resolve).on('error', reject),
  )

/** Infinite for a stream, and negative for an error. */
async function lengthOf(target: string): Promise<number> {
  const response = (await begin(target)).destroy()
  return response.statusCode === 200 ? Number(response.headers['content-length'] ?? Infinity) : -1
}

/** Where the route takes a filter, each reader has its own, so that they cannot share an answer. */
async function largestOf(pattern: string): Promise<{ length: number; targetOf(reader: number): string }> {
  const paths = (pattern.endsWith('/') ? ['', 'web', 'any'] : ['']).map((name) => `${pattern}${name}?recurse`)
  const lengths = await Promise.all(paths.map(lengthOf))
  const length = Math.max(...lengths)
  const path = paths[lengths.indexOf(length)] as string
  for (const field of length > MiB ? ['Node.Node', 'Node', 'Name'] : []) {
    const targetOf = (reader: number): string => `${path}&filter=${field}!=reader${reader}`
    if ((await lengthOf(targetOf(0))) > MiB) return { length, targetOf }
  }
  return { length, targetOf: () => path }
}

/** What the system cannot take back, and kills a container for. Only Linux tells. */
function watchPeakMiB(): () => number {
  let peakMiB = 0
  const sample = (): void => {
    const [, kiB] = /RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${server.pid}/status`, 'latin1')) ?? []
    peakMiB = Math.max(peakMiB, Number(kiB) / 1_024)
  }
  const timer = process.platform === 'linux' ? setInterval(sample, 20) : undefined
  onTestFinished(() => clearInterval(timer))
  return () => peakMiB
}

test('the server keeps no more than its limit, keeps leading, and answers small requests', async () => {
  const peakMiB = watchPeakMiB()
  const patterns = routes.all.filter(({ method }) => method === 'GET').map(({ pattern }) => pattern)
  const largest = []
  for (const pattern of patterns) largest.push(await largestOf(pattern))
  const targets = largest.flatMap(({ length, targetOf }) => many(length > MiB ? 18 : 2, targetOf))
  const termOf = async (): Promise<unknown> => JSON.parse(await ask('GET', '/v1/agent/self')).Stats.raft.term
  const term = await termOf()

  // With HTTP/2, the buffers of the kernel take nothing off the server.
  const clients = many(8, () => new Http2Client(`https://${host}:8501`, { ca: https.ca }))
  // Before the load, under which a handshake may time out.
  for (const client of clients) await client.request('GET', '/v1/status/leader')
  const responses: IncomingMessage[] = []
  const statuses = await Promise.all(
    targets.map(async (target, at) => {
      if (at % 3 === 0) return (responses[at] = await begin(target)).statusCode
      const stream = (clients[at % clients.length] as Http2Client).begin('GET', target, headers).end()
      return new Promise((resolve) =>
        stream.on('response', (head) => resolve(head[':status'])).on('close', resolve),
      )
    }),
  )
  expect(statuses).toEqual(expect.arrayContaining([200, 429]))
  expect(statuses).not.toContain(undefined)
  expect(await gauge('memory.answers_bytes')).toBeGreaterThan(0)
  // Streams for which there is no memory take a moment to be closed.
  await eventually('objects and buffers fit into the limit', async () => {
    const { heap, buffers } = await keptMemory(server.pid)
    expect((heap + buffers) / MiB).toBeLessThan(limitMiB)
    return true
  })
  expect(await ask('PUT', '/v1/kv/alive', 'yes')).toBe('true')
  expect(await ask('GET', '/v1/kv/alive?raw')).toBe('yes')
  expect(Number(term)).toBeGreaterThan(0)
  expect(await termOf()).toBe(term)
  expect(peakMiB()).toBeLessThan(256)

  for (const client of clients) client.close()
  responses.forEach((response) => response.destroy())
  for (const owner of ['answers', 'lists', 'requests'])
    await eventually(`${owner} hold nothing`, async () => (await gauge(`memory.${owner}_bytes`)) === 0)
})
