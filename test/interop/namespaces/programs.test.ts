/** Each program runs twice on one host, with the same names. Only its setting from docs/namespaces.md differs. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { credentials, makeGenericClientConstructor, Server, type sendUnaryData } from '@grpc/grpc-js'
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  expect,
  onTestFailed,
  onTestFinished,
  test,
} from 'vitest'
import { consulChannel, startAndRegister } from '../../../sdk/src/grpc/index.ts'
import { Client } from '../../../sdk/src/index.ts'
import { becomes, create, send, web } from '../../e2e/namespaces/world.ts'
import { shop, type ShopClient } from '../../sdk/shop.ts'
import { AgentProcess, run } from '../../support/agent-process.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { Folder, need, Program } from '../program.ts'
import { buildOrders } from './spring.ts'

const net = await claimNet()
const folder = new Folder()
const server = new AgentProcess(`${net}.1`, 's', ['-dev'])
const agent = new AgentProcess(`${net}.2`, 'h', [`-data-dir=${folder.path}/h`, `-join=${server.host}`])
const address = `${agent.host}:8500`
const hosts = { dev: `${net}.11`, prod: `${net}.12` }

const inBoth = <T>(task: (namespace: string, host: string) => T | Promise<T>) =>
  Promise.all([task('dev', hosts.dev), task('prod', hosts.prod)])
const variablesOf = (namespace: string) => ({ CONSUL_HTTP_ADDR: address, CONSUL_NAMESPACE: namespace })

function start(...args: ConstructorParameters<typeof Program>): Program {
  const program = new Program(...args)
  onTestFailed(() => console.log(program.output.slice(-5_000)))
  onTestFinished(() => program.stop())
  return program
}

async function build(tool: string, args: readonly string[], variables = {}): Promise<void> {
  const { code, stdout, stderr } = await run(args, variables, need(tool))
  expect(code, stdout + stderr).toBe(0)
}

beforeAll(async () => {
  await server.start()
  await agent.start()
  await create(agent, 'dev', 'prod')
  await inBoth((namespace, host) => agent.put(`/ns/${namespace}/v1/agent/service/register`, web(host)))
})
beforeEach(() => onTestFailed(() => console.log(agent.output.slice(-3_000))))
afterEach(async () => {
  const inDefault = ['/v1/agent/services', '/v1/kv/?keys', '/v1/session/list'].map((path) => agent.get(path))
  expect(await Promise.all(inDefault)).toEqual([{}, [], []])
})
afterAll(async () => {
  await Promise.all([agent.kill(), server.kill()])
  folder.remove()
})

test('Spring Cloud Consul registers, discovers and follows its configuration', { tags: 'full' }, async () => {
  const orders = await buildOrders(folder.path)
  const [dev] = await inBoth(async (namespace, host) => {
    await agent.put(`/ns/${namespace}/v1/kv/config/orders/greeting`, `hello ${namespace}`)
    const application = start('java', [
      ...orders,
      `--server.address=${host}`,
      `--spring.cloud.consul.host=${agent.host}`,
      `--spring.cloud.consul.path=/ns/${namespace}`,
    ])
    await application.ready(() => fetch(`http://${host}:8080/health`), 300_000)
    return application
  })
  const answers = (path: string) =>
    inBoth(async (_, host) => (await fetch(`http://${host}:8080${path}`)).text())
  expect(await answers('/greeting')).toEqual(['hello dev', 'hello prod'])
  await becomes(() => answers('/instances'), await inBoth((_, host) => `["http://${host}:8080"]`))
  await agent.put('/ns/dev/v1/kv/config/orders/greeting', 'changed')
  await becomes(() => answers('/greeting'), ['changed', 'hello prod'])

  dev.signal('SIGTERM')
  const statusIn = async (namespace: string) =>
    (await send(agent, `GET /ns/${namespace}/v1/agent/service/orders`)).status
  await becomes(() => inBoth(statusIn), [404, 200])
})

test('the Go client holds one lock in each namespace', { tags: 'full' }, async () => {
  const [worker, module] = [
    join(folder.path, 'worker'),
    join(import.meta.dirname, '../../../examples/services/go'),
  ]
  await build('go', ['build', '-C', module, '-o', worker, join(import.meta.dirname, 'worker.go')])
  const workers = await inBoth((namespace, host) => start(worker, [host], variablesOf(namespace)))
  const outputs = async () => workers.map(({ output }) => output)
  await becomes(outputs, [`leads ${hosts.dev}\n`, `leads ${hosts.prod}\n`])

  const [{ Session }] = await agent.get<[{ Session: string }]>('/ns/dev/v1/kv/worker/leader')
  await agent.put(`/ns/dev/v1/session/destroy/${Session}`)
  await becomes(outputs, [`leads ${hosts.dev}\nlost the lock\n`, `leads ${hosts.prod}\n`])
  expect(await agent.get('/ns/prod/v1/kv/worker/leader')).toMatchObject([
    { Session: expect.any(String), Value: btoa(hosts.prod) },
  ])
})

test('consul-template follows the keys and services of its namespace', { tags: 'full' }, async () => {
  await build('go', ['install', 'github.com/hashicorp/consul-template@v0.41.1'], { GOBIN: folder.path })
  const template = folder.write(
    'template',
    '{{ key "colour" }}{{ range service "web" }} {{ .Address }}{{ end }}',
  )
  const files = await inBoth(async (namespace) => {
    const file = join(folder.path, `${namespace}.txt`)
    await agent.put(`/ns/${namespace}/v1/kv/colour`, namespace)
    start(join(folder.path, 'consul-template'), [`-template=${template}:${file}`], variablesOf(namespace))
    return file
  })
  const rendered = async () => files.map((file) => readFileSync(file, 'utf8'))
  await becomes(rendered, [`dev ${hosts.dev}`, `prod ${hosts.prod}`])
  await agent.put('/ns/dev/v1/kv/colour', 'blue')
  await agent.put('/ns/prod/v1/agent/check/fail/service:web')
  await becomes(rendered, [`blue ${hosts.dev}`, 'prod'])
})

test('Prometheus discovers the targets of its namespace', async () => {
  const program = join(import.meta.dirname, '../../../.peers/prometheus/bin/prometheus')
  expect(existsSync(program), 'scripts/get-programs.sh has installed Prometheus').toBe(true)
  await inBoth((namespace, host) => {
    const discovery = { server: address, services: ['web'], namespace }
    const config = { scrape_configs: [{ job_name: 'web', consul_sd_configs: [discovery] }] }
    const args = [
      `--config.file=${folder.write(`${namespace}.yml`, JSON.stringify(config))}`,
      `--web.listen-address=${host}:9090`,
      `--storage.tsdb.path=${join(folder.path, namespace)}`,
    ]
    const prometheus = start(program, args)
    return prometheus.ready(async () => (await fetch(`http://${host}:9090/-/ready`)).ok)
  })
  await inBoth((_, host) =>
    becomes(async () => {
      const reply = await fetch(`http://${host}:9090/api/v1/targets`)
      const { data } = (await reply.json()) as { data: { activeTargets: { scrapeUrl: string }[] } }
      return data.activeTargets.map(({ scrapeUrl }) => scrapeUrl)
    }, [`http://${host}:80/metrics`]),
  )
})

function clientIn(namespace?: string): Client {
  const client = new Client({ address, namespace })
  onTestFinished(() => client.close())
  return client
}

function whoAnswers(target: string, client?: Client): Promise<unknown> {
  const Shop = makeGenericClientConstructor(shop, 'Shop')
  const calls = new Shop(
    target,
    credentials.createInsecure(),
    consulChannel({ client }),
  ) as unknown as ShopClient
  return new Promise((resolve) => {
    calls.who({ item: 'apple' }, { deadline: Date.now() + 60_000 }, (error, reply) =>
      resolve(error ?? reply?.by),
    )
  }).finally(() => calls.close())
}

test('our client registers and discovers, and a gRPC target may name the namespace', async () => {
  const [dev] = await inBoth(async (namespace, host) => {
    const cart = new Server()
    cart.addService(shop, {
      who: (_: unknown, reply: sendUnaryData<unknown>) => reply(null, { by: namespace }),
    })
    const service = { name: 'cart', id: 'cart', host, drainMs: 0, signals: false }
    const registration = await startAndRegister(cart, { ...service, client: clientIn(namespace) })
    onTestFinished(() => registration.close())
    return registration
  })
  const clients = await inBoth(clientIn)
  const found = () =>
    Promise.all(clients.map(async (client) => (await client.findService('cart')).map((each) => each.address)))
  await becomes(found, [[hosts.dev], [hosts.prod]])
  expect(await inBoth((namespace) => whoAnswers(`consul://${address}/cart?ns=${namespace}`))).toEqual([
    'dev',
    'prod',
  ])
  expect(await whoAnswers('consul:///cart', clients[0])).toBe('dev')
  expect(await whoAnswers('consul:///cart?ns=prod', clients[0])).toBe('prod')
  await dev.close()
  await becomes(found, [[], [hosts.prod]])
})

test('our client holds one lock in each namespace', async () => {
  const [dev, prod] = await inBoth((namespace) => clientIn(namespace).lock('backup'))
  const rival = clientIn()
  const attempts = () => inBoth((namespace) => rival.tryLock('backup', { namespace }))
  expect(await attempts()).toEqual([undefined, undefined])
  await dev.release()
  const locks = await attempts()
  expect(locks.map((lock) => lock?.key)).toEqual(['backup', undefined])
  await Promise.all([locks[0]?.release(), prod.release()])
})
