/** The Java and Python examples, unchanged, behind a load balancer in front of three servers that own their services. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { Agent, createServer, request, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { languages, type Command, type Language } from '../../scripts/example-languages.ts'
import { ApiClient } from '../../src/api/client/client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { exclusively } from '../support/port-lock.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()
const cluster = new TestCluster(net, [
  '-hcl=cluster_services { enabled = true, allowed_cidrs = ["127.0.0.1/32"] }',
])
const front = `${net}.10`
const api = new ApiClient({ address: `http://${front}:8500` })
const names = ['java', 'python'] as const
/** Both examples ask for this. */
const checkIntervalMs = 10_000

const connections = new Agent()
let turn = 0

/** Sends each request to the next server, and to another if its connection fails, as nginx does. */
const balancer = createServer(async (incoming, response) => {
  const { method, url: path, socket } = incoming
  const body = await buffer(incoming)
  const headers = { ...incoming.headers, 'x-forwarded-for': socket.remoteAddress }
  for (let attempt = 0, first = turn++; attempt < 3; attempt++) {
    const host = cluster.host(1 + ((first + attempt) % 3))
    try {
      const sent = request({ host, port: 8500, method, path, headers, agent: connections }).end(body)
      const [answer] = (await once(sent, 'response')) as [IncomingMessage]
      const content = await buffer(answer)
      return void response.writeHead(answer.statusCode ?? 502, answer.headers).end(content)
    } catch {
      // That server is down.
    }
  }
  response.writeHead(502).end()
})

interface Example {
  readonly child: ChildProcess
  output: string
}

const examples: Example[] = []
const folderOf = (name: string): string => join(import.meta.dirname, '../../examples/services', name)
const languageOf = (name: string): Language => languages[name] as Language

function start(name: string, [program, ...args]: Command): Example {
  const env = {
    ...process.env,
    CONSUL_HTTP_ADDR: `${front}:8500`,
    SPRING_CLOUD_CONSUL_HOST: front,
    // Spring would choose the address of this machine's network interface.
    SPRING_CLOUD_CONSUL_DISCOVERY_IPADDRESS: '127.0.0.1',
  }
  const example = { child: spawn(program, args, { cwd: folderOf(name), env }), output: '' }
  for (const stream of [example.child.stdout, example.child.stderr])
    stream.on('data', (chunk) => (example.output += String(chunk)))
  examples.push(example)
  return example
}

function build(name: string): void {
  for (const [program, ...args] of languageOf(name).build) {
    const { status, stdout, stderr } = spawnSync(program, args, { cwd: folderOf(name), encoding: 'utf8' })
    if (status !== 0) throw new Error(`${program} cannot build the example:\n${stdout}${stderr}`)
  }
}

async function healthyCount(): Promise<number> {
  const { status, body } = await api.request('GET', '/v1/health/service/prices', { query: 'passing' })
  if (status !== 200) throw new Error(`${status} ${body.toString()}`)
  return (JSON.parse(body.toString()) as unknown[]).length
}

beforeAll(async () => {
  await exclusively('the repository of Maven', async () => build('java'))
  await exclusively('the Python example', async () => build('python'))
  await once(balancer.listen(8500, front), 'listening')
  await cluster.start()
})

afterAll(async () => {
  for (const { child } of examples) child.kill('SIGKILL')
  await cluster.stop()
  balancer.close().closeAllConnections()
})

test('no lookup fails while each server is killed in turn, and a killed service is gone in time', async () => {
  onTestFailed(() => console.log(cluster.output(), ...examples.map(({ output }) => output)))
  const services = names.map((name) => start(name, languageOf(name).prices))
  await eventually('both instances are healthy', async () => (await healthyCount()) === 2)
  const shops = names.map((name) => start(name, languageOf(name).shop))
  const calls = ({ output }: Example): number => output.split('says port').length
  const shopsGoOn = async (): Promise<void> => {
    const before = shops.map(calls)
    await eventually('the shops go on', () => shops.every((shop, at) => calls(shop) > (before[at] ?? 0) + 2))
  }
  await shopsGoOn()

  const seen = new Set<unknown>()
  const looking = { isOver: false }
  const lookups = (async () => {
    for (; !looking.isOver; await sleep(50)) seen.add(await healthyCount().catch(String))
  })()
  for (const server of cluster.servers) {
    await server.kill()
    await cluster.leader(cluster.servers.filter((other) => other !== server))
    await shopsGoOn()
    await server.start()
    await cluster.ready()
  }
  looking.isOver = true
  await lookups
  expect([...seen]).toEqual([2])
  for (const { output } of shops) expect(output).not.toContain('failed: ')

  for (const { child } of services) child.kill('SIGKILL')
  await eventually(
    'both instances are gone',
    async () => (await healthyCount()) === 0,
    checkIntervalMs + 2_000,
  )
})
