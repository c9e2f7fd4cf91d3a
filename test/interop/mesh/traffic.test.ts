/** Weight 0, protection and failover, as Envoy, the built-in proxy and `connect explain` see them. The tests build on each other. */
import { createServer } from 'node:https'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { run } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { ProxyProcess } from '../../support/proxy-process.ts'
import { call, describing, EnvoyMesh } from './envoy-mesh.ts'

const mesh = new EnvoyMesh(await claimNet())
const { agent, host } = mesh
const ports = { envoy: 9_001, builtIn: 9_002 }
let proxy: ProxyProcess | undefined

/** A server with the service's certificate stands in for the instance and its sidecar. */
async function register(Name: string, ID: string, port: number): Promise<void> {
  const leaf = await agent.get<{ CertPEM: string; PrivateKeyPEM: string }>(
    `/v1/agent/connect/ca/leaf/${Name}`,
  )
  await mesh.serve(createServer({ cert: leaf.CertPEM, key: leaf.PrivateKeyPEM }, describing(ID)), port)
  const SidecarService = { Port: port, Checks: [{ Name: 'instance', AliasService: ID }] }
  await mesh.register(ID, { Name, Port: 80, Tags: [ID], Connect: { SidecarService } })
}

const override = (ServiceID: string, fields: object): Promise<string> =>
  agent.put('/v1/catalog/override', { Node: 'mesh', ServiceID, ...fields })

/** Waits until 20 calls in a row get exactly these answers. */
async function reaches(answers: readonly string[], callers = Object.values(ports)): Promise<void> {
  for (const port of callers) {
    await eventually(`port ${port} reaches ${answers.join()}`, async () => {
      const seen = new Set<string>()
      for (let count = 0; count < 20; count++) {
        const answer = await call({ host, port }).catch(() => undefined)
        seen.add(answer?.status === 200 ? answer.body : 'nothing')
      }
      expect(seen).toEqual(new Set(answers))
      return true
    })
  }
}

const explain = async (): Promise<string> =>
  (await run(['connect', 'explain', `-http-addr=${host}:8500`, 'web', 'shop'])).stdout

beforeAll(async () => {
  await mesh.start()
  await mesh.write({ Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } })
  await mesh.intend('*', { web: 'allow' })
  await Promise.all([
    register('shop', 'old', 21_001),
    register('shop', 'new', 21_002),
    register('spare', 'spare', 21_003),
  ])
  const overTcp = mesh.upstream('shop', ports.builtIn, { Config: { protocol: 'tcp' } })
  await mesh.sidecar('envoy', 'web', 21_010, {
    LocalServicePort: 80,
    Upstreams: [mesh.upstream('shop', ports.envoy)],
  })
  await mesh.sidecar('built-in', 'web', 21_011, { LocalServicePort: 80, Upstreams: [overTcp] })
  proxy = new ProxyProcess(host, ['-proxy-id=built-in'])
  await mesh.startEnvoys('envoy')
  await reaches(['old', 'new'])
})

beforeEach(() => onTestFailed(() => console.log(mesh.output(), proxy?.output)))

afterAll(() => Promise.all([proxy?.kill(), mesh.stop()]))

test('weight 0 takes the calls when the other instance fails, before any failover', async () => {
  const Subsets = { old: { Filter: '"old" in Service.Tags' }, new: { Filter: '"new" in Service.Tags' } }
  await mesh.write({
    Kind: 'service-resolver',
    Name: 'shop',
    Subsets,
    Failover: { '*': { Service: 'spare' } },
  })
  await override('old', { Weights: { Passing: 0 } })
  await reaches(['new'])
  await mesh.setHealth('new', 'fail')
  await reaches(['old'])
  await mesh.setHealth('new', 'pass')
  await reaches(['new'])
})

test('weight 0 does not empty the subset of a splitter', async () => {
  const Splits = ['old', 'new'].map((ServiceSubset) => ({ Weight: 50, ServiceSubset }))
  await mesh.write({ Kind: 'service-splitter', Name: 'shop', Splits })
  await reaches(['old', 'new'], [ports.envoy])
  await mesh.remove('service-splitter', 'shop')
  await override('old', { Weights: { Passing: 1 } })
})

test('protected instances get the calls, unless the failover has a healthy one', async () => {
  // Only the instances ask for protection, and not their sidecars.
  await override('old', { Meta: { 'protect-threshold': '0.5' } })
  await eventually('both have failed under protection', async () => {
    for (const status of ['pass', 'fail'] as const)
      for (const id of ['old', 'new']) await mesh.setHealth(id, status)
    return (await agent.get<{ Protected?: true }[]>('/v1/health/service/shop')).every(
      (each) => each.Protected,
    )
  })
  await reaches(['spare'])
  expect(await explain()).toContain('calls fail over to spare')
  await mesh.setHealth('spare', 'fail')
  await reaches(['old', 'new'])
  expect(await explain()).toMatch(/protection\s+keeps\s+it\s+in\s+use/)
  await override('new', { Maintenance: 'dead' })
  await reaches(['old'])
  await override('old', { Meta: { 'protect-threshold': '0' } })
  await reaches(['nothing'])
  expect(await mesh.rejections()).toEqual([])
})
