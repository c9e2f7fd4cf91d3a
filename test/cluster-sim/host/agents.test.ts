import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { buildBundles } from './bundle.ts'
import { SampleAgent, startCluster, until, untilHealthy, type SampleCluster } from './sample-cluster.ts'
import { simulate } from './simulate.ts'
import type { Bundles, Result, Simulation, World } from './world.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-cluster-sim-'))
let bundles: Bundles

beforeAll(async () => {
  bundles = await buildBundles(folder, { releases: ['current', '0.12.0'] })
})
afterAll(() => rmSync(folder, { recursive: true }))

async function run(
  scenario: (world: World) => Promise<void>,
  settings?: Partial<Simulation>,
): Promise<Result<void>> {
  const result = await simulate({ seed: 1, bundles, ...settings }, scenario)
  if ('error' in result.outcome) throw result.outcome.error
  return result
}

const webQuery = Buffer.from(
  '\0\x01\x01\0\0\x01\0\0\0\0\0\0\x03web\x07service\x06consul\0\0\x01\0\x01',
  'latin1',
)

/** Uses most of what the host simulates. */
async function tour(world: World, agents: SampleCluster): Promise<void> {
  const [first, second, third, client, other] = agents
  const { address } = client.machine
  const calls: (string | undefined)[] = []
  createServer((request, response) => response.end(String(calls.push(request.url)))).listen(80, address)
  world.network.addressByName.set('web.example', address)
  const Check = { HTTP: 'http://web.example/health', Interval: '1s' }
  await client.ask('PUT /v1/agent/service/register', JSON.stringify({ Name: 'web', Port: 80, Check }))
  await until(world, 'DNS has the instance', async () => {
    const answer = await world.exchange(
      other.machine,
      { host: other.machine.address, port: 8600 },
      webQuery,
      1_000,
    )
    return answer?.readUInt16BE(6) === 1
  })

  const handler = `handler_type = "http", http_handler_config { path = "http://${address}/hook" }`
  other.configure(`watches = [{ type = "key", key = "color", ${handler} }]`)
  other.process.signal('SIGHUP')
  await client.ask('PUT /v1/kv/color', 'red')
  await until(world, 'the webhook is called', () => calls.includes('/hook'))
  await until(
    world,
    'a leaf is signed',
    async () => (await client.ask('GET /v1/agent/connect/ca/leaf/web')).length > 0,
  )

  const snapshot = await client.ask('GET /v1/snapshot')
  await client.ask('PUT /v1/kv/color', 'blue')
  await client.ask('PUT /v1/snapshot', snapshot)

  const undos = [
    first.process.pause(),
    world.network.cut(second.machine, third.machine),
    third.machine.disk.fill(),
  ]
  await world.sleep(10_000)
  for (const undo of undos) undo()
  other.process.signal('SIGTERM')
  expect(await other.process.exited).toEqual({ code: 0, crash: undefined })
  other.start()
  for (const { machine } of [first, second, third]) machine.powerOff()
  await world.sleep(3_000)
  for (const server of [first, second, third]) {
    server.machine.powerOn()
    server.start()
  }
  await untilHealthy(world, agents)
  expect(String(await other.ask('GET /v1/kv/color?raw&consistent'))).toBe('red')
}

const currentTour = async (world: World): Promise<void> => tour(world, await startCluster(world))

test('the hash depends on the seed, but not on earlier runs or on whether agents share their modules', async () => {
  const { hash } = await run(currentTour)
  expect((await run(currentTour, { seed: 2 })).hash).not.toBe(hash)
  expect((await run(currentTour)).hash).toBe(hash)
  expect((await run(currentTour, { isolatesModules: true })).hash).toBe(hash)
})

test(
  'agents of the last release run beside current ones, and are as deterministic',
  { tags: 'full' },
  async () => {
    const mixedTour = async (world: World): Promise<void> =>
      tour(world, await startCluster(world, ['0.12.0', 'current', '0.12.0', 'current', '0.12.0']))
    expect((await run(mixedTour)).hash).toBe((await run(mixedTour)).hash)
  },
)

test('two datacenters federate', { tags: 'full' }, async () => {
  await run(async (world) => {
    const server = ['-server', '-bootstrap', '-hcl=primary_datacenter = "dc1"']
    const near = new SampleAgent(world, '127.9.0.1', 'current', server)
    const far = new SampleAgent(world, '127.9.0.2', 'current', [
      ...server,
      '-datacenter=dc2',
      '-retry-join-wan=127.9.0.1',
    ])
    await until(world, 'dc2 takes a write', async () =>
      String(await near.ask('PUT /v1/kv/a?dc=dc2', 'b')).includes('true'),
    )
    expect(String(await far.ask('GET /v1/kv/a?raw'))).toBe('b')
  })
})

test('an agent that refuses to start says why, and exits with 1', async () => {
  await run(async (world) => {
    const agent = new SampleAgent(world, '10.1.0.1', 'current', ['-no-such-flag'])
    expect(await agent.process.exited).toEqual({ code: 1, crash: undefined })
    expect(agent.log.join('\n')).toContain('no-such-flag')
  })
})

test('an edit must match exactly once', async () => {
  const edit = { file: 'src/boot/start.ts', find: 'import', replace: '' }
  await expect(buildBundles(folder, { releases: ['current'], edit })).rejects.toThrow(
    'must contain this once',
  )
})

test('an exception that an agent does not catch ends only that agent', async () => {
  const find = 'const identified = '
  const replace = `setTimeout(() => { throw new Error('planted') }, 5_000)\n${find}`
  const edited = await buildBundles(folder, {
    releases: ['current'],
    edit: { file: 'src/cli/commands/agent.ts', find, replace },
  })
  const scenario = async (world: World): Promise<void> => {
    const { crash } = await new SampleAgent(world, '10.1.0.1', 'current', []).process.exited
    expect(crash).toContain('Error: planted')
  }
  await run(scenario, { bundles: edited })
})
