/** The one state that all views of the web page show for a service. */
import { expect, test } from 'vitest'
import type { Graph, Instance, Timeline } from '../../sdk/src/gen/api.ts'
import { rateInstances } from '../../ui/catalog/instance-verdicts.ts'
import { callsOf } from '../../ui/graph/calls.ts'
import { listedService } from '../../ui/catalog/listed.ts'
import { failingCallsByService } from '../../ui/catalog/needed-calls.ts'
import { serviceVerdict, type ServiceFacts, type ServiceVerdict } from '../../ui/catalog/service-verdict.ts'

const failingCalls = [{ to: 'db', reason: 'denied' }] as const
const inWords = (verdict?: ServiceVerdict) => `${verdict?.state} ${verdict?.basis}`

test.each<[ServiceFacts, string]>([
  [{ state: 'passing', sidecars: 'starting' }, 'passing instances'],
  [{ state: 'passing', sidecars: 'down', failingCalls }, 'down sidecars'],
  [{ state: 'degraded', sidecars: 'down' }, 'down sidecars'],
  [{ state: 'down', sidecars: 'down' }, 'down instances'],
  [{ state: 'starting', sidecars: 'down' }, 'starting instances'],
  [{ state: 'maintenance', sidecars: 'down', failingCalls }, 'maintenance instances'],
  [{ state: 'passing', failingCalls, isOutdated: true }, 'warning calls'],
  [{ state: 'passing', isOutdated: true }, 'warning outdated'],
  [{ state: 'passing', hidden: 'proxies' }, 'warning hidden-proxies'],
  [{ state: 'passing', hidden: 'instances' }, 'warning hidden-instances'],
  [{ state: 'maintenance', hidden: 'instances' }, 'warning hidden-instances'],
  [{ state: 'down', hidden: 'proxies' }, 'down instances'],
  [{ state: 'degraded', failingCalls, isOutdated: true }, 'degraded instances'],
])('the verdict of %j is %s', (facts, expected) => expect(inWords(serviceVerdict(facts))).toBe(expected))

const instance = (ID: string, Status = 'passing', CheckID = ID, Service = 'web') =>
  ({
    Node: { Node: 'host' },
    Service: { ID, Service },
    Checks: [{ Node: 'host', CheckID, Status, ServiceID: ID, ServiceName: Service }],
  }) as unknown as Instance
const paused = (id: string) => instance(id, 'critical', `_service_maintenance:${id}`)
function sidecar(id: string, status: string, name = 'web-sidecar-proxy'): Instance {
  const plain = instance(`${id}-proxy`, status, 'listening', name)
  return {
    ...plain,
    Service: { ...plain.Service, Kind: 'connect-proxy', Proxy: { DestinationServiceID: id } },
  } as unknown as Instance
}
const timeline = (ServiceName: string, State: string, counts: object) =>
  ({
    ServiceName,
    State,
    Instances: { Total: 2, Passing: 0, Warning: 0, Critical: 0, Starting: 0, Maintenance: 0, ...counts },
  }) as Timeline

test('a failing sidecar marks only its own instance, and none in maintenance', () => {
  const proxies = [sidecar('a', 'critical'), sidecar('b', 'passing'), sidecar('c', 'critical')]
  const rated = rateInstances([instance('a'), instance('b'), paused('c')], {
    proxies,
    timelines: [],
    outdated: new Set(),
  })
  expect(rated.map(({ verdict }) => inWords(verdict))).toEqual([
    'critical sidecars',
    'passing instances',
    'maintenance instances',
  ])
})

test.each([
  ['a history', 'passing', 'passing', { Passing: 1, Maintenance: 1 }, 'passing instances'],
  ['a history', 'critical', 'down', { Critical: 1, Maintenance: 1 }, 'down sidecars'],
  ['counts that ignore maintenance', 'passing', 'degraded', { Passing: 1, Critical: 1 }, 'passing instances'],
])('with %s, maintenance excuses one sidecar while the other is %s', (_, other, state, counts, expected) => {
  const listed = listedService({
    name: 'web',
    instances: [paused('a'), instance('b')],
    sidecars: [sidecar('a', 'critical'), sidecar('b', other)],
    timelines: [
      timeline('web', 'passing', { Passing: 1, Maintenance: 1 }),
      timeline('web-sidecar-proxy', state, counts),
    ],
  })
  expect(inWords(listed?.verdict)).toBe(expected)
})

test('the proxy of another service does not count, even with the same name', () => {
  const listed = listedService({
    name: 'web',
    instances: [instance('a')],
    sidecars: [sidecar('a', 'passing', 'envoy')],
    timelines: [timeline('envoy', 'degraded', { Passing: 1, Critical: 1 })],
  })
  expect(inWords(listed?.verdict)).toBe('passing instances')
})

test('only calls that are known and needed count against their caller', () => {
  const states = { Web: 'passing', db: 'passing', mail: 'absent', typo: 'absent', spare: 'down' }
  const call = (to: string, evidence: string, Verdict?: string) => ({
    From: '/web',
    To: `/${to}`,
    Evidence: [evidence],
    Verdict,
  })
  const graph = {
    Vertices: Object.entries(states).map(([Name, State]) => ({ ID: `/${Name.toLowerCase()}`, Name, State })),
    Edges: [
      call('db', 'upstream', 'deny'),
      call('mail', 'upstream'),
      call('typo', 'host'),
      call('typo', 'token'),
      call('typo', 'xds'),
      call('spare', 'failover'),
      { ...call('spare', 'gateway', 'deny'), Optional: true },
    ],
  } as unknown as Graph
  expect([...failingCallsByService(graph)]).toEqual([
    ['web', [...failingCalls, { to: 'mail', reason: 'no-instance' }]],
  ])
})

test('a service whose visible instances fail is not called down while others are hidden', () => {
  const records = { name: 'web', instances: [instance('a', 'critical')], sidecars: [], timelines: [] }
  expect(listedService({ ...records, hidden: 'instances' })?.verdict.state).toBe('degraded')
})

test('what flaps is down or critical while nothing of it is healthy', () => {
  const Instances = { passing: 0, warning: 0, critical: 2, starting: 0, maintenance: 0 }
  const vertex = { ID: '/web', Kind: '', State: 'flapping', Instances } as const
  expect(callsOf({ Vertices: [vertex], Edges: [] }).verdictOf(vertex)?.state).toBe('down')
  const timelines = [{ Node: 'host', ServiceID: 'a', State: 'flapping' } as Timeline]
  const [rated] = rateInstances([instance('a', 'critical')], { proxies: [], timelines, outdated: new Set() })
  expect(rated?.verdict.state).toBe('critical')
})
