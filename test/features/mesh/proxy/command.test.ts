/** `connect proxy` in this process: its flags, and what it does when its token or its registration is gone. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger as log } from '../../../../src/base/logger.ts'
import { registrationOf } from '../../../../src/cli/commands/connect/proxy-flags.ts'
import { leaf, roots } from '../../../../src/features/mesh/ca/records.ts'
import { defaultPolicyHeader } from '../../../../src/features/mesh/intentions/intention.ts'
import { followState } from '../../../../src/features/mesh/proxy/follow-state.ts'
import { createMeshWatch } from '../../../../src/features/mesh/watch/mesh-watch.ts'
import { runWith } from '../../../cli/fake-environment.ts'
import { eventually } from '../../../support/eventually.ts'
import { call, EchoService } from '../../../support/tcp-service.ts'
import { chainJson, FakeAgent, rowJson } from '../watch/fake-agent.ts'
import { proxyWorld, RunningProxy } from './proxy-world.ts'

const world = await proxyWorld()
const { host } = world
afterAll(world.remove)

test.each([
  ['', '-sidecar-for, -proxy-id or -service must be specified'],
  ['-proxy-id=a -upstream=db:1', '-upstream has no effect with -sidecar-for or -proxy-id'],
  ['-service=a -listen=:1', '-service-addr must be specified with -listen'],
  ['-service=a -register', '-register may only be specified with -service and -listen'],
  ['-service=a -listen=here -service-addr=:1', '-listen=here: expected a host and a port'],
  ['-service=a -upstream=db', '-upstream=db: expected NAME:PORT'],
  ['-service=a -upstream=db:70000', '-upstream=db:70000: expected NAME:PORT'],
  ['-service=a -upstream=db:1 -upstream=mq:1', 'two upstreams use 127.0.0.1:1'],
  ['-service=a -log-level=loud', '-log-level=loud: expected trace'],
])('the flags "%s" are refused with the reason', async (flags, reason) => {
  const outcome = await runWith([
    'connect',
    'proxy',
    `-http-addr=${host}:8500`,
    ...flags.split(' ').filter(Boolean),
  ])
  expect(outcome).toMatchObject({ code: 1, stderr: expect.stringContaining(reason) })
})

test('an upstream in a flag has a type, a host and a port', () => {
  const upstream = ['db:1', 'db.service:10.0.0.1:2', 'near.query:[::1]:3', 'api.v2:4']
  const { upstreams } = registrationOf({ service: 'web', upstream }).proxy
  expect(
    upstreams.map((each) => [
      each.destinationType,
      each.destinationName,
      each.localBindAddress,
      each.localBindPort,
    ]),
  ).toEqual([
    ['service', 'db', '127.0.0.1', 1],
    ['service', 'db', '10.0.0.1', 2],
    ['prepared_query', 'near', '::1', 3],
    ['service', 'api.v2', '127.0.0.1', 4],
  ])
})

test('-sidecar-for waits until the token can be checked, and ignores the proxy of another service', async () => {
  const proxyOf = (name: string) => ({
    ID: `${name}-proxy`,
    Kind: 'connect-proxy',
    Proxy: { DestinationServiceName: name, DestinationServiceID: 'web-1' },
  })
  const services = { a: proxyOf('other'), b: proxyOf('web'), c: { ID: 'web-1', Service: 'web' } }
  let lists = 0
  const server = createServer(({ url = '' }, response) => {
    if (url.startsWith('/v1/agent/service/')) response.writeHead(403).end('stop here')
    else if (url !== '/v1/agent/services') response.writeHead(500).end()
    else if (lists++ > 0) response.end(JSON.stringify(services))
    else response.writeHead(503, { 'X-Proconsul-Error': 'access.unresolved' }).end('unknown')
  })
  const { port } = world.nextAddress()
  await once(server.listen(port, host), 'listening')
  onTestFinished(() => void server.close())
  expect(
    await runWith(['connect', 'proxy', `-http-addr=${host}:${port}`, '-sidecar-for=web-1']),
  ).toMatchObject({
    stdout: expect.stringContaining('waiting until the agent can check the token'),
    stderr: expect.stringContaining('the registration of "web-proxy"'),
  })
})

/** The sidecar of `db`, which has itself as upstream. */
async function startSidecar() {
  const [local, own, upstream] = [world.nextAddress(), world.nextAddress(), world.nextAddress()]
  const service = await new EchoService('db').listen(local)
  const agent = new FakeAgent()
  const Upstreams = [{ DestinationName: 'db', LocalBindAddress: host, LocalBindPort: upstream.port }]
  const Proxy = {
    DestinationServiceName: 'db',
    LocalServiceAddress: host,
    LocalServicePort: local.port,
    Upstreams,
  }
  const register = (Kind = 'connect-proxy'): void =>
    agent.set('/v1/agent/service/proxy', {
      ID: 'proxy',
      Kind,
      Datacenter: 'dc1',
      Address: host,
      Port: own.port,
      Proxy,
    })
  const setDefault = (policy: string): void =>
    agent.set(
      '/v1/connect/intentions/match?by=destination&name=db',
      {},
      { headers: { [defaultPolicyHeader]: policy } },
    )
  const setLeaf = (): void => agent.set('/v1/agent/connect/ca/leaf/db', leaf.toJson(world.leaves.db))
  register()
  setDefault('allow')
  setLeaf()
  agent.set('/v1/agent/connect/ca/roots', roots.toJson(world.rootsOf(world.authority)))
  for (const entry of ['mesh/mesh', 'proxy-defaults/global'])
    agent.set(`/v1/config/${entry}`, '', { status: 404 })
  agent.set('/v1/discovery-chain/db', chainJson('db', { service: 'db' }))
  agent.set('/v1/health/connect/db', [rowJson(own.port, 'passing', { Address: host })])
  const [proxy, cancellation] = [new RunningProxy(), new Cancellation()]
  const watch = createMeshWatch({ handler: agent.handler, log })
  const following = followState('proxy', { watch, proxy, log, cancellation })
  onTestFinished(() => {
    cancellation.cancel()
    proxy.close()
    service.close()
  })
  const passes = (is: boolean): Promise<true> =>
    eventually(`calls pass: ${is}`, async () => ((await call(upstream)) === 'db:hello') === is)
  await passes(true)
  return { agent, proxy, following, register, setDefault, setLeaf, passes }
}

test('while its token is refused, the proxy refuses new connections', async () => {
  const { agent, proxy, setLeaf, passes } = await startSidecar()
  agent.set('/v1/agent/connect/ca/leaf/db', 'ACL not found', { status: 403 })
  await passes(false)
  expect(proxy.log).toMatch(/refused a connection.*ACL not found/)
  setLeaf()
  await passes(true)
})

test('a deregistered proxy goes on and still follows intentions, until its ID is that of another service', async () => {
  const { agent, following, register, setDefault, passes } = await startSidecar()
  agent.asked.length = 0
  agent.set('/v1/agent/service/proxy', 'unknown', { status: 404 })
  await eventually('it asks again', () => agent.asked.includes('/v1/agent/connect/ca/leaf/db'))
  await passes(true)
  setDefault('deny')
  await passes(false)
  register('')
  await expect(following).rejects.toMatchObject({ reason: 'unsupported' })
})
