/** Workers that share a port are one instance. `PM2=FILE` adds the real process manager. */
import { execFile } from 'node:child_process'
import cluster, { type Worker } from 'node:cluster'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { Workers } from '../../sdk/src/registration/workers.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 's1', ['-dev'])
const env = { CONSUL_HTTP_ADDR: `${agent.host}:8500`, HOST: `${net}.2`, SERVICE: 'cart' }
const client = new Client({ address: env.CONSUL_HTTP_ADDR })
const exec = join(import.meta.dirname, '../sdk/worker.ts')
cluster.setupPrimary({ exec, execArgv: [] })

beforeAll(async () => {
  await agent.start()
  await eventually('it leads', () => client.kv.set('ready', 'yes').catch(() => false))
})
afterAll(() => agent.kill())

async function fork(more = {}): Promise<Worker> {
  const worker = cluster.fork({ ...env, ...more })
  onTestFinished(async () => {
    if (!worker.isDead()) await stop(worker, 'SIGKILL')
  })
  await once(worker, 'message')
  return worker
}

function stop(worker: Worker, signal: NodeJS.Signals = 'SIGTERM'): Promise<unknown> {
  worker.process.kill(signal)
  return once(worker, 'exit')
}

const healthy = (): Promise<readonly unknown[]> => agent.get('/v1/health/service/cart?passing')
const isDraining = async (): Promise<boolean> =>
  Object.keys(await client.agent.checks()).some((id) => id.startsWith('_service_maintenance'))
/** Any change of the instance or its checks raises it. */
const healthIndex = async (): Promise<string | null> =>
  (await fetch(`http://${agent.host}:8500/v1/health/service/cart`)).headers.get('X-Consul-Index')

async function expectDrain(stopped: Promise<unknown>): Promise<void> {
  await eventually('it drains', isDraining)
  expect((await fetch(`http://${env.HOST}:8080/`)).status).toBe(200)
  await stopped
}

test('only the last worker drains, also if others were killed or stop with it', async () => {
  const [first, killed, ...rest] = await Promise.all([fork(), fork(), fork(), fork()])
  await client.agent.runCheck(`service:cart-${env.HOST}-8080`)
  const before = await healthIndex()
  await Promise.all([stop(first), stop(killed, 'SIGKILL')])
  expect([await healthIndex(), (await healthy()).length]).toEqual([before, 1])
  await expectDrain(Promise.all(rest.map((worker) => stop(worker))))
  expect(await client.agent.services()).toEqual({})
})

test('a worker that starts during a drain keeps the instance', async () => {
  const options = { name: 'cart', port: 1, check: false, drainMs: 0 } as const
  const old = await client.register(options)
  await old.retire()
  await using _next = await client.register(options)
  const before = await healthIndex()
  await old.close()
  expect([await healthIndex(), (await healthy()).length]).toEqual([before, 1])
})

test("a new worker ends the drain of one that cannot see it, but not an operator's maintenance", async () => {
  const id = `cart-${env.HOST}-8080`
  const worker = await fork()
  await client.agent.setServiceMaintenance(id, true, { reason: 'the service is shutting down' })
  await eventually('the drain ends', async () => !(await isDraining()))
  await client.agent.setServiceMaintenance(id, true, { reason: 'repair' })
  const next = await fork()
  expect(await isDraining()).toBe(true)
  await Promise.all([stop(worker), stop(next)])
})

test('a worker keeps no extra connection open to look for a drain', async () => {
  const connection = Promise.withResolvers<string | undefined>()
  const mock = createServer(({ url = '', headers }, response) => {
    if (url.includes('filter=')) connection.resolve(headers.connection)
    response.end(JSON.stringify(url.includes('/self') ? { Member: { Addr: env.HOST } } : {}))
  })
  onTestFinished(() => void mock.close())
  await once(mock.listen(8500, `${net}.3`), 'listening')
  await fork({ CONSUL_HTTP_ADDR: `${net}.3:8500` })
  expect(await connection.promise).toBe('close')
})

test.each(['first', 'last'])('a process drains and exits if signal-exit listens %s', async (PASSIVE) => {
  await expectDrain(stop(await fork({ PASSIVE })))
  expect(await client.agent.services()).toEqual({})
})

test('workers also find each other through socket files', async () => {
  const [first, second] = [new Workers([net], 'darwin'), new Workers([net], 'darwin')]
  await Promise.all([first.join(), second.join()])
  expect([await first.othersRemain(), await second.othersRemain()]).toEqual([true, false])
})

const pm2Program = process.env['PM2'] ?? ''

test.runIf(pm2Program).each([{ wait_ready: true }, { wait_ready: false }])(
  'under PM2 with %j, reloads and scale-downs never empty DNS',
  async (options) => {
    const home = mkdtempSync(join(tmpdir(), 'proconsul-pm2-'))
    const offline = { PM2_HOME: home, PM2_DISCRETE_MODE: 'true', PM2_DISABLE_VERSION_CHECK: 'true' }
    const pm2 = (line: string) =>
      promisify(execFile)(process.execPath, [pm2Program, ...line.split(' ')], {
        cwd: home,
        env: { ...process.env, ...env, ...offline },
      })
    onTestFinished(async () => {
      await pm2('kill')
      rmSync(home, { recursive: true })
    })
    const app = {
      name: 'cart',
      script: 'app.cjs',
      exec_mode: 'cluster',
      instances: 3,
      listen_timeout: 30_000,
      ...options,
    }
    writeFileSync(join(home, 'app.cjs'), `import(${JSON.stringify(exec)})`)
    writeFileSync(join(home, 'apps.json'), JSON.stringify({ apps: [app] }))
    await pm2('start apps.json')
    await eventually('it is healthy', async () => (await healthy()).length === 1)
    const dns = new Resolver()
    dns.setServers([`${agent.host}:8600`])
    const answers: Promise<string>[] = []
    const asking = setInterval(
      () => answers.push(dns.resolve4('cart.service.consul').then(String, String)),
      5,
    )
    onTestFinished(() => clearInterval(asking))
    for (const line of [
      'reload cart',
      'scale cart 2',
      'reload cart',
      'scale cart 1',
      'reload cart',
      'reload cart',
    ])
      await pm2(line)
    clearInterval(asking)
    expect(new Set(await Promise.all(answers))).toEqual(new Set([env.HOST]))
    await expectDrain(pm2('stop cart'))
    expect(await healthy()).toEqual([])
  },
)
