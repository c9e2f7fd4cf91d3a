/** Which state the web page gives a service, and how it attributes failures to their causes. */
import { expect, test } from 'vitest'
import type { Check, Timeline } from '../../sdk/src/gen/api.ts'
import { causesOf } from '../../ui/catalog/causes.ts'
import type { ClusterNode } from '../../ui/catalog/cluster-nodes.ts'
import { listedServices, type Summary } from '../../ui/catalog/listed.ts'

const check = (Node: string, Status: string, ServiceName = '', CheckID = `${ServiceName} ${Status}`) =>
  ({
    CheckID,
    Node,
    Status,
    ServiceName,
    ServiceID: ServiceName,
  }) as Check
const node = (name: string, state = 1, checks: readonly Check[] = []) =>
  ({ name, state, checks }) as ClusterNode
const service = (Name: string, Nodes: readonly string[], critical = 0, warning = 0) =>
  ({
    Name,
    Nodes,
    InstanceCount: Nodes.length,
    InstanceHealth: { critical, warning, passing: Nodes.length - critical - warning },
  }) as Summary
const sidecar = (ProxyFor: string, Nodes: readonly string[], critical = 0) => ({
  ...service(`${ProxyFor}-sidecar-proxy`, Nodes, critical),
  Kind: 'connect-proxy',
  ProxyFor,
})
const timeline = (ServiceName: string, more: object) => ({ Node: '', ServiceName, ...more }) as Timeline

function causes(
  nodes: ClusterNode[],
  services: Summary[],
  failing: Check[],
  timelines: Timeline[] = [],
): string[] {
  const listed = listedServices(services, timelines, failing)
  return causesOf(nodes, listed, failing, () => undefined).map(({ kind, name, state, affected, down }) =>
    [`${state} ${kind} ${name}`, affected?.length, ...(down ?? []).map(({ Name }) => Name)].join(' ').trim(),
  )
}

test('services that fail because of their node are one cause, which names those that are down', () => {
  const disk = check('host-7', 'critical')
  const services = [
    service('auth', ['host-1', 'host-7'], 1),
    sidecar('auth', ['host-1', 'host-7'], 1),
    service('cart', ['host-1'], 0, 1),
    service('search', ['host-7'], 1),
  ]
  expect(
    causes([node('host-1'), node('host-7', 1, [disk])], services, [disk, check('host-1', 'warning', 'cart')]),
  ).toEqual(['critical node host-7 2 search', 'degraded service cart'])
})

test('a service that is down comes before a node, and one that is degraded after it', () => {
  const disk = check('web-3', 'critical')
  const failing = [disk, check('web-1', 'critical', 'cart'), check('web-1', 'critical', 'pay')]
  const services = [service('cart', ['web-1', 'web-2'], 1), service('pay', ['web-1'], 1)]
  expect(causes([node('web-3', 1, [disk])], services, failing)).toEqual([
    'down service pay',
    'critical node web-3 0',
    'degraded service cart',
  ])
})

test('old results of checks on a node that does not respond are no causes of their own', () => {
  const services = [service('cart', ['host-7', 'host-1'], 1)]
  expect(causes([node('host-7', 4)], services, [check('host-7', 'critical', 'cart')])).toEqual([
    'critical node host-7 1',
  ])
})

test('maintenance is no failure, also for a sidecar, a node that is off, and without the history', () => {
  const ofNode = check('host-7', 'critical', '', '_node_maintenance')
  const failing = [
    ofNode,
    check('host-1', 'critical', 'cart', '_service_maintenance:cart'),
    check('host-1', 'critical', 'cart-sidecar-proxy'),
  ]
  const services = [
    service('cart', ['host-1', 'host-2'], 1),
    sidecar('cart', ['host-1', 'host-2'], 1),
    service('db', ['host-7'], 1),
  ]
  expect(causes([node('host-7', 4, [ofNode])], services, failing)).toEqual([])
  expect(listedServices(services, [], failing).map(({ state }) => state)).toEqual(['passing', 'maintenance'])
  const elsewhere = check('host-2', 'critical', 'cart-sidecar-proxy')
  expect(causes([], services, [...failing, elsewhere])).toEqual(['degraded service cart'])
})

test('the servers decide the state, and a service that they do not know yet is not down', () => {
  const services = ['new', 'newer', 'shaky'].map((name) =>
    service(name, ['host-1'], name === 'shaky' ? 0 : 1),
  )
  const timelines = [timeline('NEW', { State: 'starting' }), timeline('shaky', { State: 'flapping' })]
  const failing = [check('host-1', 'critical', 'new'), check('host-1', 'critical', 'newer')]
  expect(causes([], services, failing, timelines)).toEqual(['flapping service shaky'])
})

test('a sidecar that is gone has a row only if its service is not', () => {
  const gone = ['cart', 'cart-sidecar-proxy', 'pay-sidecar-proxy'].map((name) =>
    timeline(name, { State: 'gone' }),
  )
  expect(causes([], [service('pay', ['host-1'])], [], gone)).toEqual([
    'gone service cart',
    'gone service pay-sidecar-proxy',
  ])
})

test.each([
  [{ Status: '', OutageSince: '2027-01-01T00:00:00Z' }, 'gone'],
  [{ Status: 'critical', OutageSince: '2027-01-01T00:00:00Z' }, 'down'],
  [{ Status: 'passing' }, 'flapping'],
])('a flapping service with %j is %s', (fields, state) => {
  const timelines = [timeline('web', { State: 'flapping', ...fields })]
  expect(causes([], [service('web', ['host-1'])], [], timelines)).toEqual([`${state} service web`])
})
