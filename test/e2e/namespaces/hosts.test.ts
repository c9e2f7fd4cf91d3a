/** One server, and one host with the same service in three namespaces. The tests build on each other. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { becomes, conditionsOf, create, dig, send, serving, unknown, unsupported, web } from './world.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-namespaces-'))
const [file, watched] = [join(folder, 'host.json'), join(folder, 'watched')]
const quick = '-hcl=performance { rpc_hold_timeout = "2s" }'
const server = new AgentProcess(`${net}.1`, 's', [
  '-server',
  '-bootstrap-expect=1',
  `-data-dir=${folder}/s`,
  `-hcl=cluster_services { enabled = true, allowed_cidrs = ["${net}.9/32"] }`,
])
const host = new AgentProcess(`${net}.2`, 'h', [
  `-retry-join=${server.host}`,
  '-retry-interval=1s',
  `-data-dir=${folder}/h`,
  `-config-file=${file}`,
  '-node-id=11111111-1111-4111-8111-111111111111',
  quick,
])
const names = ['default', 'dev', 'prod']
const [all, none] = [
  ['10.0.0.1', '10.0.0.2', '10.0.0.3'],
  ['', '', ''],
]
const served = () => serving(server, names)
const settings = {
  default_namespace: 'dev',
  services: [
    { name: 'db', address: '10.0.1.2' },
    { name: 'db', address: '10.0.1.3', namespace: 'prod' },
  ],
  checks: [{ name: 'disk', ttl: '1h', status: 'passing' }],
  watches: [
    {
      type: 'key',
      key: 'k',
      namespace: 'prod',
      args: ['sh', '-c', `grep -q prod && touch ${watched}-$CONSUL_NAMESPACE`],
    },
  ],
}
const configure = (changes: object = {}) => writeFileSync(file, JSON.stringify({ ...settings, ...changes }))
const hasCondition = async (code: string) => (await conditionsOf(host)).includes(code)

beforeAll(async () => {
  configure()
  await server.start()
  await host.start()
})
beforeEach(() => onTestFailed(() => console.log(server.output.slice(-3_000), host.output.slice(-3_000))))
afterAll(async () => {
  await Promise.all([server.kill(), host.kill()])
  rmSync(folder, { recursive: true })
})

test('an agent starts before its namespaces exist, and publishes its services once they do', async () => {
  await becomes(() => hasCondition('namespace-missing'), true)
  expect(await send(host, 'GET /v1/kv/k')).toMatchObject(unknown)
  expect(await send(host, 'PUT /v1/agent/service/register', web('10.0.0.2'))).toMatchObject(unknown)
  expect(host.output).toContain('refused a request for a namespace that does not exist')
  expect(await dig(host, 'db.service.consul')).toBe('SERVFAIL')
  expect(await dig(host, 'db.service.typo.ns.consul')).toBe('NXDOMAIN')
  await becomes(() => dig(host, 'consul.service.consul'), server.host)

  await create(server, 'dev', 'prod', 'beta')
  await becomes(() => dig(host, 'db.service.consul'), '10.0.1.2')
  await becomes(() => dig(server, 'db.service.prod.ns.consul'), '10.0.1.3')
  await becomes(() => hasCondition('namespace-missing'), false)
})

test('one ID is a different instance in each namespace', async () => {
  await host.put('/v1/agent/service/register?ns=default', web('10.0.0.1'))
  await host.put('/v1/agent/service/register', web('10.0.0.2'))
  await host.put('/v1/agent/service/register', { ...web('10.0.0.3'), Namespace: 'prod' })
  await becomes(served, all)
  await host.put('/v1/agent/check/fail/service:web')
  await becomes(served, ['10.0.0.1', '', '10.0.0.3'])
  await host.put('/v1/agent/check/pass/service:web')
  expect(await host.get('/ns/prod/v1/agent/services')).toMatchObject({
    web: { Address: '10.0.0.3', Namespace: 'prod' },
  })
  expect(await host.get('/v1/health/service/web?cached')).toMatchObject([
    { Service: { Address: '10.0.0.2', Namespace: 'dev' } },
  ])
  const withSidecar = { Name: 'api', Port: 1, Connect: { SidecarService: {} } }
  expect(await send(host, 'PUT /v1/agent/service/register', withSidecar)).toMatchObject(unsupported)
})

test("DNS uses the label or the agent's default, and its targets mean the same at every agent", async () => {
  await server.put('/ns/prod/v1/catalog/register', {
    Node: 'ext',
    Address: '10.9.0.3',
    Service: { Service: 'sql', Port: 1 },
  })
  await server.put('/ns/prod/v1/catalog/register', {
    Node: 'ext',
    Address: '10.9.0.3',
    Service: { Service: 'alias', Address: 'web.service.consul' },
  })
  await server.put('/v1/catalog/register', { Node: 'ext', Address: '10.9.0.1' })
  await send(server, 'POST /ns/prod/v1/query', { Name: 'q', Service: { Service: 'web' } })
  await becomes(() => dig(host, 'web.service.consul'), '10.0.0.2')
  expect(await dig(server, 'web.service.consul')).toBe('10.0.0.1')
  for (const agent of [server, host]) {
    expect(await dig(agent, 'web.service.default.ns.consul')).toBe('10.0.0.1')
    expect(await dig(agent, 'web.service.PROD.ns.dc1.dc.consul')).toBe('10.0.0.3')
    expect(await dig(agent, 'q.query.prod.ns.consul')).toBe('10.0.0.3')
    expect(await dig(agent, 'q.query.consul')).toBe('NXDOMAIN')
    expect(await dig(agent, '_sql._tcp.prod.ns.consul', 'SRV')).toBe('1 1 1 ext.node.prod.ns.dc1.dc.consul.')
    expect(await dig(agent, 'ext.node.prod.ns.dc1.dc.consul')).toBe('10.9.0.3')
    expect(await dig(agent, 'alias.service.prod.ns.consul')).toBe('web.service.prod.ns.consul.,10.0.0.3')
    expect(await dig(agent, 'web.connect.prod.ns.consul')).toBe('NXDOMAIN')
    expect(await dig(agent, 'consul.service.beta.ns.consul')).toBe(server.host)
    expect(await dig(agent, 'consul.service.typo.ns.consul')).toBe('NXDOMAIN')
    expect(await dig(agent, 's.node.beta.ns.consul')).toBe(server.host)
  }
  expect(await dig(host, 'ext.node.consul')).toBe('NXDOMAIN')
  expect(await dig(host, '2.0.0.10.in-addr.arpa', 'PTR')).toBe('web.service.dev.ns.dc1.dc.consul.')
  expect(await dig(host, '1.0.9.10.in-addr.arpa', 'PTR')).toBe('NXDOMAIN')
})

test('a watch reads its own namespace, and tells its program', async () => {
  for (const name of names) await server.put(`/ns/${name}/v1/kv/k`, name)
  await eventually('the handler has run', () => existsSync(`${watched}-prod`))
})

test('a read does not make the agent a node of a namespace, but a session does', async () => {
  expect(await host.get('/ns/beta/v1/agent/services')).toEqual({})
  expect(await host.get('/ns/beta/v1/catalog/nodes')).toEqual([])
  const { ID } = JSON.parse(await host.put('/ns/beta/v1/session/create'))
  expect(await host.put(`/ns/beta/v1/kv/lock?acquire=${ID}`)).toBe('true')
  expect((await send(host, `PUT /v1/kv/lock?acquire=${ID}`)).text).toContain('invalid session')
  expect(await host.get('/ns/beta/v1/catalog/nodes')).toMatchObject([{ Node: 'h' }])
})

test("a session with the check of a cluster service belongs to that service's node", async () => {
  await server.put('/ns/beta/v1/agent/service/register', { ...web(`${net}.9`), Name: 'job' })
  const { ID } = JSON.parse(
    await server.put('/ns/beta/v1/session/create', { Checks: ['serfHealth', 'service:job'] }),
  )
  expect(await server.get(`/ns/beta/v1/session/info/${ID}`)).toMatchObject([{ Node: `${net}.9` }])
  await server.put('/ns/beta/v1/agent/service/deregister/job')
})

test("maintenance and the host's checks apply in all namespaces, also in one that it joins later", async () => {
  expect(await send(host, 'PUT /ns/dev/v1/agent/maintenance?enable=true')).toMatchObject(unsupported)
  await host.put('/v1/agent/maintenance?enable=true&ns=stray')
  await becomes(served, none)
  await create(server, 'late')
  await host.put('/ns/late/v1/agent/service/register', web('10.0.0.4'))
  expect(await serving(server, ['late'])).toEqual([''])
  await host.put('/v1/agent/maintenance?enable=false')
  await becomes(() => serving(server, [...names, 'late']), [...all, '10.0.0.4'])
  await host.put('/v1/agent/check/fail/disk')
  await becomes(served, none)
  await host.put('/v1/agent/check/pass/disk')
  await becomes(served, all)
})

test("a stray heartbeat in another namespace does not reach the host's check", async () => {
  expect((await send(host, 'PUT /ns/prod/v1/agent/check/fail/disk')).status).toBe(404)
})

test('a server joins as an ordinary host, without the service consul', async () => {
  await server.put('/ns/prod/v1/session/create')
  expect(await server.get('/ns/prod/v1/catalog/service/consul')).toEqual([])
})

test('a reload with an invalid definition in one namespace changes none', async () => {
  const broken = { name: 'c', ttl: '1h', service_id: 'absent', namespace: 'prod' }
  configure({ services: [{ name: 'new', namespace: 'default' }], checks: [broken] })
  expect((await send(host, 'PUT /v1/agent/reload')).text).toContain('"absent" does not exist')
  expect(Object.keys(await host.get('/ns/default/v1/agent/services'))).toEqual(['web'])
  configure({ services: [] })
  await host.put('/v1/agent/reload')
  await becomes(() => server.get('/ns/prod/v1/catalog/service/db'), [])
})

test('a deletion discards the cache and keeps registrations, which return with the name', async () => {
  const { index } = await send(host, 'GET /ns/late/v1/health/service/web?stale')
  const waiting = send(host, `GET /ns/late/v1/health/service/web?stale&index=${index}`)
  expect(await dig(host, 'web.service.late.ns.consul')).toBe('10.0.0.4')
  expect(await dig(server, 'consul.service.late.ns.consul')).toBe(server.host)
  await send(server, 'DELETE /v1/namespace/late?force')
  await becomes(() => dig(server, 'consul.service.late.ns.consul'), 'NXDOMAIN')
  expect(await waiting).toMatchObject(unknown)
  await becomes(() => dig(host, 'web.service.late.ns.consul'), 'NXDOMAIN')
  await host.put('/ns/late/v1/agent/check/pass/service:web')
  await create(server, 'late')
  await becomes(() => serving(server, ['late']), ['10.0.0.4'])
})

test('a restore revives no instance in a namespace that its agent has given up', async () => {
  const { bytes } = await send(server, 'GET /v1/snapshot')
  await host.put('/ns/late/v1/agent/service/deregister/web')
  await becomes(async () => (await send(server, 'DELETE /v1/namespace/late')).status, 200)
  await eventually('its folder is gone', () => !existsSync(`${folder}/h/namespaces/late`))
  expect((await send(server, 'PUT /v1/snapshot', bytes)).status).toBe(200)
  await becomes(() => serving(server, ['late']), [''])
})

test('a host that was removed while it was cut off returns to all its namespaces at once', async () => {
  void host.kill('SIGSTOP')
  await becomes(served, none)
  await server.put('/v1/agent/force-leave/h')
  await becomes(() => server.get('/ns/prod/v1/catalog/node/h'), null)
  void host.kill('SIGCONT')
  // The periodic sync would take at least 45 seconds.
  await expect.poll(served, { timeout: 25_000 }).toEqual(all)
})

test('without servers, a restarted agent serves the namespaces on its disk, and fails for others', async () => {
  await server.kill()
  await host.kill('SIGTERM')
  await host.start()
  expect(await host.get('/ns/prod/v1/health/service/sql?stale')).toHaveLength(1)
  expect(await dig(host, 'web.service.consul')).toBe('10.0.0.2')
  expect(await dig(host, 'sql.service.prod.ns.consul')).toBe('10.9.0.3')
  expect((await send(host, 'GET /ns/other/v1/kv/k?stale')).status).toBe(500)
  await server.start()
  await becomes(served, all)
})

test('a dead host fails everywhere', async () => {
  await host.kill()
  await becomes(served, none)
  await becomes(() => server.get('/ns/beta/v1/session/list'), [])
})

test('after a change of the default, earlier registrations stay, and are named', async () => {
  configure({ default_namespace: 'beta', services: [] })
  await host.start()
  for (const name of names) await host.put(`/ns/${name}/v1/agent/check/pass/service:web`)
  await host.put('/v1/agent/check/pass/disk')
  await becomes(served, all)
  expect(await hasCondition('namespace-changed')).toBe(true)
  expect((await send(host, 'PUT /v1/agent/check/pass/service:web')).text).toContain(
    'still in the namespace dev',
  )
  await host.put('/ns/dev/v1/agent/service/deregister/web')
  expect(await hasCondition('namespace-changed')).toBe(false)
})

test('a wiped host removes its instances in namespaces that it has forgotten, and leaves them all', async () => {
  await host.kill()
  rmSync(`${folder}/h`, { recursive: true })
  writeFileSync(file, '{}')
  await host.start()
  await becomes(() => server.get('/ns/prod/v1/catalog/service/web'), [])
  await host.put('/v1/agent/leave')
  expect(await host.ended).toBe(0)
  await becomes(
    () => Promise.all(names.map((name) => server.get(`/ns/${name}/v1/catalog/node/h`))),
    [null, null, null],
  )
})
