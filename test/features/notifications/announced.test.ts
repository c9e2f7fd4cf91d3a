/** The last message about a service is true: returns, repeated outages, lost capacity and restart loops. Also conditions. */
import { expect, test } from 'vitest'
import type { ConditionGroup } from '../../../src/ports/conditions.ts'
import type { Command } from '../../../src/state/index.ts'
import { crash, instance, removal } from '../history/world.ts'
import { during, node, times, watchOf, World } from './world.ts'

const up = (id: number, host = 'n1'): Command => instance(`web-${id}`, 'passing', { node: host })
const down = (id: number, host = 'n1'): Command => instance(`web-${id}`, 'critical', { node: host })
const leave = (id: number): Command => removal({ serviceId: `web-${id}` })
const critical = { filter: 'Status == critical' }

async function movedFromDeadHost(): Promise<World> {
  const world = new World(critical)
  await during(world, up(1), node('critical'), 40, up(2, 'n2'))
  expect(await world.read(100)).toEqual([
    '[BACK] dc1: web is degraded, 1 of 2 healthy\nweb: degraded, 1 of 2 healthy; it is back',
  ])
  return world
}

test.each(['nothing', 'an election', 'a restore'])(
  'the open row of a dead host hides neither the return nor the next outage, after %s',
  async (event) => {
    const world = await movedFromDeadHost()
    const interrupt = (): void => {
      if (event === 'an election') world.elect([watchOf(critical)])
      if (event === 'a restore') world.restore([...world.state.snapshot()])
    }
    interrupt()
    const lost = { ...crash('web-2'), node: 'n2' } as Command
    expect(await during(world, 700, lost, 40)).toEqual(['failure: web_down critical'])
    interrupt()
    expect(await during(world, 100, up(2, 'n2'), 40)).toEqual(['recovery: web_down passing'])
  },
)

test('the open row of a dead host does not hide a restart loop elsewhere', async () => {
  const world = await movedFromDeadHost()
  const loop = times(10, () => [down(2, 'n2'), 18, up(2, 'n2'), 2])
  expect(await during(world, ...loop)).toEqual(['flapping: web_flapping critical'])
})

test('a return that does not last is no news', async () => {
  const world = new World(critical)
  await during(world, up(1), node('critical'), 40)
  expect(await during(world, up(2, 'n2'), 25, removal({ node: 'n2' }), 100)).toEqual([])
})

test('one flapping instance does not silence a repeated outage', async () => {
  const world = new World(critical)
  await during(world, up(1), up(2), ...times(3, () => [down(1), 2, up(1), 2]), 40)
  const outage = [down(1), down(2), 45, up(1), up(2), 120]
  expect(await during(world, ...outage, ...outage)).toEqual([
    'failure: web-1 critical, web-2 critical',
    'flapping: web_flapping critical',
    'failure: web_down critical',
    'flapping: web_flapping critical',
  ])
})

test('a service that flaps is called down for each outage that lasts', async () => {
  const world = new World(critical)
  const round = [down(1), 45, up(1), 45]
  await during(world, up(1), ...round, ...round)
  expect(await during(world, ...round, down(1), 350)).toEqual([
    'failure: web-1 critical',
    'flapping: web_flapping critical',
    'failure: web_down critical',
  ])
})

test('failing instances that are removed are lost capacity', async () => {
  const world = new World(critical)
  await during(world, ...[1, 2, 3, 4].map((id) => up(id)), 5, down(2), down(3), down(4), 60)
  world.write(leave(2), leave(3), leave(4))
  expect(await world.read(100)).toEqual([
    '[REDUCED] dc1: web has lost capacity, 1 of 1 healthy\nweb: passing, 1 of 1 healthy; it has lost 3 instances without a successor',
  ])
})

test.each([
  ['before', [up(3), 5, leave(2)]],
  ['after', [leave(2), 5, up(3)]],
])('a failing instance that is replaced %s its removal is a plain recovery', async (_when, steps) => {
  const world = new World(critical)
  await during(world, up(1), up(2), down(2), 60, ...steps)
  expect(await world.read(100)).toEqual([expect.stringMatching(/^\[RESOLVED\] dc1: web is passing, 2 of 2/)])
})

test('crashes without a successor are announced, also by a new leader, until they are replaced', async () => {
  const world = new World(critical)
  await during(world, ...[1, 2, 3].map((id) => up(id)), 5, crash('web-2'), crash('web-3'), 10)
  world.elect([watchOf(critical)])
  expect(await world.read(100)).toEqual([
    expect.stringMatching(
      /^\[CRITICAL\] dc1: web has lost capacity, 1 of 1 healthy\n.*exit code 137.*1 more/,
    ),
  ])
  expect(await during(world, up(4), 100, up(5), 40)).toEqual(['recovery: web_lost passing'])
})

test('lost capacity ends after an hour, and says so', async () => {
  const world = new World({ for: '5s' })
  await during(world, up(1), up(2), crash('web-2'), 20)
  world.aheadMs += 3_600_000
  expect(await world.read(20)).toEqual([expect.stringMatching(/^\[REDUCED\].*\n.*lost 1 instance /)])
})

test('a restart loop with ever new IDs flaps, beside a healthy instance', async () => {
  const world = new World(critical)
  const loop = times(16, (at) => [up(at + 2), 5, down(at + 2), 10, leave(at + 2)])
  expect(await during(world, up(1), ...loop, up(99), 250)).toEqual(['flapping: web_flapping critical'])
  expect(await world.after(100)).toEqual(['recovery: web_flapping passing'])
})

test.each<[string, readonly (Command | number)[]]>([
  ['scaling in', times(5, (at) => [leave(at + 1), 20])],
  ['a crash that is repaired in time', [crash('web-1'), 20, up(7)]],
  [
    'a deployment that stops its instances roughly',
    times(6, (at) => [up(at + 10), 5, down(at), 3, leave(at)]),
  ],
  [
    'an autoscaler that switches off the hosts that it has added',
    times(4, (at) => [
      up(at + 10, `h${at}`),
      60,
      node('critical', `h${at}`),
      10,
      removal({ node: `h${at}` }),
    ]),
  ],
  [
    'a rough deployment that stops its instances first',
    times(6, (at) => [down(at), 3, leave(at), 5, up(at + 10)]),
  ],
])('%s sends nothing', async (_what, steps) => {
  expect(await during(new World(), ...times(6, (id) => [up(id)]), 5, ...steps, 100)).toEqual([])
})

test('services that are gone with their node share a message', async () => {
  const world = new World(critical)
  await during(world, up(1), instance('db-1', 'passing'), node('critical'), 40, removal({}))
  expect((await world.after(40)).filter((text) => text.startsWith('gone'))).toEqual([
    'gone: db_gone critical, web_gone critical',
  ])
})

function group(code: ConditionGroup['code'], count: number, severity: 'action' | 'notice' = 'action') {
  const nodes = times(count, (at) => [{ node: `n${at}`, isServer: false, message: 'the token is refused' }])
  return { code, severity, nodes }
}

test('a watch that asks for conditions gets one message for each code that needs action', async () => {
  const [world, other] = [new World(critical), new World({ conditions: false })]
  world.conditions = other.conditions = [group('catalog-refuses', 200), group('disk-slow', 1, 'notice')]
  expect([await world.read(100), await other.read(100)]).toEqual([
    [
      '[CRITICAL] dc1: catalog-refuses on 200 nodes\ncatalog-refuses on 200 nodes needs action: n0, n1, n2 and 197 more: the token is refused',
    ],
    [],
  ])
  world.conditions = []
  world.areConditionsComplete = false
  expect(await world.read(100)).toEqual([])
  world.areConditionsComplete = true
  expect(await world.read(40)).toEqual([expect.stringMatching(/^\[RESOLVED\].*\n.* has ended$/)])
})

test('a reminder names the nodes that have the condition now', async () => {
  const world = new World({ conditions: true, repeat: '1m' })
  world.conditions = [group('catalog-refuses', 150)]
  await world.read(50)
  world.conditions = [group('catalog-refuses', 200)]
  expect(await world.read(60)).toEqual([
    expect.stringContaining('[STILL CRITICAL] dc1: catalog-refuses on 200 nodes'),
  ])
})

test('a condition is announced again when its nodes have grown by half for long enough', async () => {
  const world = new World({ conditions: true })
  const titlesWith = async (count: number, seconds = 40): Promise<string> => {
    world.conditions = [group('catalog-refuses', count)]
    return (await world.read(seconds)).map((text) => text.split('\n')[0]).join()
  }
  await titlesWith(1)
  expect([await titlesWith(2, 20), await titlesWith(1)]).toEqual(['', ''])
  expect(await titlesWith(4)).toBe('[CRITICAL] dc1: catalog-refuses on 4 nodes')
  world.elect([watchOf({ conditions: true })])
  expect([await titlesWith(2), await titlesWith(5)]).toEqual(['', ''])
  expect(await titlesWith(6)).toBe('[CRITICAL] dc1: catalog-refuses on 6 nodes')
})

test('one node that keeps a condition does not hide its return to the others', async () => {
  const world = new World({ conditions: true })
  const titlesWith = async (count: number, seconds = 40): Promise<string> => {
    world.conditions = [group('catalog-refuses', count)]
    return (await world.read(seconds)).map((text) => text.split('\n')[0]).join()
  }
  await titlesWith(100)
  world.elect([watchOf({ conditions: true })])
  expect([await titlesWith(2, 90), await titlesWith(26)]).toEqual(['', ''])
  expect(await titlesWith(2)).toBe('[CRITICAL] dc1: catalog-refuses on 2 nodes')
  expect(await titlesWith(100)).toBe('[CRITICAL] dc1: catalog-refuses on 100 nodes')
})

test('outdated health spreads with the nodes that it names, not with the servers that report it', async () => {
  const world = new World({ conditions: true })
  const messagesWith = async (servers: number, affectedCount: number): Promise<number> => {
    const nodes = times(servers, (at) => [{ node: `s${at}`, isServer: true, message: '', affectedCount }])
    world.conditions = [{ code: 'health-outdated', severity: 'action', nodes }]
    return (await world.read(40)).length
  }
  expect([await messagesWith(1, 1), await messagesWith(3, 1), await messagesWith(3, 2)]).toEqual([1, 0, 1])
})

test('a new leader resolves no condition before it could have found it itself', async () => {
  const world = new World({ conditions: true })
  const stalled = [group('replication-stalled', 1)]
  world.conditions = stalled
  await world.read(200)
  world.elect([watchOf({ conditions: true })])
  world.conditions = []
  expect(await world.read(80)).toEqual([])
  world.conditions = stalled
  expect(await world.read(80)).toEqual([])
})

test('outdated health is not attributed to the servers that report it', async () => {
  const world = new World({ conditions: true })
  const nodes = ['stale for c1', 'stale for c1 and for c2'].map((message, at) => ({
    node: `s${at}`,
    isServer: true,
    message,
  }))
  world.conditions = [{ code: 'health-outdated', severity: 'action', nodes }]
  expect(await world.read(60)).toEqual([
    '[CRITICAL] dc1: health-outdated\nhealth-outdated needs action: stale for c1 and for c2',
  ])
})

test('a receiver that returns is not told that it had failed', async () => {
  const world = new World({ conditions: true, for: '5s' })
  world.isReceiverDown = true
  await during(world, down(1), 40)
  world.conditions = [group('notifications-failing', 1)]
  await world.after(60)
  world.isReceiverDown = false
  expect(await world.after(45)).toEqual(['failure: web-1 critical'])
})

test.each([
  ['node service operator agent', 'catalog-refuses', 1, 'catalog-refuses on c0', /: c0: (?!details)/],
  ['node service operator', 'catalog-refuses', 1, 'catalog-refuses on c0', /: c0: details need agent:read$/],
  ['node service', 'catalog-refuses', 1, 'catalog-refuses on c0', /: c0: details need operator:read/],
  ['node service', 'catalog-refuses', 3, 'catalog-refuses on 3 nodes', /: c0: details need operator:read/],
  ['node service', 'health-outdated', 1, 'health-outdated', /: 1 node; details need operator:read/],
  [
    'service operator',
    'catalog-refuses',
    2,
    'catalog-refuses on 2 nodes',
    /action: details need operator:read/,
  ],
] as const)(
  'a token that may read %s hears of %s on %i nodes by default',
  async (rights, code, count, title, text) => {
    const world = new World()
    await during(world, up(1), 1)
    const allows = (resource: string, _: string, name: string): boolean =>
      name === 'n1' || (rights.includes(resource) && (resource !== 'node' || name === 'c0'))
    world.authorizerOf = async () => ({ id: '', allows, allowsAllBelow: () => false })
    const isServer = code === 'health-outdated'
    const nodes = times(count, (at) => [{ node: `c${at}`, isServer, message: 'secret', affectedCount: 1 }])
    world.conditions = [{ code, severity: 'action', nodes }]
    const messages = (await world.read(60)).map((each) => each.split('\n'))
    expect(messages).toEqual([[`[CRITICAL] dc1: ${title}`, expect.stringMatching(text)]])
    expect(messages.join().includes('secret')).toBe(rights.includes('agent'))
  },
)

test.each([
  [{}, true],
  [{ conditions: false }, false],
  [{ namespace: 'dev' }, false],
  [{ namespace: 'dev', conditions: true }, true],
])('the watch %j sends conditions: %s', (fields, expected) => {
  expect(watchOf(fields).hasConditions).toBe(expected)
})
