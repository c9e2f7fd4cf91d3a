/** What the page concludes from the graph of calls, and which part of it is drawn. */
import { expect, test } from 'vitest'
import { Calls, callsOf, type Edge, type Vertex } from '../../ui/graph/calls.ts'
import { byName, defaultGrouping, groupingKeys, groupsOf } from '../../ui/graph/groups.ts'
import { ringLayout } from '../../ui/graph/ring.ts'
import { sceneOf, type SceneOptions } from '../../ui/graph/scene.ts'
import { among, around, grouped, problems, withNeighbours, type Part } from '../../ui/graph/selection.ts'
import { shortNames } from '../../ui/graph/short-names.ts'
import { fieldsOf, permissionOf } from '../../ui/mesh/permission-fields.ts'
import { companyGraph } from '../screenshots/large-graph.ts'

/** An edge is `FROM TO [EVIDENCE [VERDICT [SOURCE DESTINATION]]]`. */
function graph(lines: readonly string[], states: Readonly<Record<string, string>> = {}): Calls {
  const Edges = lines.map((line) => {
    const [From = '', To = '', evidence = 'upstream', Verdict, Source, Destination] = line.split(' ')
    return { From, To, Evidence: [evidence], Verdict, Intention: Source && { Source, Destination } } as Edge
  })
  const ids = new Set(Edges.flatMap(({ From, To }) => [From, To]))
  return callsOf({
    Edges,
    Vertices: [...ids].map((ID) => ({ ID, Name: ID, Kind: '', State: states[ID] ?? 'passing' }) as Vertex),
  })
}

const idsOf = ({ vertices }: Part) => vertices.map(({ ID }) => ID)
const byPrefix = (calls: Calls) => grouped(calls, calls.vertices, groupsOf(calls, byName))
const ways = (calls: Calls, id: string) =>
  calls.waysToCauses(id).map((way) => way.map(({ To }) => To).join(' '))
const causes = (calls: Calls) =>
  calls.causes.map(({ vertex, affected }) => [vertex, ...affected].map(({ ID }) => ID).join(' '))

test('the way from a symptom ends where no further call fails', () => {
  const calls = graph(['web checkout', 'checkout orders', 'checkout cart', 'orders db', 'db disk'], {
    checkout: 'down',
    orders: 'down',
    db: 'gone',
  })
  expect(ways(calls, 'web')).toEqual(['checkout orders db'])
  expect(causes(calls)).toEqual(['db orders checkout web'])
})

test('only a service that fails itself looks behind healthy upstreams', () => {
  const lines = ['web api', 'api db']
  expect(ways(graph(lines, { db: 'down' }), 'web')).toEqual([])
  expect(ways(graph(lines, { db: 'down', web: 'down' }), 'web')).toEqual(['api db'])
})

test('a denied upstream is a cause, but an unused intention or failover is none', () => {
  const calls = graph(['web db upstream deny', 'web old intention allow', 'web spare failover allow'], {
    old: 'absent',
    spare: 'down',
  })
  expect([ways(calls, 'web'), causes(calls)]).toEqual([['db'], ['db web']])
})

test('services that wait for each other are one cause', () => {
  const calls = graph(['web a', 'a b', 'b a'], { a: 'down', b: 'down' })
  expect([ways(calls, 'web'), causes(calls)]).toEqual([['a b'], ['a web b']])
})

test('many callers are folded, and those in trouble stay', () => {
  const calls = graph(
    Array.from({ length: 100 }, (_, at) => `c${at} db`),
    { c99: 'down' },
  )
  const { vertices } = around(calls, 'db')
  expect(vertices).toHaveLength(12)
  expect(vertices).toEqual(
    expect.arrayContaining([expect.objectContaining({ ID: 'c99' }), expect.objectContaining({ Count: 90 })]),
  )
})

test('the filter keeps what is in trouble with its callers, and a search the neighbours', () => {
  const calls = graph(['web db', 'web cart', 'db disk', 'mail queue'], { db: 'down' })
  expect(idsOf(problems(calls, calls.vertices))).toEqual(['db', 'web'])
  expect(idsOf(withNeighbours(calls, ['mail', 'cart'].map(calls.vertex)))).toEqual([
    'cart',
    'mail',
    'queue',
    'web',
  ])
})

test('the picture of the trouble folds healthy callers, and none that is in trouble', () => {
  const lines = ['auth', 'db', 'queue'].flatMap((to) =>
    Array.from({ length: 20 }, (_, at) => `${to}${at} ${to}`),
  )
  const sick = ['auth', 'db', 'queue', 'db5', 'db6', 'db7', 'db8', 'db9']
  const calls = graph(lines, Object.fromEntries(sick.map((name) => [name, 'down'])))
  const { edges } = problems(calls, calls.vertices)
  const callersOf = (id: string) => edges.filter(({ To }) => To === id).map(({ From }) => From)
  expect(callersOf('auth')).toEqual(['auth0', 'auth1', 'auth10', 'more auth'])
  expect(callersOf('db')).toEqual([...sick.slice(3), 'more db'])
})

const teams = (prefix = '') =>
  [
    'ads-api ads-db',
    'ads-api pay-api',
    'ads-sync pay-db',
    'pay-api pay-db',
    'pay-api mail-api',
    'pay-api mail-out',
  ].map((line) => line.replaceAll(/\S+/g, `${prefix}$&`))

test('a group and a line between groups are as bad as the worst that they stand for', () => {
  const calls = graph(teams(), { 'pay-db': 'down' })
  const { vertices, edges } = byPrefix(calls)
  expect(vertices.map((box) => `${box.ID} ${calls.lookOf(box)}`)).toEqual([
    'group ads warning',
    'group mail passing',
    'group pay critical',
  ])
  expect(edges.map((edge) => `${edge.To} ${calls.lookOfEdge(edge)}`)).toEqual([
    'group pay critical',
    'group mail passing',
  ])
})

test('a first word that all names share makes no group', () => {
  const keys = groupsOf(graph(teams('acme-')), byName).map(({ key }) => key)
  expect(keys.toSorted()).toEqual(['acme-ads', 'acme-mail', 'acme-pay'])
})

test('an open group shows its services between the other groups, which hide no trouble', () => {
  const callers = Array.from({ length: 6 }, (_, at) => `ads-${at} pay-api`)
  const others = Array.from({ length: 6 }, (_, at) => `shop-${at} ads-api`)
  const calls = graph([...teams(), ...callers, ...others], { 'mail-out': 'down', 'ads-3': 'down' })
  const { vertices } = among(calls, ['pay-api', 'pay-db'].map(calls.vertex), groupsOf(calls, byName))
  expect(vertices.map(({ ID }) => ID)).toEqual([
    'ads-3',
    'From ads',
    'mail-api',
    'mail-out',
    'pay-api',
    'pay-db',
  ])
})

test.each([
  ['without a pattern', (at: number) => `s${at}`],
  ['of 100 teams', (at: number) => `t${at % 100}-${at}`],
])('1,000 names %s are each in one of a few boxes', (_, nameAt) => {
  const { vertices } = byPrefix(
    graph(Array.from({ length: 999 }, (__, at) => `${nameAt(at)} ${nameAt(at + 1)}`)),
  )
  const members = vertices.flatMap(({ ID, Members = [ID] }) => Members)
  expect(vertices.length).toBeLessThanOrEqual(28)
  expect([members.length, new Set(members).size]).toEqual([1_000, 1_000])
})

test('no boxes of a ring overlap', () => {
  const size = { width: 184, height: 52, gap: 44 }
  for (let count = 1; count <= 28; count++) {
    for (const isNarrow of [false, true]) {
      const ids = Array.from({ length: count }, (_, at) => String(at))
      const places = [...ringLayout({ ids, pairs: [], size: { ...size, isNarrow } }).places.values()]
      const apart = places.filter((a) =>
        places.every((b) => a === b || Math.abs(a.x - b.x) > size.width || Math.abs(a.y - b.y) > size.height),
      )
      expect(apart).toHaveLength(count)
    }
  }
})

test('names that a box would cut to the same text keep the words that tell them apart', () => {
  const alike = ['', '-eu-west-1', '-eu-west-2', '-us-production'].map((end) => `payments-settlement${end}`)
  const labels = shortNames([...alike, 'payments-api', 'checkout-frontend-production'])
  expect([...labels.values()]).toEqual(['payments…', 'payment…eu…1', 'payment…eu…2', 'payments…us…'])
})

test('the form for HTTP permissions loses nothing', () => {
  const Header = [
    { Name: 'a', Present: true, Invert: true },
    { Name: 'b', Contains: ' x ', IgnoreCase: true },
    { Name: 'c', Regex: '.+' },
  ]
  for (const HTTP of [
    { PathRegex: '/a.*', Methods: ['PUT', 'GET'], Header },
    { PathExact: '/' },
    { Methods: ['GET'] },
  ])
    expect(permissionOf(fieldsOf({ Action: 'deny', HTTP }))).toEqual({ Action: 'deny', HTTP })
})

test('one intention is one cause, and the default policy is one for each destination', () => {
  const calls = graph([
    'a db upstream deny * db',
    'b db upstream deny * db',
    'web x upstream deny web *',
    'web y upstream deny web *',
    'c x upstream deny * *',
    'd y upstream deny * *',
    'e mail upstream deny',
    'f mail upstream deny',
    'f queue upstream deny',
  ])
  expect(Object.fromEntries(calls.causes.map(({ key, denied }) => [key, denied?.length]))).toEqual({
    '* => db': 2,
    'web => *': 2,
    '* => *': 2,
    '=> mail': 2,
    '=> queue': 1,
  })
  expect(
    calls.vertices
      .filter(calls.hasProblem)
      .map(({ ID }) => ID)
      .join(' '),
  ).toBe('a b web c d e f')
})

test('sidecars and outdated health count as in the lists', () => {
  const none = { passing: 0, warning: 0, critical: 0, starting: 0, maintenance: 0 }
  const verdict = (instances: object, proxies: object, isOutdated = false) => {
    const vertex: Vertex = {
      ID: '/db',
      Kind: '',
      State: 'passing',
      Instances: { ...none, ...instances },
      Proxies: { ...none, ...proxies },
    }
    const found = new Calls({ Vertices: [vertex], Edges: [] }, [{ name: 'DB', isOutdated }]).verdictOf(vertex)
    return `${found?.state} ${found?.basis}`
  }
  expect(verdict({ passing: 2 }, { critical: 2 })).toBe('down sidecars')
  expect(verdict({ passing: 2 }, { passing: 1, warning: 1 })).toBe('degraded sidecars')
  expect(verdict({ passing: 1, maintenance: 1 }, { passing: 1, critical: 1 })).toBe('passing instances')
  expect(verdict({ passing: 2 }, { passing: 2 }, true)).toBe('warning outdated')
})

const withMeta = (metas: readonly Record<string, string>[]) =>
  callsOf({
    Edges: [],
    Vertices: metas.map((Meta, at) => ({ ID: `/s${at}`, Name: `s${at}`, Kind: '', Meta })),
  })

test('every key is offered, and an owner that most services have is the default', () => {
  const owned = [{ version: '1', 'Owning-Team': 'a' }, { version: '2', 'Owning-Team': 'b' }, { version: '2' }]
  expect(groupingKeys(withMeta(owned))).toEqual(['version', 'Owning-Team'])
  expect(defaultGrouping(withMeta(owned))).toBe('Owning-Team')
  expect(defaultGrouping(withMeta([...owned, {}, {}]))).toBe(byName)
  expect(defaultGrouping(withMeta([{ team: 'a' }, { team: 'a' }]))).toBe(byName)
})

test('no service is lost if a key has many values, or is missing', () => {
  const calls = withMeta([{}, ...Array.from({ length: 200 }, (_, at) => ({ team: `t${at}` }))])
  const groups = groupsOf(calls, 'team')
  expect([groups.length, groups.flatMap(({ members }) => members).length]).toEqual([27, 201])
  expect(groupsOf(calls, 'constructor')).toMatchObject([{ lacks: 'constructor' }])
})

const byTeam = (calls: Calls, options: Partial<SceneOptions>) =>
  sceneOf(calls, {
    matches: calls.vertices,
    onlyProblems: false,
    groups: groupsOf(calls, 'team'),
    openKey: '',
    ...options,
  })

test.each(['database', 'zone', 'intention'] as const)(
  'the problems of a failed %s fit one window, and the list has them all',
  (incident) => {
    const calls = callsOf(companyGraph(incident))
    const { part, listed } = byTeam(calls, { onlyProblems: true })
    expect(part.mustFit).toBe(true)
    expect(listed).toEqual(expect.arrayContaining(calls.vertices.filter(calls.hasProblem)))
    expect(part.vertices.flatMap(({ ID, Members = [ID] }) => Members)).toEqual(
      expect.arrayContaining(calls.vertices.filter(calls.isUnhealthy).map(({ ID }) => ID)),
    )
  },
)

test('working calls leave a busy group only for the selected service', () => {
  const calls = callsOf(companyGraph())
  expect(idsOf(byTeam(calls, { openKey: 'payments' }).part)).not.toContain('/auth-api')
  const { group, part } = byTeam(calls, { selected: calls.named('billing-api') })
  expect(group?.key).toBe('payments')
  expect(part.edges.filter(({ To }) => To === '/auth-api')).toMatchObject([{ From: '/billing-api' }])
})
