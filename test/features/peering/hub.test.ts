/** What the namespaces of a server share, and two servers that peer over real sockets. */
import { connect } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { serverNameOf } from '../../../src/features/peering/core/token.ts'
import type { GossipPool } from '../../../src/gossip/index.ts'
import { aNode, aService } from '../../state/builders.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { settle } from '../../support/settle.ts'
import { identityFor } from './identity.ts'
import { asDialer, Leader, lonePool, withoutDialing } from './world.ts'

const host = `${await claimNet()}.1`
const withoutPort = '-hcl=ports { peering = -1 }'

function serving(...flags: string[]): Leader {
  const leader = new Leader(`-bind=${host}`, ...flags)
  onTestFinished(leader.hub.add(leader.namespace, lonePool))
  return leader
}

async function isOpen(): Promise<boolean> {
  await settle()
  const socket = connect({ host, port: 8303 })
  const opened = new Promise<boolean>((resolve) => {
    socket.on('connect', () => resolve(true)).on('error', () => resolve(false))
  })
  return opened.finally(() => socket.destroy())
}

test('the port is open while any namespace has an acceptor', async () => {
  const leader = serving().accept('dialed', asDialer).accept('restored', { privateKey: '' })
  const seen = [await isOpen()]
  leader.accept()
  seen.push(await isOpen())
  const stopDev = leader.hub.add(new Leader().accept().namespace, lonePool)
  leader.delete()
  seen.push(await isOpen())
  stopDev()
  expect([...seen, await isOpen()]).toEqual([false, true, true, false])
})

test.each([withoutDialing, withoutPort])('with %s, the port stays closed', async (flag) => {
  const { hub } = serving(flag).accept()
  expect([await isOpen(), hub.conditions()]).toEqual([false, []])
})

test('a server name selects an acceptor and its namespace, while that is served', () => {
  const leader = serving(withoutPort).accept('dialed', asDialer).accept()
  const dev = new Leader().accept('east', { certificate: 'of dev' })
  const stopDev = leader.hub.add(dev.namespace, lonePool)
  const calleeOf = ({ id }: { id: string }) => leader.hub.calleeOf(serverNameOf(id))
  expect(calleeOf(dev.peering())?.identity).toEqual({ certificate: 'of dev', privateKey: 'key' })
  expect(calleeOf(dev.peering())?.namespace).toBe(dev.namespace)
  expect(calleeOf(leader.peering())?.namespace).toBe(leader.namespace)
  stopDev()
  expect([calleeOf(dev.peering()), calleeOf(leader.peering('dialed'))]).toEqual([undefined, undefined])
})

test("each server's address has the port of its tag, and one without a port has none", () => {
  const { hub, namespace, registry } = new Leader('-hcl=ports { peering = 9000 }')
  const ports: Record<string, string> = { b: '9000', c: '-1' }
  const published: object[] = []
  const pool = {
    self: () => ({ status: 'alive', tags: {} }),
    setTags: (tags: object) => published.push(tags),
    member: (node: string) => ({ tags: { peering_port: ports[node] } }),
  }
  onTestFinished(hub.add(namespace, pool as unknown as GossipPool))
  const view = registry.raft()
  const servers = Object.entries({ a: '10.0.0.1:8300', b: '[fd00::2]:8300', c: '10.0.0.3:8300' }).map(
    ([node, address]) => ({ ...view.servers[0]!, node, address, leader: node === 'b' }),
  )
  registry.raft = () => ({ ...view, servers })
  expect([hub.addresses(), hub.leaderAddresses(), published]).toEqual([
    ['10.0.0.1:8303', '[fd00::2]:9000'],
    ['[fd00::2]:9000'],
    [{ peering_port: '9000' }],
  ])
})

test.each([
  ['-advertise-wan=198.51.100.4', [{ peering_wan: '198.51.100.4' }]],
  ['-hcl=addresses { peering = "10.1.0.4" }', [{ peering_host: '10.1.0.4' }]],
  ['-hcl=addresses { peering = "0.0.0.0" }', []],
])('with %s, a server publishes %j', (flag, expected) => {
  const { hub, namespace } = new Leader(flag)
  const published: object[] = []
  const pool = {
    self: () => ({ status: 'alive', tags: {} }),
    setTags: (tags: object) => published.push(tags),
  }
  onTestFinished(hub.add(namespace, pool as unknown as GossipPool))
  expect(published).toEqual(expected)
})

test('WAN addresses follow all others, up to 64, and a server with its own address is dialed there', () => {
  const { hub, namespace, registry } = new Leader()
  const tagsOf = (node: string) => ({
    peering_wan: `198.51.100.${node}`,
    ...(node === '0' && { peering_host: '10.1.0.0' }),
  })
  onTestFinished(
    hub.add(namespace, {
      ...lonePool,
      member: (node: string) => ({ tags: tagsOf(node) }),
    } as unknown as GossipPool),
  )
  const view = registry.raft()
  const addressesWith = (length: number) => {
    const servers = Array.from({ length }, (_, at) => ({
      ...view.servers[0]!,
      node: `${at}`,
      address: `10.0.0.${at}:8300`,
    }))
    registry.raft = () => ({ ...view, servers })
    return hub.addresses()
  }
  expect(addressesWith(2)).toEqual([
    '10.1.0.0:8303',
    '10.0.0.1:8303',
    '198.51.100.0:8303',
    '198.51.100.1:8303',
  ])
  expect(addressesWith(40).slice(63)).toEqual(['198.51.100.23:8303'])
})

test('addresses.peering moves the port away from bind_addr', async () => {
  const leader = new Leader('-bind=10.0.0.4', `-hcl=addresses { peering = "${host}" }`).accept()
  onTestFinished(leader.hub.add(leader.namespace, lonePool))
  expect(await isOpen()).toBe(true)
})

test('the limit counts all namespaces, and a creation only while it runs', async () => {
  const [leader, dev] = [new Leader().accept(), new Leader()]
  leader.ports.namespaces.others = () => new Map([['dev', dev.registry]])
  for (let count = 0; count < 254; count++) dev.accept(`p${count}`)
  const { hub } = leader
  await expect(hub.withinLimit(() => Promise.reject(new Error('failed')))).rejects.toThrow('failed')
  expect(await hub.withinLimit(async () => 'done')).toBe('done')
  await expect(hub.withinLimit(() => hub.withinLimit(async () => {}))).rejects.toThrow('at most 256 peerings')
  expect(await hub.withinLimit(async () => hub.count())).toBe(255)
})

test('only the leader has gauges, and a peering that has never connected has no health', () => {
  const leader = serving(withoutPort)
    .accept('down', { state: 'PENDING', isDown: true })
    .accept('failing', { state: 'FAILING', exports: ['a', 'b'] })
    .accept('new', { state: 'ESTABLISHING' })
    .accept('unused')
  const read = (name: string) => leader.gauges.get(`peering.${name}`)?.() ?? []
  expect(read('healthy')).toEqual([])
  leader.lead()
  onTestFinished(() => leader.stop())
  const labelsOf = (name: string) => ({ peer_name: name, peer_id: leader.peering(name).id })
  expect(read('healthy')).toEqual([
    { labels: labelsOf('down'), value: 0 },
    { labels: labelsOf('failing'), value: 1 },
  ])
  Object.assign(leader.registry, { namespace: 'dev' })
  expect(read('exported_services')[1]).toEqual({
    labels: { ...labelsOf('failing'), namespace: 'dev' },
    value: 2,
  })
})

test('a leader dials the port of another, and the admitted stream outlasts the time for strangers', async () => {
  const acceptor = serving().withoutOwnAddress().accept().lead()
  const { id } = acceptor.peering()
  const identity = identityFor(serverNameOf(id))
  acceptor.update({
    ...identity,
    activeHash: acceptor.registry.hashOf(asDialer.streamSecret),
    exports: ['web'],
  })
  const route = { peerId: id, serverName: serverNameOf(id), roots: [identity.certificate] }
  const dialer = new Leader()
    .withoutOwnAddress()
    .accept('east', { ...asDialer, ...route, addresses: [`${host}:8303`] })
    .lead()
  onTestFinished(() => [acceptor, dialer].forEach((each) => each.stop()))
  for (const count of [1, 2]) {
    const service = aService({ id: `web-${count}` })
    acceptor.registry.apply({ type: 'register', node: aNode(), skipNodeUpdate: false, service, checks: [] })
    while (dialer.rows().length < count && !dialer.link().lastError) await settle()
    acceptor.clock.advance(11_000)
  }
  expect([dialer.rows(), dialer.link().lastError]).toEqual([['web-1:none', 'web-2:none'], undefined])
})
