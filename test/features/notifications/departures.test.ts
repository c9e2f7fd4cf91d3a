/** What the way in which an instance leaves means for alerts. */
import { expect, test } from 'vitest'
import { changeOverrides } from '../../../src/features/overrides/table.ts'
import type { CheckData, Command, ServiceData } from '../../../src/state/index.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { check, crash, HistoryWorld, removal, sdkDrain } from '../history/world.ts'
import { PagedWorld } from './paged-world.ts'
import { silence, times } from './world.ts'

type Steps = readonly (Command | number)[]

/** Each instance has a node of the same name. Those that begin with `s` are for staging. */
function register(node: string, result: Partial<CheckData>, fields: Partial<ServiceData> = {}): Command {
  const service = aService({
    id: node,
    name: 'web',
    tags: [node.startsWith('s') ? 'staging' : 'prod'],
    ...fields,
  })
  const checks = [aCheck({ id: service.id, serviceId: service.id, type: 'http', ...result })]
  return { type: 'register', node: aNode({ name: node }), skipNodeUpdate: false, service, checks }
}

const passing = { status: 'passing', output: 'ok' } as const
const failing = { status: 'critical', output: 'refused' } as const
const starting = { status: 'critical', output: '' } as const
const up = (id: string): Command => register(id, passing)
const down = (id: string): Command => register(id, failing)
const start = (id: string): Command => register(id, starting)
const leave = (id: string): Command => removal({ node: id, serviceId: id })
const die = (id: string): Command => ({ ...crash(id), node: id }) as Command
const drain = (id: string): Command => sdkDrain(id, id)
const stop = (id: string): Steps => [drain(id), 1, leave(id)]
const maintain = (id: string): Command =>
  check({ id: `_service_maintenance:${id}`, serviceId: id, status: 'critical', notes: 'repairs' }, id)
const maintainNode = (id: string): Command =>
  check({ id: '_node_maintenance', serviceId: '', status: 'critical' }, id)
const proxy = (result: Partial<CheckData>): Command =>
  register('a', result, {
    id: 'a-sidecar-proxy',
    name: 'web-sidecar-proxy',
    kind: 'connect-proxy',
    proxy: { destinationServiceName: 'web', destinationServiceId: 'a' } as never,
  })
const proxyLeaves = removal({ node: 'a', serviceId: 'a-sidecar-proxy' })
const proxyFails = [up('a'), proxy(passing), proxy(failing)]
const meshStarts = [20, start('a'), proxy(starting), 3, up('a'), proxy(passing)]

const prod = 'prod in ServiceTags'
const below = (count: number): string => `ServiceName == web and Healthy < ${count}`

// The results are the number of pages, and whether an alert is open in the end.
test.each<[string, Steps, string, string?]>([
  ['the SDK stops a failing instance', [down('a'), 15, ...stop('a')], '1 open'],
  ['it restarts one sooner than `for`', times(4, () => [down('a'), 2, ...stop('a')]), '1 open'],
  ['it stops a replacement that is starting', [up('a'), die('a'), 15, start('a'), ...stop('a')], '1 open'],
  [
    'it stops a healthy instance while the other one crashes',
    [up('a'), up('b'), drain('a'), die('b'), leave('a')],
    '1 open',
  ],
  [
    'it stops a healthy instance, whose check then fails',
    [up('a'), drain('a'), down('a'), 15, leave('a')],
    '0',
  ],
  ['it stops a new service that is starting', [start('a'), drain('a'), down('a'), 15, leave('a')], '0'],
  ['it stops a failing instance on a drained node', [down('a'), 15, maintainNode('a'), ...stop('a')], '1'],
  ['an operator retires a failing instance', [down('a'), 15, maintain('a'), leave('a')], '1'],
  ['production crashes', [up('a'), up('s'), die('a')], '1 open', prod],
  [
    'production crashes, with labels too long to keep',
    [register('a', passing, { tags: ['prod', 'x'.repeat(20_000)] }), up('b'), die('a')],
    '1 open',
    prod,
  ],
  ['staging crashes', [up('a'), up('s'), die('s')], '0', prod],
  [
    'production crashes while staging flaps',
    [up('a'), ...times(3, () => [down('s'), up('s')]), die('a')],
    '1 open',
    prod,
  ],
  [
    'production crashes while staging restarts with new IDs',
    [up('a'), up('s'), ...times(3, (at) => [up(`s${at}`), die(`s${at}`)]), die('a')],
    '1 open',
    prod,
  ],
  [
    'a crash follows one on a silenced node',
    [silence({ node: 'a' }), up('a'), up('b'), up('c'), die('a'), die('b')],
    '1 open',
  ],
  ['only a drained standby remains', [up('a'), up('b'), maintain('a'), leave('b')], '1 open', below(1)],
  [
    'the SDK leaves only a drained standby',
    [up('a'), up('b'), maintain('a'), ...stop('b')],
    '1 open',
    below(1),
  ],
  [
    'an operator drains all, and one leaves',
    [up('a'), up('b'), maintain('a'), maintainNode('b'), ...stop('b')],
    '0',
    below(1),
  ],
  [
    'an operator drains a replacement',
    [up('a'), up('b'), maintain('a'), leave('b'), up('b'), maintain('b')],
    '0',
    below(1),
  ],
  [
    'only drained standbys remain, and one of them leaves',
    [up('a'), up('b'), up('c'), maintain('a'), maintain('c'), leave('b'), leave('c')],
    '1 open',
    below(1),
  ],
  [
    'the SDK stops all, and one drains for longer than `for`',
    [up('a'), up('b'), drain('a'), ...stop('b'), 15, leave('a')],
    '0',
    'Healthy < 1',
  ],
  ['the last instance is killed while it drains', [up('a'), drain('a'), 40], '1 open', below(1)],
  ['that happens beside a standby', [up('a'), up('b'), maintain('a'), drain('b'), 40], '1 open', below(1)],
  [
    'or beside a standby that sorts last',
    [up('a'), up('b'), maintain('b'), drain('a'), 40],
    '1 open',
    below(1),
  ],
  ['or while there were too few already', [up('a'), 15, drain('a')], '2 open', below(3)],
  ['or on a drained node', [up('a'), maintainNode('a'), drain('a'), 40], '0', below(1)],
  ['an operator takes over a killed drain', [up('a'), drain('a'), 60, maintain('a')], '1', below(1)],
  [
    'an operator drains the rest, but not the killed one',
    [up('a'), up('b'), drain('a'), 60, maintain('b'), 40],
    '1 open',
    below(1),
  ],
  ['too few become none', [up('a'), 15, leave('a')], '2 open', below(3)],
  [
    'too few become none twice, and then enough',
    [...times(2, () => [up('a'), 15, leave('a'), 15]), up('a'), up('b')],
    '3',
    below(2),
  ],
  [
    'a service restarts sooner than `for`, and its proxy keeps failing',
    [...proxyFails, ...times(5, () => [leave('a'), proxyLeaves, up('a'), proxy(failing), 2])],
    '1 open',
  ],
  [
    'a start follows a scale to zero through maintenance',
    [up('a'), maintain('a'), ...proxyFails, proxyLeaves, leave('a'), ...meshStarts],
    '0',
  ],
  [
    'a proxy crashes, and its service leaves',
    [up('a'), proxy(passing), { ...crash('a-sidecar-proxy'), node: 'a' } as Command, leave('a')],
    '1 open',
  ],
  ['a service returns without its proxy', [...proxyFails, proxyLeaves, leave('a'), up('a')], '1 open'],
  ['a running service loses its proxy', [...proxyFails, proxyLeaves], '1 open'],
])('%s', async (...[, steps, expected, filter]) => {
  const world = new PagedWorld({ for: '5s', filter })
  const { length } = await world.pagesDuring(...steps, 25)
  expect(world.open.length > 0 ? `${length} open` : `${length}`).toBe(expected)
})

const retag = (id: string, tag: string): Command => {
  const origin = { accessorId: '', description: '', reason: '', setAt: 1 }
  return changeOverrides([
    { node: id, serviceId: id, serviceName: 'web', set: { parts: { tags: [tag] }, origin } },
  ])
}

test.each<[string, Steps, number]>([
  ['hides the tag of one that crashes', [up('a'), up('b'), retag('a', '!prod'), die('a')], 1],
  ['hides the tag of the last one, which crashes', [up('a'), retag('a', '!prod'), die('a')], 1],
  ['hides the tag of one that fails', [up('a'), retag('a', '!prod'), down('a')], 1],
  ['gives the tag to one that crashes', [up('a'), up('s'), retag('s', 'prod'), die('s')], 0],
  ['gives the tag to one that fails', [up('a'), up('s'), retag('s', 'prod'), down('s')], 0],
])('pages of a tag filter, if an override %s', async (_, steps, expected) => {
  expect(await new PagedWorld({ for: '5s', filter: prod }).pagesDuring(...steps, 25)).toHaveLength(expected)
})

const flapsAndDies = [...times(3, () => [up('a'), 1, die('a')]), 15]

test('Alertmanager gets new labels for each relapse, which last through elections and restores until the recovery', async () => {
  const world = new PagedWorld({ format: 'alertmanager', for: '5s' })
  await world.pagesDuring(...flapsAndDies)
  for (let round = 0; round < 2; round++) {
    await world.pagesDuring(up('a'), 20)
    const { length } = world.open
    expect(await world.pagesDuring(die('a'), 15)).toEqual(['[GONE] dc1: web has no instance'])
    world.elect()
    world.restore([...world.state.snapshot()])
    expect(await world.pagesDuring(70)).toEqual([])
    expect(world.open).toHaveLength(length)
  }
  await world.pagesDuring(up('a'), 320)
  expect(world.open).toEqual([])
})

test("a lost instance's labels count towards the size of the history", () => {
  const world = new HistoryWorld(1_000_000, 7)
  world.write(register('a', passing, { tags: ['x'.repeat(5_000)] }), die('a'))
  expect(world.entries.find(({ labels }) => labels)?.bytes).toBeGreaterThan(5_000)
})
