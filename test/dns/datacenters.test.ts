/** Names of other datacenters, as answered by a server. */
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { type ApiHandler, replyOf } from '../../src/ports/request.ts'
import { jsonReply } from '../../src/api/replies.ts'
import { failure } from '../../src/base/failure.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { RemoteDirectory } from '../../src/dns/directory/remote-directory.ts'
import { StateDirectory } from '../../src/dns/directory/state-directory.ts'
import { CombinedDirectory } from '../../src/dns/directory/combined-directory.ts'
import { ask as askApi, registryWorld, type RegistryWorld } from '../support/api-world.ts'
import { decodeReply, encodeQuestion, type Question, type Reply } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { addressesIn, dnsWorld, usualConfig, type DnsWorld } from './dns-world.ts'

const noSuchName = 3

let here: DnsWorld
let there: RegistryWorld
let far: RemoteDirectory
let isDown = false
let hasState = true

beforeEach(() => start(false))
afterEach(async () => {
  far.stop()
  await new Promise((resume) => setImmediate(resume))
})

function start(translateWanAddrs: boolean): void {
  const world = registryWorld()
  there = registryWorld()
  /** Routes requests like the servers of dc1: dc2 answers itself, unless it is down. */
  const handler: ApiHandler = async (request) => {
    if (request.path === '/v1/catalog/datacenters') {
      if (!request.query.startsWith('complete')) return jsonReply(['dc1', 'dc2'])
      return hasState ? jsonReply(['dc1', 'dc2', 'unseen']) : replyOf(failure('raft.no-leader'))
    }
    if (!/(^|&)dc=dc2\b/.test(request.query)) return replyOf(failure('dc.unknown'))
    if (isDown) return replyOf(failure('dc.unreachable'))
    return there.api({ ...request, query: request.query.replace('dc=dc2', '') })
  }
  far = new RemoteDirectory(
    { handler, clock: world.clock, metrics: silentMetrics },
    { ...usualConfig, translateWanAddrs },
  )
  const near = new StateDirectory(world.registry.state, world.clock)
  here = dnsWorld({}, { world, directory: new CombinedDirectory(near, far, () => true) })
}

async function ask(name: string, type: Question['type'] = 'A'): Promise<Reply> {
  const packet = encodeQuestion({ name, type })
  const reply = here.responder.answer(packet, false)
  return decodeReply(reply instanceof Buffer ? reply : await here.responder.answerLater(packet, false))
}

const web = (at: string, more = {}): object => ({
  Node: `node-${at}`,
  Address: `10.0.0.${at}`,
  Service: { Service: 'web', Port: 80 },
  ...more,
})
const registerThere = (body: object) => askApi(there.api, 'PUT /v1/catalog/register', { body })

test('a name is looked up in its datacenter', async () => {
  await here.register(web('1'))
  await registerThere(web('2'))
  expect(addressesIn(await ask('web.service.consul'))).toEqual(['10.0.0.1'])
  expect(addressesIn(await ask('web.service.dc1.consul'))).toEqual(['10.0.0.1'])
  expect(addressesIn(await ask('web.service.dc2.consul'))).toEqual(['10.0.0.2'])
  expect(addressesIn(await ask('web.service.dc2.dc.consul'))).toEqual(['10.0.0.2'])
  expect(addressesIn(await ask('node-2.node.dc2.consul'))).toEqual(['10.0.0.2'])
  expect(addressesIn(await ask('web.service.dc2.consul', 'SRV'))).toEqual(['1 1 80 node-2.node.dc2.consul.'])
})

test('names in a datacenter that does not exist do not exist', async () => {
  expect((await ask('web.service.dc3.consul')).code).toBe(noSuchName)
  expect((await ask('web.service.dc2.more.consul')).code).toBe(noSuchName)
})

test('with translate_wan_addrs, names of other datacenters have the addresses tagged wan', async () => {
  far.stop()
  start(true)
  const tagged = { TaggedAddresses: { lan_ipv4: '10.0.0.2', wan: '8.8.0.2' } }
  await here.register(web('1', tagged))
  await registerThere(web('2', tagged))
  expect(addressesIn(await ask('node-2.node.dc2.consul'))).toEqual(['8.8.0.2'])
  expect(addressesIn(await ask('web.service.dc2.consul'))).toEqual(['8.8.0.2'])
  expect(addressesIn(await ask('web.service.consul'))).toEqual(['10.0.0.2'])
})

test('with translate_wan_addrs, protected instances stay in the answer', async () => {
  far.stop()
  start(true)
  await registerThere(web('2', { Check: { Name: 'alive', ServiceID: 'web', Status: 'critical' } }))
  const [row] = (await askApi(there.api, 'GET /v1/health/service/web')).json as object[]
  const body = Buffer.from(JSON.stringify([{ ...row, Protected: true }]))
  there = { ...there, api: async () => ({ status: 200, headers: {}, body }) }
  expect(addressesIn(await ask('web.service.dc2.consul'))).toEqual(['10.0.0.2'])
})

test('an address tagged wan without a port uses the port of the service', async () => {
  far.stop()
  start(true)
  const service = { Service: 'web', Port: 80, TaggedAddresses: { wan: { Address: '8.8.0.3' } } }
  await registerThere(web('2', { Service: service }))
  expect(addressesIn(await ask('web.service.dc2.consul', 'SRV'))).toEqual([
    '1 1 80 08080003.addr.dc2.consul.',
  ])
})

test('all addresses from another datacenter have the port in their record', async () => {
  far.stop()
  start(true)
  const addresses = {
    wan: { Address: '198.51.100.2', Port: 8081 },
    // As servers fill it in.
    wan_ipv4: { Address: '10.2.0.1', Port: 81 },
    wan_ipv6: { Address: 'fd00::2', Port: 8081 },
  }
  const service = { Service: 'web', Address: '10.2.0.1', Port: 81, TaggedAddresses: addresses }
  await registerThere(web('2', { Service: service }))
  expect(addressesIn(await ask('web.service.dc2.consul'))).toEqual(['198.51.100.2'])
  expect(addressesIn(await ask('web.service.dc2.consul', 'AAAA'))).toEqual([
    'fd000000000000000000000000000002',
  ])
  const { wan, wan_ipv4 } = addresses
  await registerThere(web('2', { Service: { ...service, TaggedAddresses: { wan, wan_ipv4 } } }))
  await eventually('the change arrives', async () => {
    const [record] = (await ask('web.service.dc2.consul', 'SRV')).answers
    return record?.data === '1 1 8081 c6336402.addr.dc2.consul.'
  })
})

test('names between a datacenter and its services exist if the datacenter does', async () => {
  for (const name of ['dc2.consul', 'service.dc2.consul', '_tcp.service.dc2.consul', 'node.dc2.dc.consul'])
    expect([name, (await ask(name)).code]).toEqual([name, 0])
  for (const name of ['dc3.consul', 'service.dc3.consul'])
    expect([name, (await ask(name)).code]).toEqual([name, noSuchName])
})

test('so do those of a datacenter that the server has not seen yet', async () => {
  expect((await ask('service.unseen.consul')).code).toBe(0)
})

test('a server without the state confirms the datacenters that it sees, and denies none', async () => {
  hasState = false
  onTestFinished(() => void (hasState = true))
  const [seen, unknown] = [ask('service.dc2.consul'), ask('service.dc3.consul')]
  await new Promise((resume) => setImmediate(resume))
  here.clock.advance(5_000)
  const serverFailure = 2
  expect([(await seen).code, (await unknown).code]).toEqual([0, serverFailure])
})

test('names in an unreachable datacenter fail immediately, until it returns', async () => {
  isDown = true
  onTestFinished(() => void (isDown = false))
  await registerThere(web('2'))
  const serverFailure = 2
  // The clock stands still here.
  for (let time = 0; time < 2; time++) expect((await ask('web.service.dc2.consul')).code).toBe(serverFailure)
  isDown = false
  here.clock.advance(1_000)
  await eventually('the name is found', async () =>
    addressesIn(await ask('web.service.dc2.consul')).includes('10.0.0.2'),
  )
})
