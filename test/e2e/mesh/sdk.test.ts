/** The SDK's methods for the mesh, with a real agent. */
import { X509Certificate } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Client } from '../../../sdk/src/index.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'

const net = await claimNet()
const server = new AgentProcess(`${net}.1`, 'solo', ['-dev'])
const client = new Client({ address: `${server.host}:8500` })
const { agent, catalog, config, connect, health } = client

beforeAll(async () => {
  await server.start()
  await eventually('there is a root', async () => (await connect.certificateRoots()).ActiveRootID !== '')
})
afterAll(async () => {
  client.close()
  await server.kill()
})

test('entries change alone or together, only at the expected index, and can be followed', async () => {
  const following = config.get('service-defaults', 'shop')[Symbol.asyncIterator]()
  expect((await following.next()).value).toBeUndefined()
  const Splits = [{ Weight: 90 }, { Weight: 10, Service: 'canary' }]
  await expect(config.set({ Kind: 'service-splitter', Name: 'shop', Splits })).rejects.toThrow('protocol')
  const changes = [
    { Set: { Kind: 'service-splitter', Name: 'shop', Splits }, CAS: 0 },
    ...['shop', 'canary'].map((Name) => ({ Set: { Kind: 'service-defaults', Name, Protocol: 'http' } })),
  ]
  expect([await config.apply(changes), await config.apply(changes)]).toEqual([true, false])
  expect((await following.next()).value?.Protocol).toBe('http')

  const chain = await connect.discoveryChain('shop', { compileIn: 'west' })
  expect(chain.Nodes[chain.StartNode]?.Splits?.map(({ Weight }) => Weight)).toEqual([90, 10])
  expect(Object.values(chain.Targets).map(({ Datacenter }) => Datacenter)).toEqual(['west', 'west'])
  expect((await connect.discoveryChainWith('shop', { OverrideProtocol: 'tcp' })).Protocol).toBe('tcp')

  const [splitter] = await config.list('service-splitter')
  if (!splitter) throw new Error('the splitter is missing')
  expect(await config.set(splitter, { cas: 1 })).toBe(false)
  expect(await config.delete('service-splitter', 'shop', { cas: 1 })).toBe(false)
  expect(await config.delete('service-splitter', 'shop', { cas: splitter.ModifyIndex })).toBe(true)
  expect(await config.apply([{ Delete: { Kind: 'service-defaults', Name: 'shop' } }])).toBe(true)
  expect((await following.next()).value).toBeUndefined()
})

test('intentions decide about the owner of a leaf, by their ends and by ID', async () => {
  const pair = { source: 'web', destination: 'db' }
  const { ServiceURI } = await agent.leafCertificate('web')
  const isAuthorized = async () =>
    (await agent.authorizeConnection({ Target: 'db', ClientCertURI: ServiceURI })).Authorized
  expect(await connect.matchIntentions('destination', 'db')).toEqual({ db: [] })
  const ends = { SourceName: '*', DestinationName: 'db' }
  const { ID } = await connect.createIntention({ ...ends, Action: 'deny' })
  expect(await isAuthorized()).toBe(false)
  await connect.setIntention(pair, { Action: 'allow' })
  expect(await isAuthorized()).toBe(true)
  expect((await connect.intentions()).map(({ Precedence }) => Precedence)).toEqual([9, 8])
  await connect.deleteIntention(pair)
  expect(await connect.intention(pair)).toBeUndefined()
  expect(await connect.checkIntention(pair)).toEqual({ Allowed: false })
  await connect.updateIntention(ID, { ...ends, Action: 'allow' })
  expect((await connect.intentionById(ID))?.Action).toBe('allow')
  await connect.deleteIntentionById(ID)
  expect(await connect.intentionById(ID)).toBeUndefined()
})

test('sidecars, native services and gateways are found by their service', async () => {
  const Proxy = { Upstreams: [{ DestinationName: 'db', LocalBindPort: 5432 }] }
  await agent.registerService({
    Name: 'web',
    Port: 80,
    Connect: { SidecarService: { Proxy, Check: { TTL: '1m' } } },
  })
  await agent.registerService({ Name: 'db', Port: 81, Connect: { Native: true } })
  await agent.registerService({ Name: 'edge', Kind: 'ingress-gateway' })
  await config.set({
    Kind: 'ingress-gateway',
    Name: 'edge',
    Listeners: [{ Port: 82, Services: [{ Name: 'web' }] }],
  })
  await eventually('all are in the catalog', async () => Object.keys(await catalog.services()).length === 5)
  expect(await health.connect('web')).toMatchObject([{ Service: { Kind: 'connect-proxy', Proxy } }])
  expect(await catalog.connect('db')).toMatchObject([{ ServiceConnect: { Native: true } }])
  expect(await health.ingress('web')).toMatchObject([{ Service: { Service: 'edge' } }])
  expect(await catalog.gatewayServices('edge')).toMatchObject([{ Service: { Name: 'web' }, Port: 82 }])
  expect(await agent.xdsStreams()).toEqual([])
})

test('another type of key rotates the root, which then signs new leaves', async () => {
  const { Provider, Config } = await connect.caConfiguration()
  const before = await agent.certificateRoots()
  await connect.setCaConfiguration({
    Provider,
    Config: { ...Config, PrivateKeyType: 'ec', PrivateKeyBits: 384 },
  })
  await eventually(
    'the agent has the new root',
    async () => (await agent.certificateRoots()).ActiveRootID !== before.ActiveRootID,
  )
  const root = (await agent.certificateRoots()).Roots?.find(({ Active }) => Active)
  const leaf = new X509Certificate((await agent.leafCertificate('cart')).CertPEM)
  expect(leaf.verify(new X509Certificate(root?.RootCert ?? '').publicKey)).toBe(true)
})

test('a write reports its warnings', async () => {
  const warnings: string[] = []
  const entry = { Kind: 'service-resolver', Name: 'moved', Redirect: { Datacenter: 'nowhere' } }
  expect(await config.set(entry, { onWarning: (warning) => void warnings.push(warning) })).toBe(true)
  expect(warnings).toEqual([expect.stringContaining('"nowhere" is not a known datacenter')])
})
