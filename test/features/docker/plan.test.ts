/** Which services a container gets. */
import { describe, expect, test } from 'vitest'
import { type Site, siteOf } from '../../../src/features/docker/addresses.ts'
import { type Container, containerOf } from '../../../src/features/docker/container.ts'
import { type Plan, planOf, servicesMax } from '../../../src/features/docker/plan.ts'
import { anInspection, type Wishes } from './inspections.ts'

const onHost: Site = { nodeName: 'n1', hostAddress: '10.0.0.4', networks: [] }
const plan = (wishes: Wishes, site = onHost): Plan =>
  planOf(containerOf(anInspection('c', wishes)) as Container, site)
const named = (labels: Record<string, string>): Wishes => ({ labels: { SERVICE_NAME: 'web', ...labels } })
const lines = ({ services }: Plan): string[] =>
  services.map(({ service: { id, name, address, port, tags } }) =>
    [id, name, address, port, ...tags].join(' '),
  )
const two = { '80/tcp': ['0.0.0.0:8080'], '443/tcp': ['0.0.0.0:8443'] }

describe('names, IDs and tags', () => {
  test.each<[string, Wishes, string[]]>([
    ['a label names the service', {}, ['n1:c:80 web 172.17.0.2 80']],
    ['so does a variable', { labels: {}, env: ['SERVICE_NAME=a=b'] }, ['n1:c:80 a=b 172.17.0.2 80']],
    ['a label overrides a variable', { env: ['SERVICE_NAME=old'] }, ['n1:c:80 web 172.17.0.2 80']],
    ['an empty label cancels a variable', { labels: { SERVICE_NAME: '' }, env: ['SERVICE_NAME=old'] }, []],
    [
      'a variable for the port overrides a general label',
      { env: ['SERVICE_80_NAME=api'] },
      ['n1:c:80 api 172.17.0.2 80'],
    ],
    [
      'several ports add their number',
      { ports: two },
      ['n1:c:80 web-80 10.0.0.4 8080', 'n1:c:443 web-443 10.0.0.4 8443'],
    ],
    [
      'an ignored port still counts as one of several',
      { ...named({ SERVICE_443_IGNORE: '1' }), ports: two },
      ['n1:c:80 web-80 10.0.0.4 8080'],
    ],
    [
      'only named ports are registered',
      { labels: { SERVICE_443_NAME: 'tls' }, ports: two },
      ['n1:c:443 tls 10.0.0.4 8443'],
    ],
    [
      'SERVICE_PORT chooses one port',
      { ...named({ SERVICE_PORT: '443' }), ports: two },
      ['n1:c:443 web 10.0.0.4 8443'],
    ],
    [
      "an empty label hides a SERVICE_PORT that is the program's own",
      { ...named({ SERVICE_PORT: '' }), env: ['SERVICE_PORT=80'], ports: two },
      ['n1:c:80 web-80 10.0.0.4 8080', 'n1:c:443 web-443 10.0.0.4 8443'],
    ],
    [
      'published ports hide exposed ones',
      { ports: { ...two, '443/tcp': [] } },
      ['n1:c:80 web 10.0.0.4 8080'],
    ],
    [
      'a named port need not be exposed',
      named({ SERVICE_90_NAME: 'admin' }),
      ['n1:c:80 web 172.17.0.2 80', 'n1:c:90 admin 172.17.0.2 90'],
    ],
    [
      'UDP adds a tag and a suffix',
      { ports: { '53/udp': ['0.0.0.0:53'] } },
      ['n1:c:53:udp web 10.0.0.4 53 udp'],
    ],
    [
      'a port of the container may have the number of a published one',
      { ...named({ SERVICE_PORT: '8080', SERVICE_8080_TAGS: 'a' }), ports: { ...two, '8080/tcp': [] } },
      ['n1:c:8080 web 172.17.0.2 8080 a'],
    ],
    ['SERVICE_IGNORE wins', named({ SERVICE_IGNORE: 'true' }), []],
    [
      'commas separate tags unless escaped',
      named({ SERVICE_ID: 'w', SERVICE_TAGS: ',a,b\\,c,' }),
      ['w web 172.17.0.2 80 a b,c'],
    ],
  ])('%s', (_, wishes, expected) => {
    expect(lines(plan(wishes))).toEqual(expected)
    expect(plan(wishes).problems).toEqual([])
  })

  test.each<Wishes>([
    { labels: {}, env: ['SERVICE_PORT=80', 'SERVICE_ID=7'] },
    { status: 'paused' },
    { status: 'restarting' },
    { status: 'exited' },
  ])('the container %j is left out', (wishes) =>
    expect(containerOf(anInspection('c', wishes))).toBeUndefined(),
  )

  test.each<[Wishes, string | undefined]>([
    [{ labels: { SERVICE_TAGS: 'a', SERVICE_PORT: 'x' } }, 'it has SERVICE_TAGS, but no name'],
    [{ labels: {}, env: ['SERVICE_80_CHECK_HTTP=/'] }, 'it has SERVICE_80_CHECK_HTTP, but no name'],
    [{ labels: {}, env: ['SERVICE_80_tcp_NAME=web'] }, 'SERVICE_80_TCP_NAME is unknown; use SERVICE_80_NAME'],
    [{ labels: { SERVICE_TAGS: 'a', SERVICE_IGNORE: 'true' } }, undefined],
  ])('the container %j has no service, and says why unless that is meant', (wishes, problem) => {
    expect(plan(wishes)).toEqual({
      services: [],
      problems: problem ? [expect.stringContaining(problem)] : [],
    })
  })

  test('other labels are metadata, other variables are not, and no label can change the owner', () => {
    const labels = {
      SERVICE_REGION: 'eu',
      SERVICE_80_Rack_Id: '7',
      SERVICE_81_X: 'x',
      'SERVICE_PROCONSUL-CONTAINER': 'x',
    }
    const result = plan({
      ...named(labels),
      env: ['PASSWORD=hunter2', 'SERVICE_PASSWORD=hunter2', 'SERVICE_CHECK_X=hunter2'],
    })
    expect(result.services[0]?.service.meta).toEqual({
      region: 'eu',
      rack_id: '7',
      'proconsul-container': 'id-c',
    })
    expect(JSON.stringify(result)).not.toContain('hunter2')
  })
})

describe('addresses', () => {
  const published = (...bindings: string[]): Wishes => ({ ports: { '80/tcp': bindings } })
  const twoNetworks = { ...published('0.0.0.0:8080'), networks: { back: '172.18.0.5', front: '172.19.0.5' } }
  const settings = { nodeName: 'n1', advertiseHost: '172.19.0.2', hostAddress: undefined, network: undefined }
  const agentNetworks = [{ name: 'front', addresses: ['172.19.0.2'], gateway: '172.19.0.1' }]
  const inContainer = siteOf(settings, agentNetworks)

  test.each<[string, Wishes, Site, string]>([
    ['a published port', published(':::9090', '0.0.0.0:8080'), onHost, '10.0.0.4 8080'],
    [
      'a host with IPv6',
      published('0.0.0.0:8080', ':::9090'),
      { ...onHost, hostAddress: 'fd00::4' },
      'fd00::4 9090',
    ],
    ['a port on one address', published('127.0.0.1:1', '10.0.9.9:8080'), onHost, '10.0.9.9 8080'],
    ['a port on one IPv6 address', published('fd00::9:8080'), onHost, 'fd00::9 8080'],
    [
      'a port on loopback, like the agent',
      published('127.0.0.1:8080'),
      { ...onHost, hostAddress: '127.0.0.2' },
      '127.0.0.1 8080',
    ],
    ['a port that other hosts cannot reach', published('127.0.0.1:8080'), onHost, '172.17.0.2 80'],
    ['a network with only IPv6', { networks: { six: 'fd01::2' } }, onHost, 'fd01::2 80'],
    ['the host network', { mode: 'host' }, onHost, '10.0.0.4 80'],
    [
      'the host network with SERVICE_PORT',
      { ...named({ SERVICE_PORT: '5000' }), mode: 'host' },
      onHost,
      '10.0.0.4 5000',
    ],
    ['Compose with the agent on the host', twoNetworks, onHost, '10.0.0.4 8080'],
    ['Compose with the agent in a container', twoNetworks, inContainer, '172.19.0.5 80'],
    ['a network without the agent', published('0.0.0.0:8080'), inContainer, '172.19.0.1 8080'],
    [
      'docker.host_address',
      twoNetworks,
      siteOf({ ...settings, hostAddress: '10.0.0.7' }, agentNetworks),
      '10.0.0.7 8080',
    ],
    ['docker.network', twoNetworks, siteOf({ ...settings, network: 'back' }, agentNetworks), '172.18.0.5 80'],
  ])('%s', (_, wishes, site, expected) => {
    expect(plan(wishes, site).services.map(({ service }) => `${service.address} ${service.port}`)).toEqual([
      expected,
    ])
  })
})

describe('checks', () => {
  const checksOf = (wishes: Wishes) => plan(wishes).services.flatMap(({ checks }) => checks)

  test.each<[Record<string, string>, object]>([
    [
      { HTTP: '/up?a=1' },
      { kind: 'http', url: 'http://172.17.0.2:80/up?a=1', method: 'GET', intervalMs: 10_000 },
    ],
    [
      { HTTP: '/', HTTP_METHOD: 'HEAD', INTERVAL: '5s', TIMEOUT: '1s' },
      { method: 'HEAD', intervalMs: 5_000, timeoutMs: 1_000 },
    ],
    [
      { HTTPS: '/', HTTPS_METHOD: 'POST', TLS_SKIP_VERIFY: '1' },
      { url: 'https://172.17.0.2:80/', method: 'POST', tls: { skipVerify: true } },
    ],
    [{ TCP: 'true' }, { kind: 'tcp', address: '172.17.0.2:80' }],
    [
      { TTL: '30s', TCP: 'true', INTERVAL: '5s' },
      { kind: 'ttl', ttlMs: 30_000 },
    ],
    [{ GRPC: 'true' }, { kind: 'grpc', address: '172.17.0.2:80', tls: undefined }],
    [
      { GRPC: 'true', GRPC_USE_TLS: 'true' },
      { kind: 'grpc', tls: { skipVerify: false } },
    ],
  ])('SERVICE_CHECK_ %j', (given, action) => {
    const labels = Object.fromEntries(
      Object.entries(given).map(([key, value]) => [`SERVICE_80_CHECK_${key}`, value]),
    )
    expect(checksOf(named(labels))).toMatchObject([
      { definition: { id: 'service:n1:c:80', status: 'critical', action } },
    ])
  })

  test('labels set the first status and the time until deregistration', () => {
    const labels = {
      SERVICE_CHECK_TCP: '1',
      SERVICE_CHECK_INITIAL_STATUS: 'passing',
      SERVICE_CHECK_DEREGISTER_AFTER: '10m',
    }
    expect(checksOf(named(labels))).toMatchObject([
      { definition: { status: 'passing', deregisterCriticalAfterMs: 600_000 } },
    ])
  })

  test.each([
    ['healthy', 'passing'],
    ['starting', 'critical'],
    ['unhealthy', 'critical'],
  ])('a container that is %s is %s', (health, status) => {
    expect(checksOf({ health })).toMatchObject([
      { definition: { id: 'docker:n1:c:80', status }, result: { status } },
    ])
  })

  test.each(['SERVICE_CHECK_SCRIPT', 'SERVICE_CHECK_CMD'])('%s runs nothing, and never passes', (label) => {
    expect(checksOf(named({ [label]: 'true', SERVICE_CHECK_INITIAL_STATUS: 'passing' }))).toMatchObject([
      { definition: { status: 'critical', action: { kind: 'ttl' } }, result: { status: 'critical' } },
    ])
  })
})

describe('a wrong label is named with its remedy', () => {
  const many = <T>(count: number, entry: (at: number) => [string, T]) =>
    Object.fromEntries(Array.from({ length: count }, (_, at) => entry(at + 1)))

  test.each<[string, Wishes, number]>([
    ['SERVICE_PORT is "tcp://x"; use a port from 1 to 65535', named({ SERVICE_PORT: 'tcp://x' }), 0],
    ['SERVICE_70000_NAME names no port', named({ SERVICE_70000_NAME: 'x' }), 1],
    ['it exposes no port; set SERVICE_PORT', { ports: {}, mode: 'host' }, 0],
    [
      "SERVICE_PORT is wrong; 8080 is the host port, so use the container's port 80",
      { ...named({ SERVICE_PORT: '8080' }), ports: two },
      0,
    ],
    [
      'SERVICE_8443_NAME is wrong; 8443 is the host port',
      { labels: { SERVICE_8443_NAME: 'a' }, ports: two },
      0,
    ],
    [
      'SERVICE_8080_CHECK_TCP has no effect, because port 8080 has no service; 8080 is the host port',
      { ...named({ SERVICE_8080_CHECK_TCP: '1' }), ports: two },
      2,
    ],
    [
      'SERVICE_443_TAGS has no effect, because port 443 has no service; correct the port, or set SERVICE_443_NAME',
      { labels: { SERVICE_80_NAME: 'a' }, env: ['SERVICE_443_TAGS=b', 'SERVICE_443_SECRET=c'], ports: two },
      1,
    ],
    ['it has no address', { mode: 'none' }, 0],
    ['port 80 is only published on 127.0.0.1', { ports: { '80/tcp': ['127.0.0.1:80'] } }, 1],
    ['several ports have the ID "w"', { ...named({ SERVICE_ID: 'w' }), ports: two }, 1],
    ['SERVICE_ID is "consul", which belongs to the servers', named({ SERVICE_ID: 'consul' }), 0],
    ['SERVICE_TAGS has 20000 characters', named({ SERVICE_TAGS: 'x'.repeat(20_000) }), 0],
    ['SERVICE_CHECK_HTTP is "@other/"; use a path', named({ SERVICE_CHECK_HTTP: '@other/' }), 1],
    [
      'SERVICE_CHECK_HTTP_METHOD is "A B"',
      named({ SERVICE_CHECK_HTTP: '/', SERVICE_CHECK_HTTP_METHOD: 'A B' }),
      1,
    ],
    ['SERVICE_CHECK_TTL is "30"; use a duration', named({ SERVICE_CHECK_TTL: '30' }), 1],
    [
      'SERVICE_CHECK_INTERVAL is "-1s", which has no effect',
      named({ SERVICE_CHECK_TCP: '1', SERVICE_CHECK_INTERVAL: '-1s' }),
      1,
    ],
    [
      'SERVICE_CHECK_INITIAL_STATUS is "ok"',
      named({ SERVICE_CHECK_TCP: '1', SERVICE_CHECK_INITIAL_STATUS: 'ok' }),
      1,
    ],
    ['SERVICE_CHECK_HTPP is unknown', named({ SERVICE_CHECK_HTPP: '/' }), 1],
    ["labels never run commands; use Docker's HEALTHCHECK", named({ SERVICE_CHECK_SCRIPT: 'true' }), 1],
    ['SERVICE_A.B cannot be metadata', named({ 'SERVICE_A.B': 'x' }), 1],
    ['more than 63 metadata labels', named(many(70, (at) => [`SERVICE_K${at}`, 'x'])), 1],
    [`more than ${servicesMax} services`, { ports: many(300, (at) => [`${at}/tcp`, []]) }, servicesMax],
  ])('%s', (problem, wishes, serviceCount) => {
    const { problems, services } = plan(wishes)
    expect(problems).toEqual([expect.stringContaining(problem)])
    expect(services).toHaveLength(serviceCount)
  })
})

describe('a task of Swarm', () => {
  const task = named({ 'com.docker.swarm.task.id': 't1' })
  const networks = { ingress: '10.0.0.7', shop_default: '10.0.1.3' }

  test('in the routing mesh gets its address on another network, and the remedy', () => {
    const planned = plan({ ...task, networks })
    expect(lines(planned)).toEqual(['n1:c:80 web 10.0.1.3 80'])
    expect(planned.problems).toEqual([expect.stringMatching(/shop_default.*mode: host.*docker\.network/)])
  })

  test('that is only on ingress gets no service, also if the agent is there too', () => {
    const planned = plan({ ...task, networks: { ingress: '10.0.0.7' } }, { ...onHost, networks: ['ingress'] })
    expect(planned).toEqual({ services: [], problems: [expect.stringMatching(/ingress.*mode: host/)] })
  })

  test('has no problem after either remedy', () => {
    const published = plan({ ...task, networks, ports: { '80/tcp': ['0.0.0.0:8080'] } })
    const shared = plan({ ...task, networks }, { ...onHost, networks: ['shop_default'] })
    expect([...lines(published), ...lines(shared)]).toEqual([
      'n1:c:80 web 10.0.0.4 8080',
      'n1:c:80 web 10.0.1.3 80',
    ])
    expect([...published.problems, ...shared.problems]).toEqual([])
  })

  test('is the only container for which ingress is special', () => {
    expect(lines(plan({ networks }))).toEqual(['n1:c:80 web 10.0.0.7 80'])
  })
})
