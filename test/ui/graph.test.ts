/** What the page concludes from the graph of calls, and which part of it is drawn. */
import { join } from 'node:path'
import { expect, test } from 'vitest'

interface Edge {
  readonly From: string
  readonly To: string
}
interface Part {
  readonly vertices: readonly {
    readonly ID: string
    readonly Count?: number
    readonly Members?: readonly string[]
  }[]
  readonly edges: readonly Edge[]
}
interface Calls {
  lookOf(vertex: object): string
  lookOfEdge(edge: Edge): string
  waysToCauses(id: string): readonly (readonly Edge[])[]
  readonly causes: readonly { vertex: { ID: string }; affected: readonly { ID: string }[] }[]
}

const load = (file: string): Promise<unknown> => import(join(import.meta.dirname, '../../ui', file))
const { callsOf } = (await load('graph/calls.ts')) as { callsOf: (graph: object) => Calls }
const { around, grouped, opened, overview } = (await load('graph/selection.js')) as {
  around: (calls: Calls, id: string) => Part
  grouped: (calls: Calls) => Part
  opened: (calls: Calls, group: object | undefined) => Part
  overview: (calls: Calls, wanted: { words: string; onlyUnhealthy: boolean }) => Part
}
const { groupsOf } = (await load('graph/groups.js')) as {
  groupsOf: (calls: Calls) => readonly { key: string }[]
}
const { ringLayout } = (await load('graph/ring.js')) as {
  ringLayout: (task: object) => {
    width: number
    height: number
    places: Map<string, { x: number; y: number }>
  }
}
const { fieldsOf, permissionOf } = (await load('mesh/permission-fields.js')) as Record<
  'fieldsOf' | 'permissionOf',
  (value: object) => object
>

/** An edge is `FROM TO [EVIDENCE [VERDICT]]`. */
function graph(lines: readonly string[], states: Readonly<Record<string, string>> = {}): Calls {
  const Edges = lines.map((line) => {
    const [From = '', To = '', evidence = 'upstream', Verdict] = line.split(' ')
    return { From, To, Evidence: [evidence], Verdict }
  })
  const ids = new Set(Edges.flatMap(({ From, To }) => [From, To]))
  return callsOf({
    Edges,
    Vertices: [...ids].map((ID) => ({ ID, Name: ID, Kind: '', State: states[ID] ?? 'passing' })),
  })
}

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
  const shown = (words: string, onlyUnhealthy: boolean) =>
    overview(calls, { words, onlyUnhealthy }).vertices.map(({ ID }) => ID)
  expect(shown('', true)).toEqual(['db', 'web'])
  expect(shown('MAI cart', false)).toEqual(['cart', 'mail', 'queue', 'web'])
})

test('the picture of the trouble folds healthy callers, and none that is in trouble', () => {
  const lines = ['auth', 'db', 'queue'].flatMap((to) =>
    Array.from({ length: 20 }, (_, at) => `${to}${at} ${to}`),
  )
  const sick = ['auth', 'db', 'queue', 'db5', 'db6', 'db7', 'db8', 'db9']
  const calls = graph(lines, Object.fromEntries(sick.map((name) => [name, 'down'])))
  const { edges } = overview(calls, { words: '', onlyUnhealthy: true })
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
  const { vertices, edges } = grouped(calls)
  expect(vertices.map((box) => `${box.ID} ${calls.lookOf(box)}`)).toEqual([
    'group ads passing',
    'group mail passing',
    'group pay critical',
  ])
  expect(edges.map((edge) => `${edge.To} ${calls.lookOfEdge(edge)}`)).toEqual([
    'group pay critical',
    'group mail passing',
  ])
})

test('a first word that all names share makes no group', () => {
  const keys = groupsOf(graph(teams('acme-'))).map(({ key }) => key)
  expect(keys.toSorted()).toEqual(['acme-ads', 'acme-mail', 'acme-pay'])
})

test('an open group shows its services between the other groups, which hide no trouble', () => {
  const calls = graph(teams(), { 'mail-out': 'down' })
  const { vertices } = opened(
    calls,
    groupsOf(calls).find(({ key }) => key === 'pay'),
  )
  expect(vertices.map(({ ID }) => ID)).toEqual(['From ads', 'mail-api', 'mail-out', 'pay-api', 'pay-db'])
})

test.each([
  ['without a pattern', (at: number) => `s${at}`],
  ['of 100 teams', (at: number) => `t${at % 100}-${at}`],
])('1,000 names %s are each in one of a few boxes', (_, nameAt) => {
  const { vertices } = grouped(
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

test('names that a box would cut to the same text keep the words that tell them apart', async () => {
  const { shortNames } = (await load('graph/short-names.js')) as {
    shortNames: (names: readonly string[]) => ReadonlyMap<string, string>
  }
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
