/** The alerts of conditions and hosts say which namespaces they concern. */
import { expect, test } from 'vitest'
import { mergeConditions } from '../../../src/agent/telemetry/merge-conditions.ts'
import type { Condition } from '../../../src/domain/condition.ts'
import { viewOf } from '../../../src/features/notifications/view.ts'
import { decodeReport, reportRequest } from '../../../src/ports/condition-report.ts'
import type { CheckStatus } from '../../../src/state/index.ts'
import { tokens } from '../../support/access-control.ts'
import { check, instance, removal } from '../history/world.ts'
import { node, watchOf, World } from './world.ts'

const pager = { format: 'pagerduty', conditions: true }
const room = { bytesMax: 4_000, bytesOf: (text: string) => text.length }
const pages = async (world: World) =>
  (await world.messagesAfter(180)).map((each) =>
    viewOf(each, { datacenter: 'dc1', validUntil: 0, uiUrl: '', room, isShort: false }),
  )

/** The report takes the way of a real one. */
function fill(world: World, names: readonly string[], partsMax = Infinity): void {
  const code = 'namespace-full'
  const raised = names.map((name): Condition => ({
    code,
    message: `${name} is full`,
    ...(name !== 'default' && { namespace: name }),
  }))
  const rows = decodeReport(reportRequest({ id: '', node: 's1' }, mergeConditions(raised)).body)
  const nodes = rows.map(({ parts = [], ...row }) => ({
    ...row,
    parts: parts.slice(0, partsMax),
    node: 's1',
    isServer: true,
  }))
  world.conditions = [{ code, severity: 'action', nodes }]
}

test.for([{}, { namespace: 'prod' }, { filter: 'Namespace == prod' }])(
  'a full dev neither mutes nor resolves a full prod: %j',
  async (fields) => {
    const world = new World({ ...pager, ...fields })
    for (const name of ['dev', 'prod']) world.writeIn(name)
    fill(world, ['dev'])
    const opened = await pages(world)
    fill(world, ['dev', 'prod'])
    opened.push(...(await pages(world)))
    expect(opened).toMatchObject(
      ['dev', 'prod'].map((name) => ({
        Title: `[CRITICAL] dc1/${name}: namespace-full on s1`,
        Namespaces: name,
        Checks: [{ Namespace: name, Output: `s1: ${name} is full` }],
      })),
    )
    const [ofDev, ofProd] = opened.map(({ DedupKey }) => DedupKey)
    expect(ofDev).not.toBe(ofProd)
    world.elect([watchOf({ ...pager, ...fields })])
    world.namespaces.delete('dev')
    fill(world, ['prod'])
    expect(await pages(world)).toMatchObject([{ IsRecovery: true, DedupKey: ofDev }])
    fill(world, [])
    expect(await pages(world)).toMatchObject([{ IsRecovery: true, DedupKey: ofProd }])
  },
)

test.for([
  ['default', ['default', 'dev'], 9, [undefined, 'dev']],
  ['an overflow', ['dev', 'prod'], 1, [undefined, 'dev']],
  ['a report without parts', ['dev', 'prod'], 0, [undefined]],
] as const)('%s keeps the alert of the code', async ([, names, partsMax, expected]) => {
  const world = new World(pager)
  fill(world, names, partsMax)
  expect((await pages(world)).map(({ Namespace }) => Namespace)).toEqual(expected)
})

test('the alert of a code gets its recovery once that of the namespace is open', async () => {
  const world = new World({ ...pager, recovery_for: '0s' })
  fill(world, ['dev', 'prod'], 0)
  const [old] = await pages(world)
  fill(world, ['dev'])
  expect(await pages(world)).toMatchObject([
    { IsRecovery: false, Namespace: 'dev' },
    { IsRecovery: true, DedupKey: old?.['DedupKey'] },
  ])
})

/** A host with an instance in each of these namespaces. */
async function hostIn(names: readonly string[], fields: object = {}) {
  const world = new World({ ...pager, ...fields })
  const writeIn: World['writeIn'] = (name, ...commands) =>
    name === 'default' ? world.write(...commands) : world.writeIn(name, ...commands)
  const become = (status: CheckStatus): void => {
    for (const name of ['default', ...names]) writeIn(name, node(status))
  }
  become('passing')
  for (const name of names) writeIn(name, instance('web-1', 'passing'))
  await world.after(40)
  return { world, writeIn, become }
}

test.for<readonly [readonly string[], object, title?: string, group?: string]>([
  [['default'], {}, 'dc1: node n1, with 1 service (1 down)'],
  [[], {}, 'dc1: node n1'],
  [['prod'], {}, 'dc1: node n1 (prod), with 1 service (1 down)', 'prod'],
  [['dev'], { namespace: 'default' }, 'dc1: node n1 (dev)', 'dev'],
  [['dev'], { filter: 'Namespace == default' }, 'dc1: node n1 (dev)', 'dev'],
  [['dev'], { filter: 'default in Namespaces' }],
  [['dev'], { filter: 'dev not in Namespaces' }],
  [[], { filter: 'Namespaces is empty' }, 'dc1: node n1'],
  [
    ['prod', 'dev'],
    { filter: 'prod in Namespaces' },
    'dc1: node n1 (dev, prod), with 1 service (1 down)',
    'dev,prod',
  ],
  [
    ['prod', 'dev'],
    { filter: 'dev not in Namespaces' },
    'dc1/prod: node n1, with 1 service (1 down)',
    'prod',
  ],
])('a dead host of %j, in a watch with %j', async ([names, fields, title, group]) => {
  const { world, become } = await hostIn(names, fields)
  become('critical')
  const sent = (await pages(world)).map(({ Title, Namespaces }) => [Title, Namespaces])
  expect(sent).toEqual(title ? [[`[CRITICAL] ${title}`, group]] : [])
})

test.for(['default', 'prod'])(
  "a host's alert stays open when its instances in %s are removed",
  async (name) => {
    const { world, writeIn, become } = await hostIn([name], {
      filter: `${name} in Namespaces and ServiceID == ""`,
    })
    become('critical')
    const [opened] = await pages(world)
    writeIn(name, removal({ serviceId: 'web-1' }))
    expect(await pages(world)).toEqual([])
    become('passing')
    expect(await pages(world)).toMatchObject([{ IsRecovery: true, DedupKey: opened?.['DedupKey'] }])
  },
)

test.for([undefined, 'dev'])('a row that opened with instances in %s keeps its labels', async (name) => {
  const names = name && [name]
  const { world } = await hostIn(names || [], { format: 'json' })
  for (const status of ['warning', 'critical', 'passing'] as const) {
    world.write(node(status))
    const changes = (await world.messagesAfter(90)).flatMap((message) => message.changes)
    expect(changes.map(({ hostNamespaces }) => hostNamespaces)).toEqual([names])
    world.writeIn('prod', node('passing'), instance('web-1', 'passing'))
  }
})

test('neither hidden instances nor an external node of its name place a host', async () => {
  const { world, become } = await hostIn(['dev', 'prod'])
  world.writeIn(
    'other',
    check({ id: 'ping', serviceId: '', status: 'passing' }, 'n1'),
    instance('db-1', 'passing'),
  )
  const reads = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }'
  const { access } = tokens({ watch: `${reads} namespace "dev" { ${reads} } namespace "other" { ${reads} }` })
  world.authorizerOf = async () => (await access.callers.of('watch')).authorizer
  become('critical')
  expect(await pages(world)).toMatchObject([{ Namespaces: 'dev' }])
})

test.for([
  ['', [undefined]],
  ['namespace "dev" { node_prefix "" { policy = "read" } }', [undefined, 'dev']],
  ['operator = "read"', ['dev', 'prod']],
] as const)(
  'a condition names only the namespaces that a token with %j may list',
  async ([rules, expected]) => {
    const world = new World(pager)
    const { access } = tokens({ watch: `node_prefix "" { policy = "read" } ${rules}` })
    world.authorizerOf = async () => (await access.callers.of('watch')).authorizer
    fill(world, ['dev', 'prod'])
    expect((await pages(world)).map(({ Namespace }) => Namespace)).toEqual(expected)
  },
)
