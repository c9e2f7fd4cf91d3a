import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type {
  Check,
  Graph,
  HealthChange,
  KeyEdit,
  Node,
  OpenAlert,
  ServiceSummary,
  Timeline,
  TrafficChange,
} from '../../sdk/src/gen/api.ts'
import { folded } from '../../ui/alerts/folding.ts'
import { causesOf } from '../../ui/catalog/causes.ts'
import { clusterNodes } from '../../ui/catalog/cluster-nodes.ts'
import { listedServices } from '../../ui/catalog/listed.ts'
import { failingCallsByService } from '../../ui/catalog/needed-calls.ts'
import { callsOf } from '../../ui/graph/calls.ts'
import { eventsOf, type KeyEvent } from '../../ui/history/events.ts'
import { changesBefore } from '../../ui/incidents/changes.ts'
import { downIn, incidentsOf } from '../../ui/incidents/incidents.ts'
import { failureOf } from '../../ui/incidents/suspect.ts'

interface Scene {
  /** The minute at which a service or node began to fail. */
  failed?: Record<string, number>
  /** Failed services that still have a healthy instance. */
  degraded?: string[]
  /** Of each degraded service, of which one fails. */
  instances?: number
  /** The minute at which a failed service was deregistered. */
  gone?: Record<string, number>
  /** `web>db` is a call, `web?db` an inferred one, and `web!db` one that `* => db` denies. */
  calls?: string[]
  /** Moves services to other hosts. The letter of a host is its zone. */
  hosts?: Record<string, string>
  /** The minute of a write. `-key` is a deletion without an author, and `-key@` one with an author. */
  keys?: Record<string, number>
  intentions?: [minute: number, source: string, name: string, from: string, to: string][]
}

const homes = { api: 'a1', cart: 'b1', db: 'c1', mail: 'a2', web: 'b2' }
const hostNames = ['a1', 'a2', 'a3', 'b1', 'b2', 'c1']
const timeAt = (minute = 0) => new Date(minute * 60_000).toISOString()

function analyse({
  failed = {},
  degraded = [],
  instances = 2,
  gone = {},
  calls = [],
  hosts,
  keys = {},
  intentions = [],
}: Scene) {
  const placed: Record<string, string> = { ...homes, ...hosts }
  const since = (name: string) => failed[name] ?? failed[placed[name] ?? '']
  const timelineOf = (ServiceName: string) =>
    ({
      ServiceName,
      State: since(ServiceName) === undefined ? 'passing' : 'down',
      StateSince: timeAt(since(ServiceName)),
      ...(degraded.includes(ServiceName) && {
        State: 'degraded',
        Instances: { Critical: 1, Warning: 0, Starting: 0, Maintenance: 0, Passing: instances - 1 },
      }),
      ...(ServiceName in gone && {
        State: 'gone',
        StateSince: timeAt(gone[ServiceName]),
        OutageSince: timeAt(since(ServiceName)),
      }),
    }) as Timeline
  const failing = Object.keys(failed).map((name) => {
    const ServiceID = placed[name] ? name : ''
    return {
      Node: placed[name] ?? name,
      CheckID: name,
      ServiceID,
      ServiceName: ServiceID,
      Status: 'critical',
    } as Check
  })
  const graph = {
    Vertices: [...Object.keys(placed), 'typo'].map((Name) => ({
      ID: `/${Name}`,
      Name,
      Kind: '',
      State: placed[Name] ? timelineOf(Name).State : 'absent',
    })),
    Edges: calls.map((call) => {
      const [from, to] = call.split(/[>!?]/)
      const denial = call.includes('!') && { Verdict: 'deny', Intention: { Source: '*', Destination: to } }
      return {
        From: `/${from}`,
        To: `/${to}`,
        Evidence: [call.includes('?') ? 'host' : 'upstream'],
        ...denial,
      }
    }),
  } as unknown as Graph
  const nodes = clusterNodes(
    hostNames.map((Node) => ({ Node, Meta: { zone: Node[0] } }) as unknown as Node),
    failing,
    [],
  )
  const summaries = Object.entries(placed).map(
    ([Name, host]) => ({ Name, Nodes: [host], InstanceCount: 1 }) as unknown as ServiceSummary,
  )
  const services = listedServices(summaries, Object.keys(placed).map(timelineOf), failing, {
    failingCalls: failingCallsByService(graph),
  })
  const events = eventsOf({
    keys: Object.entries(keys).map(
      ([name, minute]) =>
        ({
          Key: name.replaceAll(/^-|@$/g, ''),
          Kind: name.startsWith('-') ? 'deleted' : 'changed',
          Index: minute,
          Time: timeAt(minute),
          ...(name.endsWith('@') && { Author: { AccessorID: 'mei' } }),
        }) as KeyEdit,
    ),
    traffic: intentions.map(
      ([minute, Source, Name, From, To]) =>
        ({
          Kind: 'intention',
          Time: timeAt(minute),
          Source,
          Name,
          From,
          To,
          Fields: [''],
        }) as unknown as TrafficChange,
    ),
  })
  const failures = causesOf(nodes, services, failing, timelineOf)
  return {
    services,
    failures,
    incidents: incidentsOf(failures, { nodes, services, calls: callsOf(graph), events }),
  }
}

const afterDegradation = {
  failed: { db: 20, api: 23, web: 23 },
  degraded: ['db'],
  calls: ['web>api', 'api>db', 'web>db'],
}

test.each<[string, Scene, string[]]>([
  [
    'callers fold under what they call',
    { failed: { api: 1, db: 2, mail: 1, web: 3 }, calls: ['web>api', 'api>db', 'cart>db'] },
    ['failure db: api web / api web cart', 'failure mail:  / '],
  ],
  [
    'an older failure is no victim',
    { failed: { api: 1, db: 20 }, calls: ['api>db'] },
    ['failure db:  / api', 'failure api:  / '],
  ],
  [
    'nor is a much later one',
    { failed: { api: 90, db: 20 }, calls: ['api>db'] },
    ['failure db:  / api', 'failure api:  / '],
  ],
  [
    'in a cycle, the first to fail is the cause',
    { failed: { api: 2, db: 1 }, calls: ['api>db', 'db>api'] },
    ['failure db: api / api'],
  ],
  [
    'an upstream that never existed explains no failure',
    { failed: { db: 1 }, calls: ['db>typo'] },
    ['failure db:  / ', 'upstream typo:  / db'],
  ],
  [
    'a mistyped lookup is no incident',
    { failed: { api: 1, db: 1 }, calls: ['db?typo', 'api?db'] },
    ['failure db: api / api'],
  ],
  [
    'a host explains the callers of its service',
    { failed: { c1: 1, api: 2 }, calls: ['api>db'] },
    ['failure c1: api / api db'],
  ],
  ['a zone explains its nodes', { failed: { a1: 1, a2: 1, mail: 1 } }, ['zone a: mail a1 a2 / mail api']],
  [
    'but not those that failed hours apart',
    { failed: { b1: 1, b2: 300 } },
    ['failure b1:  / cart', 'failure b2:  / web'],
  ],
  [
    'without calls, a shared host is blamed',
    { failed: { api: 1, cart: 1, db: 1 }, hosts: { cart: 'a1', db: 'a1' } },
    ['host a1: api cart db / api cart db'],
  ],
  [
    'or a shared zone',
    { failed: { api: 1, db: 1, mail: 1 }, hosts: { db: 'a3' } },
    ['zone a: api db mail / api db mail'],
  ],
  [
    'one intention is one incident',
    { failed: { api: 6 }, calls: ['api!db', 'cart!db', 'web>api'], intentions: [[5, '*', 'db', '', 'deny']] },
    ['intention db: api / api web cart'],
  ],
  [
    'a cause stays the cause when it is deregistered',
    { failed: { api: 1, db: 1 }, gone: { db: 11 }, calls: ['api>db'] },
    ['failure db: api / api'],
  ],
  [
    'a failed primary explains its callers, although its replica passes',
    { failed: { api: 2, db: 1, web: 2 }, degraded: ['db'], calls: ['web>api', 'api>db', 'cart>db'] },
    ['failure db: api web / api web'],
  ],
  [
    "so does the primary's host",
    { failed: { api: 2, c1: 1 }, degraded: ['db'], calls: ['api>db'] },
    ['failure c1: api / api db'],
  ],
  [
    'but not callers that had survived it',
    { failed: { api: 10, db: 1 }, degraded: ['db'], calls: ['api>db'] },
    ['failure api:  / ', 'failure db:  / '],
  ],
  [
    'an upstream that is down is a better explanation',
    { failed: { api: 1, db: 1, mail: 2 }, degraded: ['db'], calls: ['api>db', 'api>mail'] },
    ['failure mail: api / api', 'failure db:  / '],
  ],
  [
    'a change that names the victim outranks one lost instance of ten',
    { ...afterDegradation, instances: 10, keys: { 'config/db/ttl': 19, 'config/api/app.yml': 22 } },
    ['failure api: web / web', 'failure db:  / '],
  ],
  [
    'also if the change came first',
    { ...afterDegradation, instances: 10, keys: { 'config/api/app.yml': 19 } },
    ['failure api: web / web', 'failure db:  / '],
  ],
  [
    'and if the instance failed with its host',
    { ...afterDegradation, failed: { c1: 20, api: 23 }, instances: 10, keys: { 'config/api/app.yml': 19 } },
    ['failure api:  / web', 'failure c1:  / db'],
  ],
  [
    'it outranks the loss of one of two if the victim worked until the change',
    { ...afterDegradation, keys: { 'config/api/app.yml': 22 } },
    ['failure api: web / web', 'failure db:  / '],
  ],
  [
    'but not if it worked until that loss',
    { ...afterDegradation, keys: { 'config/api/app.yml': 10 } },
    ['failure db: api web / api web'],
  ],
  [
    'old, late and unrelated changes, and lost locks, outrank nothing',
    {
      ...afterDegradation,
      instances: 10,
      keys: { 'api/old': 1, '-api/members/1': 20, motd: 21, '-api/leader': 22, 'api/late': 24 },
    },
    ['failure db: api web / api web'],
  ],
  [
    'no change outranks an upstream that is down',
    { ...afterDegradation, degraded: [], keys: { 'config/api/app.yml': 22 } },
    ['failure db: api web / api web'],
  ],
  [
    'an outage outranks a denial that breaks nothing',
    { failed: { web: 1 }, calls: ['mail!db'] },
    ['failure web:  / ', 'intention db:  / mail'],
  ],
  [
    'an empty host does not',
    { failed: { a3: 1 }, calls: ['mail!db'] },
    ['intention db:  / mail', 'failure a3:  / '],
  ],
])('%s', (_, scene, expected) => {
  const { incidents, services } = analyse(scene)
  const lines = incidents.map(
    ({ subject, name, victims, affected }) =>
      `${subject.kind} ${name}: ${victims.map((each) => each.name).join(' ')} / ${affected.join(' ')}`,
  )
  expect(lines).toEqual(expected)
  const down = services.filter(({ state }) => state === 'down' || state === 'gone').map(({ Name }) => Name)
  expect(downIn(incidents).sort()).toEqual(down)
})

test.each([
  [{ 'config/db/pool': 20, 'config/api.yaml': 25, motd: 29, 'db/later': 31 }, 'config/db/pool'],
  [{ 'config/api.yaml': 25, motd: 29 }, 'config/api.yaml'],
  [{ 'db/long-ago': 1, motd: 29 }, 'motd'],
  [{ 'db/long-ago': 1, motd: 25 }, undefined],
  [{ 'config/db/pool': 20, '-service/db/leader': 29 }, 'config/db/pool'],
  [{ 'config/db/pool': 20, '-service/db/leader@': 28, 'service/db/leader': 29 }, 'config/db/pool'],
  [{ '-service/db/members/db-1': 29 }, undefined],
  [{ '-db/pool@': 29 }, 'db/pool'],
  [{ '-db/pool': 29, motd: 29 }, 'db/pool'],
  [{ '-config/db/pool': 29 }, 'config/db/pool'],
  [{ '-db/app.yml': 29 }, 'db/app.yml'],
])('of %j, the change before is %s', (keys, expected) => {
  const change = analyse({ failed: { db: 30 }, calls: ['api>db'], keys }).incidents[0]?.before.change
  expect(change && (change as KeyEvent).edit.Key).toBe(expected)
})

test.each([
  [{ '-db/password': 29 }, undefined, 'db/password'],
  [{ '-shared/password': 29 }, undefined, 'shared/password'],
  [{ '-db/password': 28, motd: 29 }, 'motd', 'db/password'],
  [{ 'config/db/pool': 20, '-db/password': 28, '-db/leader': 29 }, 'config/db/pool', 'db/password'],
  [{ 'config/db/pool': 20, '-jobs/17': 29 }, 'config/db/pool', undefined],
  [{ '-db/password@': 29 }, 'db/password', undefined],
  [{ '-db/leader': 29 }, undefined, undefined],
])('of %j, the change before is %s, and the doubtful deletion %s', (keys, ...expected) => {
  const { change, doubtfulDeletion } = analyse({ failed: { db: 30 }, keys }).incidents[0]?.before ?? {}
  expect([change, doubtfulDeletion].map((each) => each && (each as KeyEvent).edit.Key)).toEqual(expected)
})

test('an upstream without instances is no outage while its callers take traffic', () => {
  expect(analyse({ calls: ['db>typo'] }).incidents).toMatchObject([
    { name: 'typo', state: 'warning', isOutage: false, affected: ['db'] },
  ])
})

test('a denial begins when the intention that allowed the call is deleted', () => {
  const { incidents } = analyse({
    calls: ['api!db'],
    intentions: [
      [1, '*', 'db', '', 'deny'],
      [7, 'api', 'db', 'allow', ''],
      [9, 'web', 'db', 'allow', ''],
    ],
  })
  expect(incidents[0]?.since).toBe(7 * 60_000)
})

test('every failure is in exactly one incident, and every failing call in at least one', async () => {
  const service = fc.constantFrom(...Object.keys(homes))
  const host = fc.constantFrom(...hostNames)
  const scenes = fc.record({
    failed: fc.dictionary(fc.oneof(service, host), fc.nat(40)),
    hosts: fc.dictionary(service, host),
    calls: fc.array(fc.tuple(service, fc.constantFrom('>', '!'), service).map((parts) => parts.join(''))),
  })
  await fc.assert(
    fc.property(scenes, (scene) => {
      const { failures, incidents } = analyse(scene)
      const shown = incidents.flatMap((each) => [failureOf(each) ?? [], each.victims].flat())
      expect(shown.map(({ name }) => name).sort()).toEqual(failures.map(({ name }) => name).sort())
      const named = incidents.flatMap(({ name, affected }) => [name, ...affected])
      for (const call of scene.calls) {
        const [from, to = ''] = call.split(/[>!]/)
        if (call.includes('!') || to in scene.failed) expect(named).toContain(from)
      }
    }),
    { seed: 93, numRuns: 300 },
  )
})

test.each([
  ['mail web api db', ['service db: api web', 'service mail: ']],
  ['mail web api', ['cause service db: api web', 'service mail: ']],
  ['mail web', ['service mail: ', 'service web: ']],
  ['mail api? db?', ['service mail: ', 'service db: api']],
])('the alerts %s (? is a warning) fold into %j', (names, expected) => {
  const { incidents } = analyse({ failed: { api: 1, db: 1, mail: 1, web: 1 }, calls: ['web>api', 'api>db'] })
  const alerts = names.split(' ').map(
    (name) =>
      ({
        Kind: 'service',
        Name: name.replace('?', ''),
        Status: name.endsWith('?') ? 'warning' : 'critical',
      }) as OpenAlert,
  )
  expect(
    folded(alerts, incidents).map(
      ({ key, victims }) => `${key}: ${victims.map(({ Name }) => Name).join(' ')}`,
    ),
  ).toEqual(expected)
})

test('within the second of a failure, only an earlier write is a suspect', () => {
  const edit = (Key: string, Index: number): KeyEdit => ({ Key, Index, Kind: 'changed', Time: timeAt(1) })
  const failure = {
    Index: 2,
    Time: timeAt(1),
    Kind: 'check',
    Node: 'n',
    ServiceName: 'db',
    To: 'critical',
  } as HealthChange
  const events = eventsOf({ health: [failure], keys: [edit('db/rollback', 3), edit('db/pool', 1)] })
  expect(changesBefore(60_000, 'db', new Set(), events).change).toMatchObject({ edit: { Key: 'db/pool' } })
})

test('no change is blamed before those of that time are loaded', () => {
  const { services, failures } = analyse({ failed: { db: 30 } })
  const events = eventsOf({ keys: [{ Key: 'motd', Index: 1, Kind: 'changed', Time: timeAt(30) }] })
  const blamed = (isCovered: boolean) =>
    incidentsOf(failures, { nodes: [], services, events, coversBefore: () => isCovered })[0]?.before.change
  expect([true, false].map((isCovered) => blamed(isCovered) !== undefined)).toEqual([true, false])
})
