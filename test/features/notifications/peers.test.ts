/** The conditions of peerings, from their source to the alerts. */
import { expect, test } from 'vitest'
import { Conditions } from '../../../src/agent/telemetry/conditions.ts'
import { mergeConditions } from '../../../src/agent/telemetry/merge-conditions.ts'
import type { Condition } from '../../../src/domain/condition.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import { countAlerts } from '../../../src/features/notifications/list-alerts.ts'
import { viewOf } from '../../../src/features/notifications/view.ts'
import { runSteps } from '../../../src/base/steps.ts'
import { decodeReport, reportRequest } from '../../../src/ports/condition-report.ts'
import { tokens } from '../../support/access-control.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { silenceTable } from '../../../src/features/notifications/silences/table.ts'
import { changeTable } from '../../../src/state/index.ts'
import { node, silence, watchOf, World } from './world.ts'

const code = 'peering-down'
const pager = { format: 'pagerduty', conditions: true }
const room = { bytesMax: 4_000, bytesOf: (text: string) => text.length }
const pages = async (world: World, seconds = 240) =>
  (await world.messagesAfter(seconds)).map((each) =>
    viewOf(each, { datacenter: 'dc1', validUntil: 0, uiUrl: '/ui/', room, isShort: false }),
  )

/** @param name such as `east` or `dev/east` */
function down(name: string): Condition {
  const [peer = '', namespace] = name.split('/').reverse()
  return { code, peer, message: `${name} is down`, ...(namespace && { namespace }) }
}

const reported = (raised: readonly Condition[]) =>
  decodeReport(reportRequest({ id: '', node: 's1' }, mergeConditions(raised)).body)

function raise(world: World, names: readonly string[], servers: readonly string[] = ['s1']): void {
  world.conditions = reported(names.map(down)).map((row) => ({
    code,
    severity: 'action',
    nodes: servers.map((server) => ({ ...row, node: server, isServer: true })),
  }))
}

test('each peer is logged by itself, and `info` has one entry for the code', () => {
  const [conditions, clock, logged] = [new Conditions(), new ManualClock(), [] as unknown[]]
  let names = ['east', 'west', 'dev/east']
  conditions.add(() => names.map(down))
  const log = {
    ...silentLogger,
    warn: (message: string) => void logged.push(message),
    info: (_: string, fields?: object) => void logged.push(fields),
  }
  conditions.start({ clock, log, metrics: silentMetrics })
  clock.advance(10_000)
  expect(conditions.current().map(({ message }) => message)).toEqual([
    'for the peers dev/east, east, west; for example, east is down',
  ])
  names = ['east', 'dev/east']
  clock.advance(10_000)
  expect(logged).toEqual([
    'east is down',
    'west is down',
    'dev/east is down',
    { condition: code, peer: 'west' },
  ])
})

test.for(['a', '满', '\u0001'])(
  'a report holds all conditions of 256 peerings, with long messages of %j',
  (letter) => {
    const codes = [code, 'peering-incomplete', 'shared-name-conflict', 'shared-name-empty'] as const
    const raised = codes.flatMap((each) =>
      Array.from({ length: 256 }, (_, at) => ({
        code: each,
        peer: String(at).padEnd(63, 'p'),
        namespace: 'n'.repeat(63),
        message: letter.repeat(600),
      })),
    )
    expect(reported(raised).map(({ peers }) => peers?.length)).toEqual([256, 256, 256, 256])
  },
)

test.for([
  7,
  [null, { peer: 'east' }, { peer: 'a:b', message: '' }, { peer: 'a', namespace: 'A B', message: '' }],
])('a row with unreadable peers is kept without them: %j', (peers) => {
  const row = { code, message: 'down' }
  expect(decodeReport(Buffer.from(JSON.stringify([{ ...row, peers }])))).toEqual([row])
})

test('each namespace and peer has an alert and a recovery of its own', async () => {
  const world = new World(pager)
  const names = ['east', 'west', 'dev/east']
  const opened = []
  for (const count of [1, 2, 3]) {
    raise(world, names.slice(0, count))
    opened.push(...(await pages(world)))
  }
  expect(opened).toMatchObject([
    {
      Title: '[CRITICAL] dc1: peering-down for peer east',
      Link: '/ui/peers?dc=dc1',
      Checks: [{ CheckID: '_condition:peering-down:east', Output: 'east is down' }],
    },
    { Title: '[CRITICAL] dc1: peering-down for peer west' },
    { Title: '[CRITICAL] dc1/dev: peering-down for peer east', Link: '/ui/peers?dc=dc1&ns=dev' },
  ])
  expect(new Set(opened.map(({ DedupKey }) => DedupKey)).size).toBe(3)
  for (const [at, { DedupKey }] of opened.entries()) {
    raise(world, names.slice(at + 1))
    expect(await pages(world)).toMatchObject([{ IsRecovery: true, DedupKey }])
  }
})

test('the text keeps the remedy at the end of a long error', async () => {
  const world = new World(pager)
  const peers = reported([{ ...down('east'), message: `${'cause '.repeat(70)}remedy` }])[0]?.peers ?? []
  world.conditions = [
    { code, severity: 'action', nodes: [{ node: 's1', isServer: true, message: '', peers }] },
  ]
  expect((await pages(world))[0]?.['Text']).toContain('cause remedy')
})

test('an election neither resolves an alert nor repeats it', async () => {
  const world = new World({ ...pager, for: '0s', recovery_for: '0s' })
  raise(world, ['east'])
  expect(await pages(world)).toHaveLength(1)
  world.elect([watchOf({ ...pager, for: '0s', recovery_for: '0s' })])
  for (const [servers, seconds] of [
    [['s1', 's2'], 10],
    [[], 160],
    [['s2'], 240],
  ] as const) {
    raise(world, servers.length > 0 ? ['east'] : [], servers)
    expect(await pages(world, seconds)).toEqual([])
  }
})

test('a silence for the leader hides no peering', async () => {
  const world = new World(pager)
  world.write(silence({ node: 's1' }))
  raise(world, ['east'])
  expect(await pages(world)).toHaveLength(1)
})

test('a silence for a peer hides only that peer, and one for a service of its name hides none', async () => {
  const world = new World(pager)
  world.write(silence({ peer: 'east' }), silence({ service: 'west' }))
  raise(world, ['east', 'west'])
  expect(await pages(world)).toMatchObject([{ Checks: [{ CheckID: `_condition:${code}:west` }] }])
  world.write(changeTable(silenceTable, [{ delete: 'peer east' }]))
  expect(await pages(world)).toMatchObject([{ Checks: [{ CheckID: `_condition:${code}:east` }] }])
})

test('a token without peering:read learns of no peer, and its watch says so', async () => {
  const world = new World({ ...pager, token: 'watch' })
  const reads = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" } operator = "read"'
  const { access } = tokens({ operator: reads, denied: `${reads} peering = "deny"` })
  const authorizerOf = async (name: string) => (await access.callers.of(name)).authorizer
  const countFor = async (name: string) =>
    (await runSteps(countAlerts(world.state, await authorizerOf(name)))).size
  world.write(node('passing'))
  world.authorizerOf = () => authorizerOf('operator')
  raise(world, ['east'])
  expect(await pages(world)).toHaveLength(1)
  expect([await countFor('operator'), await countFor('denied'), world.codes]).toEqual([1, 0, []])
  world.authorizerOf = () => authorizerOf('denied')
  raise(world, ['east', 'west'])
  expect(await pages(world)).toMatchObject([{ Checks: [{ Reason: 'excluded' }] }])
  expect(world.codes).toEqual(['notifications-limited'])
})

test('the message about a peer may name services, so it needs operator:read', async () => {
  const world = new World(pager)
  const { access } = tokens({ watch: 'node_prefix "" { policy = "read" } peering = "read"' })
  world.authorizerOf = async () => (await access.callers.of('watch')).authorizer
  raise(world, ['east'])
  expect(await pages(world)).toMatchObject([
    {
      Title: '[CRITICAL] dc1: peering-down for peer east',
      Checks: [{ Output: 'details need operator:read' }],
    },
  ])
})
