/** Watches between real processes: a server that is killed and comes back, and a client agent. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, run } from '../support/agent-process.ts'
import { readEvents } from '../support/event-reader.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-watches-'))
const configuration = join(folder, 'watches.json')
const server = new AgentProcess(`${net}.1`, 's1', [
  '-server',
  '-bootstrap-expect=1',
  `-data-dir=${join(folder, 's1')}`,
  '-hcl=connect { enabled = true }',
])
const client = new AgentProcess(`${net}.2`, 'c1', [
  `-data-dir=${join(folder, 'c1')}`,
  `-retry-join=${net}.1`,
  `-config-file=${configuration}`,
])

const heard = join(folder, 'heard')
/** What handlers sent here, in the order in which it came. */
const sent: string[] = []
const receiver = createServer((request, response) => {
  let body = ''
  request.on('data', (chunk) => (body += String(chunk)))
  request.on('end', () => {
    sent.push(`${request.method} ${request.url} ${request.headers['x-own']} ${body}`)
    response.end()
  })
})

beforeAll(async () => {
  await new Promise<void>((resolve) => receiver.listen(0, `${net}.9`, resolve))
  const path = `http://${net}.9:${(receiver.address() as AddressInfo).port}/hook`
  const handler = {
    handler_type: 'http',
    http_handler_config: { path, method: 'PUT', header: { 'X-Own': ['1'] } },
  }
  const watches = [
    { type: 'services', ...handler },
    {
      type: 'event',
      name: 'deploy',
      args: ['sh', '-c', `echo "$CONSUL_INDEX" >> ${heard}; cat >> ${heard}`],
    },
  ]
  writeFileSync(configuration, JSON.stringify({ watches }))
  // One that finds no server at first asks again after longer and longer pauses.
  await server.start()
  await client.start()
  await eventually('the client has joined', async () => {
    return (await client.get<unknown[]>('/v1/catalog/nodes')).length === 2
  })
})
afterAll(async () => {
  await Promise.all([client.kill(), server.kill()])
  receiver.close()
  rmSync(folder, { recursive: true })
})
const showOutput = (): void => onTestFailed(() => console.log(server.output, client.output))

test('handlers of the configuration run at the start and at each change, and not for a reload', async () => {
  showOutput()
  await eventually('the first', () => sent.length > 0)
  for (let count = 0; count < 5; count++) await client.put('/v1/agent/reload')
  await client.put('/v1/agent/service/register', { Name: 'web', Tags: ['blue'] })
  await eventually('the change', () => sent.some((line) => line.includes('web')))
  expect(new Set(sent).size).toBe(sent.length)
  expect(sent.at(-1)).toBe('PUT /hook 1 {"consul":[],"web":["blue"]}')
})

test('a program gets each event once', async () => {
  showOutput()
  const told = async (): Promise<string> => readFileSync(heard, 'utf8')
  await eventually('the program ran at the start', told)
  await client.put('/v1/event/fire/deploy', 'v2')
  await eventually('it was told', async () => (await told()).includes('deploy'))
  await client.put('/v1/event/fire/deploy', 'v3')
  await eventually(
    'it was told again',
    async () => (await told()).match(/"Name":"deploy".*\n/g)?.length === 2,
  )
  expect(await told()).toMatch(/^1\n\[\]\n\d+\n\[\{.*\}\]\n\d+\n\[\{.*\}\]\n$/)
})

/** Follows a prefix as a browser does: whenever the stream breaks, it comes back with its last id. */
async function follow(events: string[], ended: AbortSignal): Promise<void> {
  let id = ''
  while (!ended.aborted) {
    try {
      const headers = id === '' ? {} : { 'Last-Event-ID': id }
      const stream = await client.api.open('GET', '/v1/watch/kv/log/', {
        query: 'recurse',
        headers,
        signal: ended,
      })
      for await (const event of readEvents(stream.body, id)) {
        id = event.id
        const { Key, Value } = event.data as { Key?: string; Value?: string }
        if (event.name !== '') events.push(`${event.name} ${Key} ${Value}`)
      }
    } catch {
      // The server is gone, or there is none yet.
    }
    await sleep(20)
  }
}

test('a client receives every write once and in order, even if the server is killed', async () => {
  showOutput()
  const events: string[] = []
  const ended = new AbortController()
  const following = follow(events, ended.signal)
  await eventually('the stream is there', () => events.length === 2)
  const written = ['reset undefined undefined', 'ready undefined undefined']
  for (let count = 0; count < 200; count++) {
    if (count === 100) {
      await server.kill()
      await server.start()
      await eventually('it serves again', () => client.get('/v1/status/leader').then(Boolean))
      await eventually('it reads again', () => client.get('/v1/catalog/nodes'))
    }
    const key = `log/${count % 7}`
    if (count % 10 === 9) {
      expect(await client.api.request('DELETE', `/v1/kv/${key}`)).toMatchObject({ status: 200 })
      written.push(`delete ${key} undefined`)
    } else {
      await client.put(`/v1/kv/${key}`, String(count))
      written.push(`put ${key} ${Buffer.from(String(count)).toString('base64')}`)
    }
  }
  await eventually('all is heard', () => events.length >= written.length)
  ended.abort()
  await following
  expect(events).toEqual(written)
})

test('the command runs a program at each change, until the program fails', async () => {
  showOutput()
  await client.put('/v1/kv/go', 'no')
  const environment = { CONSUL_HTTP_ADDR: `${client.host}:8500` }
  const program = 'grep -q \'"Value":"bm8="\' || { echo "at $CONSUL_INDEX"; exit 3; }'
  const watching = run(['watch', '-type=key', '-key=go', program], environment)
  await client.put('/v1/kv/go', 'yes')
  const { code, stdout, stderr } = await watching
  expect([code, stdout]).toEqual([1, expect.stringMatching(/^at \d+\n$/)])
  expect(stderr).toBe('Error executing handler: exit status 3\n')
})

test('the command prints the roots and a leaf of the mesh', async () => {
  showOutput()
  const printed = async (...flags: string[]): Promise<unknown> =>
    JSON.parse((await run(['watch', ...flags], { CONSUL_HTTP_ADDR: `${client.host}:8500` })).stdout)
  expect(await printed('-type=connect_roots')).toMatchObject({ Roots: [{ Active: true }] })
  expect(await printed('-type=connect_leaf', '-service=web')).toMatchObject({
    Service: 'web',
    CertPEM: expect.stringContaining('BEGIN CERTIFICATE'),
  })
})

test('watches of the configuration follow a service of the agent, and a rotation of the root', async () => {
  showOutput()
  const file = (name: string): string => join(folder, name)
  // A handler may be in the middle of the last line.
  const linesOf = (name: string): string[] => readFileSync(file(name), 'utf8').split('\n').slice(0, -1)
  const into = (name: string) => ({ args: ['sh', '-c', `cat >> ${file(name)}`] })
  await client.put('/v1/agent/service/register', { ID: 'db 1', Name: 'db', Port: 1 })
  const watches = [
    { type: 'agent_service', service_id: 'db 1', ...into('service') },
    { type: 'connect_roots', ...into('roots') },
  ]
  writeFileSync(configuration, JSON.stringify({ watches }))
  await client.put('/v1/agent/reload')
  await eventually('both ran', async () => linesOf('service')[0] && linesOf('roots')[0])
  await client.put('/v1/agent/service/register', { ID: 'db 1', Name: 'db', Port: 2 })
  const Config = { PrivateKeyType: 'ec', PrivateKeyBits: 384 }
  await client.put('/v1/connect/ca/configuration', { Provider: 'consul', Config })
  await eventually('both ran again', async () => linesOf('service')[1] && linesOf('roots')[1])
  expect(linesOf('service').map((line) => JSON.parse(line) as object)).toMatchObject([
    { Port: 1 },
    { Port: 2 },
  ])
  expect(JSON.parse(linesOf('roots').at(-1) ?? '')).toHaveProperty('Roots.length', 2)
})
