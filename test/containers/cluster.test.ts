/** The cluster of `docker-compose.yml` on a real Docker engine. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { Applications } from '../../scripts/example-applications.ts'
import { eventually } from '../support/eventually.ts'
import { ifFull } from '../support/full.ts'
import { ComposeProject, type Peer } from './compose-project.ts'
import { output } from './engine.ts'
import { testInPlaceOfConsul } from './in-place-of-consul.ts'
import { playIncidents } from './incidents.ts'
import { LabelsExample } from './labels-example.ts'
import { testOwners } from './owners.ts'
import { testSecureExample } from './secure-example.ts'
import { testSwarmExample } from './swarm-example.ts'

const project = new ComposeProject()
const servers = ['consul-1', 'consul-2', 'consul-3']

const leaderOf = (peers: readonly Peer[]): string | undefined =>
  peers.find(({ state }) => state === 'leader')?.name
const complete = (peers: readonly Peer[]): boolean =>
  peers.filter(
    ({ state, voter, trails }) => voter === 'true' && (state === 'leader' || trails === '0 commits'),
  ).length === 3

/** They mostly wait, so they run beside the first tests. */
let incidents = Promise.resolve()
let image = ''

beforeAll(async () => {
  await project.build()
  await project.compose('up', '--detach')
  image = await project.image()
  incidents = playIncidents()
  incidents.catch(() => {})
})
afterAll(() => incidents.catch(() => {}).then(() => project.remove()))
beforeEach(() => onTestFailed(async () => console.log(await project.compose('logs', '--no-color'))))

test('three servers and a client find each other by name and become healthy', async () => {
  await project.healthy(4)
  const members = await project.proconsul('client', 'members')
  for (const server of servers) expect(members).toMatch(new RegExp(`^${server} .* alive +server `, 'm'))
  expect(members).toMatch(/^client .* alive +client /m)
  const peers = await project.peers('client', 'three servers that vote', complete)
  expect(peers.map(({ name }) => name).toSorted()).toEqual(servers)
})

test(
  "the leader's container is killed: no call fails, nothing is lost, and it is welcome again",
  { tags: 'full' },
  async () => {
    await project.proconsul('client', 'kv', 'put', 'colour', 'green')
    const dead = leaderOf(
      await project.peers('client', 'a leader', (peers) => leaderOf(peers) !== undefined),
    ) as string
    const applications = new Applications(await project.clientApi(), 10)
    const observations = await applications.observe(() => project.compose('kill', dead))
    await project.peers('client', 'another leader', (peers) => ![dead, undefined].includes(leaderOf(peers)))
    expect(await project.proconsul('client', 'kv', 'get', 'colour')).toBe('green\n')
    await project.compose('up', '--detach')
    await project.peers('client', `${dead} follows`, complete)
    expect(observations).toMatchObject({ failures: [], duplicates: 0, lost: 0, orphans: 0 })
  },
)

test('an agent that crashes is started again by the engine', async () => {
  const leader = leaderOf(await project.peers('client', 'a leader', complete)) as string
  // All but the first process, which ends with them. The shell may die before it can tell.
  await project.compose('exec', '-T', leader, 'sh', '-c', 'kill -9 -1').catch(() => {})
  await eventually('the engine has noticed', async () => (await project.restarts(leader)) > 0)
  await project.peers('client', `${leader} is back`, complete)
})

test('the image lists its components, and has their licences', async () => {
  const read = (file: string): Promise<string> =>
    project.compose('exec', '-T', 'client', 'cat', `/usr/share/${file}`)
  const { components } = JSON.parse(await read('doc/proconsul/proconsul.cdx.json')) as {
    components: { name: string }[]
  }
  expect(components.map(({ name }) => name)).toEqual(
    expect.arrayContaining([
      'node',
      '@grpc/grpc-js',
      'busybox',
      'curl',
      'jq',
      'libc6',
      'netcat-openbsd',
      'procps',
      'tini',
      'util-linux',
    ]),
  )
  expect(await read('doc/proconsul/copyright')).toMatch(/^busybox .* from the source package busybox /m)
  expect(await read('common-licenses/GPL-2')).toContain('GNU GENERAL PUBLIC LICENSE')
})

test('a data folder that Docker makes for root is taken over, and serves every way to run the container', async () => {
  const folder = join(mkdtempSync(join(tmpdir(), 'proconsul-host-')), 'data')
  const name = `proconsul-test-${process.pid}-alone`
  const inside = (...command: string[]): Promise<string> => output(['docker', 'exec', name, ...command])
  const agent = ['agent', '-server', '-bootstrap-expect=1', '-bind=127.0.0.1']
  try {
    for (const flags of [[], ...ifFull(['--user=node']), ['--user=node', '--cap-drop=ALL']]) {
      const volume = `${folder}:/consul/data`
      await output([
        'docker',
        'run',
        '--detach',
        `--name=${name}`,
        `--volume=${volume}`,
        ...flags,
        image,
        ...agent,
      ])
      // As health checks of Compose files ask.
      const address = 'http://localhost:8500/v1/status/leader'
      await eventually('a leader', async () => (await inside('curl', '-f', address)) === '"127.0.0.1:8300"')
      if (flags.length === 0) await inside('consul', 'kv', 'put', 'colour', 'green')
      expect(await inside('/bin/consul', 'kv', 'get', 'colour')).toBe('green\n')
      await output(['docker', 'rm', '--force', name])
    }
    expect(await output(['docker', 'run', '--rm', image, 'sh', '-c', 'consul version'])).toMatch(/^Consul v/)
  } finally {
    await output(['docker', 'rm', '--force', '--volumes', name]).catch(() => {})
    rmSync(dirname(folder), { recursive: true })
  }
})

test(
  'new containers at other addresses, one of them late, are the same cluster',
  { tags: 'full' },
  async () => {
    const before = await project.peers('client', 'three servers', complete)
    // Addresses are dealt in the order of starting: the last one finds its own taken.
    const [late, ...early] = before.toSorted((a, b) =>
      a.address.localeCompare(b.address, 'en', { numeric: true }),
    )
    await project.compose('rm', '--stop', '--force')
    for (const { name } of early.toReversed()) await project.compose('up', '--detach', name)
    const [{ name }] = early as [Peer]
    const led = (peers: readonly Peer[]): boolean => leaderOf(peers) !== undefined
    await project.peers(name, 'two of them elect a leader', led)
    expect(await project.proconsul(name, 'kv', 'get', 'colour')).toBe('green\n')
    expect(await project.peers(name, 'the late one keeps its place', led)).toHaveLength(3)
    await project.compose('up', '--detach')
    await project.healthy(4)
    const after = await project.peers('client', `${late?.name} is back`, complete)
    expect(after.map((peer) => peer.name).toSorted()).toEqual(servers)
  },
)

testOwners(() => image)
testInPlaceOfConsul(() => image)

// Before the next test, whose agent would register their containers too.
test('each way in which a container dies gives its message, and a healthy deployment gives none', () =>
  incidents)

test('DNS follows a web server with labels that is scaled, loses a container and is stopped, but no one-off container', async () => {
  const example = new LabelsExample(image)
  const dnsFollows = async (count: number): Promise<readonly string[]> => {
    const found = await eventually(
      `${count} addresses in DNS`,
      () => example.resolve().then((addresses) => addresses.length === count && addresses),
      2_000,
    )
    expect(found).toEqual((await example.running('web')).map(({ address }) => address).toSorted())
    return found
  }
  try {
    await example.start()
    await eventually('the first web server', async () => (await example.resolve()).length === 1)
    await example.compose('run', '--detach', 'plain')
    await example.compose('up', '--detach', '--scale', 'web=3', 'web')
    for (const address of await dnsFollows(3))
      expect(await (await fetch(`http://${address}/`)).text()).toBe('hello\n')
    const [lost] = await example.running('web')
    await output(['docker', 'kill', lost?.id as string])
    await dnsFollows(2)
    const [plain] = await example.running('plain')
    expect(await example.resolve('plain')).toEqual([plain?.address])
    expect(await example.compose('logs', 'agent')).not.toContain('several ports')
    await example.compose('stop', 'plain')
    await example.compose('stop', 'web')
    await dnsFollows(0)
    expect(await example.catalog()).toEqual({ consul: [] })
  } catch (error) {
    console.log(await example.compose('logs', '--no-color'))
    throw error
  } finally {
    await example.compose('down', '--volumes', '--remove-orphans', '--timeout', '0')
  }
})

testSecureExample(() => image)
testSwarmExample(() => image)
