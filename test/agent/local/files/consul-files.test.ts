/** What a client agent of Consul leaves in its data directory, as the releases 1.8 and 1.21 write it. */
import { createHash } from 'node:crypto'
import { cp, mkdir, mkdtemp, readFile, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Fields, type Logger, silentLogger } from '../../../../src/base/logger.ts'
import { seededRandom } from '../../../../src/base/random.ts'
import { aDefinition, aWorld, ttl, type World } from '../builders.ts'
import { MemoryCatalog } from '../memory-catalog.ts'

let dataDir: string
let hash: 'md5' | 'sha256'

beforeEach(async () => {
  dataDir = await mkdtemp(join(tmpdir(), 'proconsul-consul-'))
  hash = 'sha256'
})
afterEach(() => rm(dataDir, { recursive: true, force: true }))

const pathOf = (folder: string, id: string): string =>
  join(dataDir, folder, createHash(hash).update(id).digest('hex'))

async function write(folder: string, id: string, record: object): Promise<void> {
  await mkdir(join(dataDir, folder), { recursive: true })
  await writeFile(pathOf(folder, id), JSON.stringify(record))
}

const service = (id: string, more: object = {}, beside: object = {}): Promise<void> =>
  write('services', id, {
    Token: '',
    Service: {
      ID: id,
      Service: 'web',
      Tags: ['v2'],
      Address: '127.0.14.2',
      TaggedAddresses: { wan: { Address: '127.0.14.102', Port: 18080 } },
      Meta: null,
      Port: 8080,
      Weights: { Passing: 3, Warning: 1 },
      EnableTagOverride: false,
      Proxy: { MeshGateway: {}, Expose: {} },
      Connect: {},
      CreateIndex: 0,
      ModifyIndex: 0,
      ...more,
    },
    Source: 'remote',
    ...beside,
  })

const check = (id: string, type: object | null, more: object = {}): Promise<void> =>
  write('checks', id, {
    Check: {
      Node: 'host',
      CheckID: id,
      Name: `The check ${id}`,
      Status: 'passing',
      Notes: '',
      Output: '',
      ServiceID: 'web-1',
      ServiceName: 'web',
      ServiceTags: null,
      Type: '',
      Definition: {},
      CreateIndex: 0,
      ModifyIndex: 0,
      ...more,
    },
    ChkType: type && {
      CheckID: '',
      Name: '',
      Status: 'passing',
      ScriptArgs: null,
      HTTP: '',
      Header: null,
      TCP: '',
      Interval: 0,
      Timeout: 0,
      TTL: 0,
      Shell: '',
      ProxyHTTP: '',
      ProxyGRPC: '',
      OutputMaxSize: 0,
      ...type,
    },
    Token: 'deadbeef-0000-4000-8000-000000000006',
    Source: 'remote',
  })

function listener(): { readonly log: Logger; readonly lines: [string, Fields][] } {
  const lines: [string, Fields][] = []
  const note = (sentence: string, fields: Fields = {}): void => void lines.push([sentence, fields])
  const log: Logger = { ...silentLogger, info: note, warn: note, child: () => log }
  return { log, lines }
}

test.each(['md5', 'sha256'] as const)(
  'services and checks are taken over from files named by %s',
  async (kind) => {
    hash = kind
    await service('web-1')
    await check('page', {
      HTTP: 'http://127.0.14.2:8080/',
      Header: { 'X-App': ['yes'] },
      Method: 'HEAD',
      Interval: 30e9,
      Timeout: 2e9,
      SuccessBeforePassing: 2,
      FailuresBeforeCritical: 3,
      DeregisterCriticalServiceAfter: 7_200e9,
    })
    await check('_service_maintenance:web-1', null, { Type: 'maintenance', Notes: 'new disks' })
    const { agent } = await aWorld(dataDir)
    expect(agent.services().get('web-1')).toMatchObject({
      name: 'web',
      tags: ['v2'],
      address: '127.0.14.2',
      port: 8080,
      taggedAddresses: { wan: { address: '127.0.14.102', port: 18080 } },
      weights: { passing: 3, warning: 1 },
    })
    expect(agent.checks().get('page')).toMatchObject({
      name: 'The check page',
      status: 'critical',
      serviceId: 'web-1',
      type: 'http',
      interval: '30s',
      timeout: '2s',
    })
    expect(agent.checks().get('_service_maintenance:web-1')).toMatchObject({
      status: 'critical',
      notes: 'new disks',
    })
    await agent.stop()
    const files = await readdir(join(dataDir, 'checks'))
    const record = await Promise.all(
      files
        .filter((name) => name.endsWith('.json'))
        .map((name) => readFile(join(dataDir, 'checks', name), 'utf8')),
    )
    expect(record.map((text) => JSON.parse(text) as object)).toContainEqual(
      expect.objectContaining({
        action: expect.objectContaining({
          method: 'HEAD',
          headers: { 'X-App': ['yes'] },
          intervalMs: 30_000,
        }),
        rules: expect.objectContaining({ successBeforePassing: 2, deregisterCriticalAfterMs: 7_200_000 }),
      }),
    )
  },
)

test('a TTL check keeps its last result, for as long as in Consul', async () => {
  await service('web-1')
  for (const id of ['alive', 'late']) await check(id, { TTL: 315_360_000_000_000_000 })
  await write('checks/state', 'alive', {
    CheckID: 'alive',
    Output: 'so so',
    Status: 'warning',
    Expires: 1_060,
  })
  await write('checks/state', 'late', { CheckID: 'late', Output: 'fine', Status: 'passing', Expires: 999 })
  const { agent, clock } = await aWorld(dataDir)
  agent.start()
  expect(agent.checks().get('alive')).toMatchObject({ status: 'warning', output: 'so so' })
  expect(agent.checks().get('late')).toMatchObject({ status: 'critical' })
  clock.advance(60_000)
  expect(agent.checks().get('alive')?.status).toBe('critical')
  await agent.stop()
})

test('Consul can continue to use its files, and nothing is imported twice', async () => {
  await service('web-1')
  await service('web-2')
  const consuls = await readFile(pathOf('services', 'web-1'), 'utf8')
  const before = await aWorld(dataDir)
  await before.agent.deregisterService('web-1')
  await before.agent.stop()
  expect(await readFile(pathOf('services', 'web-1'), 'utf8')).toBe(consuls)
  // As a backup does it: the times of all files are new.
  const copy = `${dataDir}-copy`
  await cp(dataDir, copy, { recursive: true })
  const after = await aWorld(copy)
  await after.agent.stop()
  await rm(copy, { recursive: true })
  expect([...after.agent.services().keys()]).toEqual(['web-2'])
})

test('files that Consul wrote after a downgrade are imported too', async () => {
  await service('web-1')
  await (await aWorld(dataDir)).agent.stop()
  await service('web-1', { Port: 8081 })
  await service('web-2')
  const { agent } = await aWorld(dataDir)
  expect(agent.services().get('web-1')?.port).toBe(8081)
  expect([...agent.services().keys()].toSorted()).toEqual(['web-1', 'web-2'])
})

test('the log lists imported and rejected registrations', async () => {
  await service('web-1')
  await service('db', { Namespace: 'team-a' })
  await check('listening', { TCP: '127.0.14.2:1', Interval: 10e9 }, { ServiceID: 'db' })
  await check('page', { TCP: '127.0.14.2:8080', Interval: 10e9 })
  await check('odd', { Quic: 'x' })
  await mkdir(join(dataDir, 'services', 'configs'))
  await writeFile(pathOf('services', 'torn'), '{"Service":{"ID":')
  await writeFile(join(dataDir, 'services', 'x.tmp'), '')
  const { log, lines } = listener()
  const { agent } = await aWorld(dataDir, { log })
  expect([...agent.services().keys()]).toEqual(['web-1'])
  expect([...agent.checks().keys()]).toEqual(['page'])
  const refused = lines.filter(([sentence]) => sentence.includes('could not import'))
  expect(Object.fromEntries(refused.map(([, { id, reason }]) => [id, reason]))).toEqual({
    '': 'it contains no service',
    db: 'it is in the namespace "team-a", and there is only one',
    odd: 'json: unknown field "Quic"',
  })
  expect(lines).toContainEqual([
    'imported the Consul registrations on this host',
    { services: ['web-1'], checks: ['page'] },
  ])
  const ours = (await readdir(join(dataDir, 'checks'))).find((name) => name.endsWith('.json')) ?? ''
  const record = JSON.parse(await readFile(join(dataDir, 'checks', ours), 'utf8')) as object
  expect(record).toHaveProperty('Token', 'deadbeef-0000-4000-8000-000000000006')
  const again = listener()
  await agent.stop()
  await aWorld(dataDir, { log: again.log })
  expect(again.lines).toEqual([])
})

test('a proxy that Consul registered with a service stays, and goes with it', async () => {
  await service('web-1')
  const Proxy = { DestinationServiceName: 'web', Upstreams: [{ DestinationName: 'db', LocalBindPort: 1 }] }
  await service('web-1-sidecar-proxy', { Kind: 'connect-proxy', Proxy }, { LocallyRegisteredAsSidecar: true })
  await check('listening', { TCP: '127.0.14.2:1', Interval: 10e9 }, { ServiceID: 'web-1-sidecar-proxy' })
  const { agent } = await aWorld(dataDir)
  expect(agent.services().get('web-1-sidecar-proxy')).toMatchObject({
    kind: 'connect-proxy',
    proxy: { destinationServiceName: 'web', upstreams: [{ destinationName: 'db', localBindPort: 1 }] },
  })
  await agent.deregisterService('web-1')
  expect([...agent.services().keys(), ...agent.checks().keys()]).toEqual([])
  await agent.stop()
})

test('a transparent sidecar from Consul keeps its mode and its outbound port, also after a restart', async () => {
  const Proxy = {
    DestinationServiceName: 'web',
    Mode: 'transparent',
    TransparentProxy: { OutboundListenerPort: 15_002 },
  }
  await service('web-1-sidecar-proxy', { Kind: 'connect-proxy', Proxy })
  for (const start of ['first', 'second']) {
    const { agent } = await aWorld(dataDir)
    expect(agent.services().get('web-1-sidecar-proxy')?.proxy, `the ${start} start`).toMatchObject({
      mode: 'transparent',
      transparentProxy: { outboundListenerPort: 15_002 },
    })
    await agent.stop()
  }
})

test('configuration files override registrations from Consul', async () => {
  await check('alive', { TTL: 60e9 }, { ServiceID: '', Name: 'from Consul' })
  const definitions = {
    services: [],
    checks: [aDefinition(ttl(60_000), { id: 'alive', name: 'from a file' })],
  }
  const { agent } = await aWorld(dataDir, { definitions })
  expect(agent.checks().get('alive')?.name).toBe('from a file')
  await agent.stop()
})

const ownId = '5f0c0000-0000-0000-0000-00000000009a'

/** Starts an agent on a node whose checks all pass in the catalog, and waits until it has updated the catalog. */
async function takeOver(nodeId: string): Promise<World> {
  const memory = new MemoryCatalog()
  memory.node = { ID: nodeId, Node: 'web-1', Address: '127.0.14.1' }
  await service('web-1')
  // Only configuration files may define scripts, so the first run fails without any I/O.
  await check('probe', { ScriptArgs: ['/bin/true'], Interval: 30e9 })
  await check('alias', { AliasService: 'web-1' }, { ServiceID: 'web-2' })
  await service('web-2')
  await check('silent', { TTL: 60e9 }, { ServiceID: 'web-3' })
  await service('web-3')
  const owners = { probe: 'web-1', alias: 'web-2', defined: '', silent: 'web-3' }
  for (const [CheckID, ServiceID] of Object.entries(owners)) {
    memory.checks.set(CheckID, { CheckID, ServiceID, Status: 'passing', Output: 'fine' })
    if (ServiceID) memory.services.set(ServiceID, { ID: ServiceID, Service: 'web' })
  }
  const action = { kind: 'script', args: ['/bin/true'], intervalMs: 90_000, timeoutMs: 1_000 } as const
  const definitions = { services: [], checks: [aDefinition(action, { id: 'defined', name: 'defined' })] }
  const random = { ...seededRandom(1), next: () => 0.1 }
  const world = await aWorld(dataDir, { memory, definitions, random, checks: { scripts: 'files' } })
  world.agent.start()
  for (let turn = 0; turn < 5; turn++) {
    world.clock.advance(1)
    await new Promise(setImmediate)
  }
  return world
}

/** The checks that the catalog was told are critical. */
const failedIn = ({ writes }: MemoryCatalog): string[] => {
  const sent = writes.flatMap(({ body }) => (body['Checks'] ?? []) as { CheckID: string; Status: string }[])
  return [
    ...new Set(sent.filter(({ Status }) => Status === 'critical').map(({ CheckID }) => CheckID)),
  ].toSorted()
}

test('probes and aliases keep the status that Consul published, until their first run', async () => {
  const { agent, catalog, clock } = await takeOver(ownId)
  expect(failedIn(catalog)).toEqual(['silent'])
  expect(agent.checks().get('probe')).toMatchObject({ status: 'passing', output: 'fine' })
  clock.advance(3_000)
  await new Promise(setImmediate)
  expect(agent.checks().get('probe')?.status).toBe('critical')
  await agent.stop()
})

test('the status of another host with the same name is not kept', async () => {
  const { agent, catalog } = await takeOver('5f0c0000-0000-0000-0000-000000000001')
  expect(failedIn(catalog)).toEqual(['alias', 'defined', 'probe', 'silent'])
  await agent.stop()
})
