/** What a leader says about whole services: gone, down, flapping, too few instances, and silences. */
import { expect, test } from 'vitest'
import { seededRandom } from '../../../src/base/random.ts'
import { historyTimelines } from '../../../src/features/history/tables.ts'
import { failureKey } from '../../../src/features/notifications/records.ts'
import { silenceTable, type Target } from '../../../src/features/notifications/silences/table.ts'
import type { CheckData, Command, ServiceData } from '../../../src/state/index.ts'
import { changeTable } from '../../../src/state/schema/change-table.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { check, crash, instance, removal } from '../history/world.ts'
import { during, node, times, watchOf, World } from './world.ts'

const up = (id = 'web-1'): Command => instance(id, 'passing')
const down = (id = 'web-1'): Command => instance(id, 'critical', { output: 'refused' })
const leave = (serviceId = 'web-1'): Command => removal({ serviceId })
const critical = { filter: 'Status == critical' }
const downOrGone = { filter: 'ServiceState == down or ServiceState == gone' }

function registered(id: string, check: Partial<CheckData>, service: Partial<ServiceData> = {}): Command {
  const checks = [aCheck({ id: `${id}:http`, serviceId: id, type: 'http', interval: '10s', ...check })]
  return {
    type: 'register',
    node: aNode({ name: 'n1' }),
    skipNodeUpdate: false,
    service: aService({ id, name: 'web', ...service }),
    checks,
  }
}
const starting = (id: string): Command => registered(id, { status: 'critical', output: '' })

function silence(world: World, target: Partial<Target>, seconds: number): Command {
  const origin = { reason: 'work', accessorId: '', description: '', setAt: world.nowMs() }
  const put = { service: '', node: '', ...target, ...origin, expiresAt: world.nowMs() + seconds * 1_000 }
  return changeTable(silenceTable, [{ put }])
}

test.each([{}, critical, downOrGone, { filter: 'ServiceMeta.team == pay' }, { filter: 'Healthy < 1' }])(
  'with %j, a crash of the only instance is announced as gone, and resolved when one is healthy again',
  async (fields) => {
    const world = new World(fields)
    world.write(registered('web-1', { status: 'passing' }, { meta: { team: 'pay' } }), crash())
    expect(await world.read(29)).toEqual([])
    expect(await world.read(100)).toEqual([
      '[GONE] dc1: web has no instance\nweb: gone, no instance; web-1 on n1: crashed with exit code 137: killed',
    ])
    expect(await during(world, starting('web-2'), 50, up('web-2'), 29)).toEqual([])
    expect(await world.read(10)).toEqual([
      '[RESOLVED] dc1: web is passing, 1 of 1 healthy\nweb: passing, 1 of 1 healthy; it is back',
    ])
  },
)

test.each([
  ['crashes', crash()],
  ['is deregistered', leave()],
  ['leaves with its agent', removal({})],
])(
  'a failing instance that %s is gone, and has not recovered, also for a new leader',
  async (_how, command) => {
    const world = new World(critical)
    expect(await during(world, down(), 40, command, 100)).toEqual([
      'failure: web-1 critical',
      'gone: web_gone critical',
    ])
    world.elect([watchOf(critical)])
    expect(await during(world, 100)).toEqual([])
    world.write({ type: 'dismiss-gone-services', names: ['web'] })
    expect(await world.read(40)).toEqual([expect.stringMatching(/^\[CLOSED\] dc1: web has no instance/)])
  },
)

test.each([critical, downOrGone])(
  'with %j, instances in maintenance neither hide nor resolve the loss of the last working one',
  async (fields) => {
    const drain = check({ id: '_service_maintenance:web-2', serviceId: 'web-2', status: 'critical' })
    const world = new World(fields)
    world.write(up(), up('web-2'), drain, crash())
    expect(await world.read(100)).toEqual([
      '[CRITICAL] dc1: web is down, 0 of 1 healthy\nweb: down, 0 of 1 healthy; web-1 on n1: crashed with exit code 137: killed',
    ])
    expect(await during(world, up(), 700)).toEqual(['recovery: web_down passing'])
    expect(await during(world, down(), 40, leave(), 100)).toEqual(['failure: web-1 critical'])
  },
)

test('after a restore, agents have `for` to correct what the backup says', async () => {
  const world = new World(critical)
  const db = (status: 'passing' | 'critical'): Command => instance('db-1', status)
  await during(world, db('passing'), up(), crash(), 100)
  const backup = [...world.state.snapshot()]
  expect(await during(world, up(), db('critical'), 100)).toHaveLength(2)
  world.restore(backup)
  expect(await during(world, 10, up(), db('critical'), 100)).toEqual([])
})

test.each([
  { backup: 'its instance', before: [up()], corrections: [leave()] },
  {
    backup: 'earlier instances',
    before: [up('web-7'), up('web-8')],
    corrections: [leave('web-7'), leave('web-8')],
  },
  { backup: 'its orderly end', before: [up(), leave()], corrections: [] },
  { backup: 'nothing of it', before: [], corrections: [] },
])('a service stays gone through the restore of a backup with $backup', async ({ before, corrections }) => {
  const world = new World(critical)
  await during(world, instance('db-1', 'passing'), ...before, 5)
  const backup = [...world.state.snapshot()]
  expect(await during(world, ...corrections, up(), crash(), 100)).toEqual(['gone: web_gone critical'])
  world.restore(backup)
  expect(await during(world, 2, ...corrections, 100)).toEqual([])
  expect(world.state.store(historyTimelines).current().gone('web')?.loss).toMatchObject({ cause: 'crashed' })
  expect(await during(world, up(), 100)).toEqual(['recovery: web_gone passing'])
})

test('a service on a dead host is gone if the backup lacks it', async () => {
  const world = new World(downOrGone)
  await during(world, instance('db-1', 'passing', { node: 'n2' }), 5)
  const backup = [...world.state.snapshot()]
  expect(await during(world, up(), node('critical'), 100)).toEqual(['failure: web-1 critical'])
  world.restore(backup)
  expect(await world.read(100)).toEqual([
    expect.stringMatching(/^\[GONE.*left with its failed node: a backup/s),
  ])
})

test('an instance that a restore has really brought back can end in order', async () => {
  const world = new World(critical)
  await during(world, up(), 5)
  const backup = [...world.state.snapshot()]
  await during(world, crash(), 100)
  world.restore(backup)
  expect(await during(world, 1_000, leave(), 100)).toEqual(['recovery: web_gone passing'])
})

test('a dead host that comes back without its service resolves only the host', async () => {
  const world = new World(critical)
  await during(world, up(), node('passing'), 5, node('critical'), 100)
  world.write(node('passing'))
  await during(world, 2, leave())
  expect(await world.read(100)).toEqual([
    '[RESOLVED] dc1: node n1\nn1: check "is it alive" passes again',
    expect.stringMatching(/^\[GONE.*web-1 on n1: left with its failed node: the node came back without it$/s),
  ])
})

test('a host that comes back without one of two instances is not called deregistered', async () => {
  const world = new World(critical)
  const other = instance('web-2', 'passing', { node: 'n2' })
  await during(world, up(), other, node('passing'), 5, node('critical'), 100, node('passing'), leave())
  expect(await world.read(100)).toEqual([expect.not.stringContaining('was deregistered')])
})

test('a service ends in order once its host has been back for a while', async () => {
  const world = new World(critical)
  await during(world, up(), node('passing'), 5, node('critical'), 100, node('passing'), 100)
  expect(await during(world, leave(), 100)).toEqual([])
})

test('a restore does not undo a dismissal', async () => {
  const world = new World(critical)
  await during(world, up(), crash(), 100)
  const backup = [...world.state.snapshot()]
  expect(await during(world, { type: 'dismiss-gone-services', names: ['web'] }, 100)).toHaveLength(1)
  world.restore(backup)
  expect(await world.after(100)).toEqual([])
})

test.each([critical, downOrGone])(
  'a clock that is set back delays no message by more than `for`: %j',
  async (fields) => {
    const world = new World(fields)
    const beforeCorrection = async (...steps: readonly (Command | number)[]): Promise<string[]> => {
      world.aheadMs += 8 * 3_600_000
      const sent = await during(world, ...steps)
      world.aheadMs -= 8 * 3_600_000
      return [...sent, ...(await world.after(25))]
    }
    expect(await beforeCorrection(up(), down(), 5)).toEqual([])
    expect(await world.after(20)).toEqual(['failure: web-1 critical'])
    expect(await beforeCorrection(up(), 5)).toEqual([])
    expect(await world.after(20)).toEqual(['recovery: web-1 passing'])
  },
)

test.each(['election', 'restore'])(
  'a clock that was ahead at the last %s holds back no later message',
  async (event) => {
    const world = new World(downOrGone)
    await during(world, up(), 5)
    world.aheadMs = 8 * 3_600_000
    if (event === 'election') world.elect([watchOf(downOrGone)])
    else world.restore([...world.state.snapshot()])
    await world.after(5)
    world.aheadMs = 0
    expect(await during(world, 100, crash(), 45)).toEqual([expect.stringMatching(/^gone: web/)])
  },
)

test('a new watch for outages announces an old one once', async () => {
  const world = new World({ filter: 'ServiceName == other' })
  await during(world, down(), 100)
  world.elect([watchOf(downOrGone)])
  expect(await world.after(60)).toEqual(['failure: web-1 critical'])
})

test('a failed node that is removed is closed, and not resolved', async () => {
  const world = new World(critical)
  await during(world, node('critical'), 40, removal({}))
  expect(await world.read(40)).toEqual([expect.stringMatching(/^\[CLOSED\] dc1: node n1\n/)])
})

test('a healthy rolling deployment and an orderly end send nothing', async () => {
  const rolling = times(5, (at) => [
    starting(`web-${at + 1}`),
    20,
    up(`web-${at + 1}`),
    leave(`web-${at}`),
    5,
  ])
  expect(await during(new World({ for: '0s' }), up('web-0'), ...rolling, leave('web-5'), 100)).toEqual([])
})

test('a start that lasts is a failure', async () => {
  const world = new World()
  expect(await during(world, starting('web-1'), 95)).toEqual([])
  expect(await world.after(15)).toEqual(['failure: web-1 critical'])
})

test('an outage is announced once although no instance fails for long', async () => {
  const world = new World(critical)
  const churn = times(12, (at) => [down(`web-${at + 1}`), leave(`web-${at}`), 10])
  expect(await during(world, down('web-0'), ...churn)).toEqual(['failure: web_down critical'])
  expect(await during(world, up('web-12'), 40)).toEqual(['recovery: web_down passing'])
})

test('a service that starts again during its outage is called down', async () => {
  const world = new World({ for: '5s' })
  await during(world, up(), crash(), 1, starting('web-2'))
  expect(await world.read(20)).toEqual([
    expect.stringMatching(/^\[CRITICAL\] dc1: web is down, 0 of 1 healthy\n.*crashed/),
  ])
})

test('a crash whose successor starts for too long is an outage', async () => {
  expect(await during(new World(), up(), crash(), 10, starting('web-2'), 25)).toEqual([
    'failure: web_down critical',
  ])
})

test('a degraded service that loses its last healthy instance is news, each time', async () => {
  const world = new World()
  world.write(down(), up('web-2'))
  expect(await world.read(40)).toEqual([expect.stringContaining('web is degraded, 1 of 2 healthy')])
  expect(await during(world, down('web-2'), 40, up('web-2'), 700)).toEqual([
    'failure: web-2 critical',
    'recovery: web-2 passing',
  ])
  world.write(crash('web-2'))
  expect(await world.read(40)).toEqual([expect.stringContaining('web is down, 0 of 1 healthy')])
})

test('a check that improves to a warning is followed until it passes', async () => {
  const world = new World(critical)
  expect(await during(world, down(), 40, instance('web-1', 'warning'), 100, up(), 40)).toEqual([
    'failure: web-1 critical',
    'failure: web-1 warning',
    'recovery: web-1 passing',
  ])
})

test.each<[string, object, readonly (Command | number)[]]>([
  ['a restart loop beside a healthy instance', {}, [up('web-2'), ...times(15, () => [up(), 12, crash()])]],
  ['a short pass, for a pager', { ...downOrGone, for: '5s' }, times(30, () => [down(), 4, up()])],
  ['a check that passes for moments', { for: '5s' }, times(30, () => [down(), 4, up()])],
  [
    'a check between warning and critical',
    critical,
    times(15, () => [down(), 7, instance('web-1', 'warning'), 7]),
  ],
])('%s is announced once as flapping, and resolved when it is steady', async (_what, fields, steps) => {
  const world = new World(fields)
  expect(await during(world, ...steps, up(), 200)).toEqual(['flapping: web_flapping critical'])
  expect(await world.after(150)).toEqual(['recovery: web_flapping passing'])
})

test.each([critical, downOrGone])(
  'a restart loop that is never healthy is an outage for %j',
  async (fields) => {
    const world = new World(fields)
    const loop = times(15, (at) => [starting(`web-${at}`), 12, crash(`web-${at}`)])
    expect(await during(world, ...loop)).toEqual(['failure: web_down critical'])
    expect(await during(world, up(), 350)).toEqual([
      'flapping: web_flapping critical',
      'recovery: web_down passing',
      'recovery: web_flapping passing',
    ])
  },
)

test('a flapping node is one message with its services', async () => {
  const steps = times(6, () => [node('critical'), 5, node('passing'), 5])
  expect(await during(new World(), up(), up('db-1'), ...steps, 400)).toEqual([
    'flapping: web_flapping critical, db_flapping critical, n1 critical',
    'recovery: db_flapping passing, web_flapping passing, n1 passing',
  ])
})

test('a message about flapping does not give the output of a pass as the reason', async () => {
  const world = new World()
  await during(world, ...times(3, () => [5, node('critical'), 5, node('passing')]))
  expect(await world.read(100)).toEqual([
    '[FLAPPING] dc1: node n1\nn1: keeps failing: check "is it alive" passes at the moment',
  ])
})

test('a filter on the state waits for `for`, also with a check that has failed for long', async () => {
  const world = new World(downOrGone)
  expect(await during(world, down(), up('web-2'), 100, down('web-2'), 10, up('web-2'), 100)).toEqual([])
  expect(await during(world, down('web-2'), 45)).toEqual(['failure: web-1 critical, web-2 critical'])
})

test('a filter on the number of healthy instances also notices those that leave in order', async () => {
  const world = new World({ filter: 'ServiceName == web and Healthy < 2' })
  expect(await during(world, up(), up('web-2'), up('db-1'), 40, leave('web-2'), 20, up('web-2'), 40)).toEqual(
    [],
  )
  expect(await during(world, leave('web-2'), 40)).toEqual(['failure: web_too_few critical'])
  world.write(leave())
  expect(await world.read(100)).toEqual([expect.stringContaining('[CRITICAL] dc1: web has no instance')])
  expect(await during(world, up(), up('web-2'), 40)).toEqual(['recovery: web_too_few passing'])
})

test('a sidecar shares the line of its service, and is no alarm when it follows an orderly end', async () => {
  const sidecar = registered(
    'proxy',
    { status: 'critical', output: 'refused' },
    { name: 'web-sidecar-proxy' },
  )
  const world = new World()
  world.write(down(), sidecar)
  expect((await world.read(40)).map((text) => text.split('\n').length)).toEqual([2])
  expect(await during(new World(), up(), leave(), sidecar, 2, leave('proxy'), 100)).toEqual([])
})

test.each([{ service: 'WEB' }, { node: 'n1' }])(
  'what still fails at the end of a silence of %j is announced then',
  async (target) => {
    const world = new World()
    world.write(silence(world, target, 300), down(), down('web-2'))
    expect(await during(world, 100, up('web-2'), 195)).toEqual([])
    expect(await world.after(10)).toEqual(['failure: web-1 critical'])
    world.write(silence(world, target, 300))
    expect(await during(world, crash('web-2'), crash(), 295)).toEqual([])
    expect(await world.after(10)).toEqual(['gone: web_gone critical'])
  },
)

test('a silence stops reminders, except for Alertmanager, and no recovery', async () => {
  for (const [fields, reminders] of [
    [{ repeat: '1m' }, 0],
    [{ format: 'alertmanager' }, 2],
  ] as const) {
    const world = new World(fields)
    await during(world, down(), 40)
    expect(await during(world, silence(world, { service: 'web' }, 900), 120)).toHaveLength(reminders)
    expect(await during(world, up(), 35)).toContain('recovery: web-1 passing')
  }
})

test('a token that may not read the last instance learns nothing of its loss', async () => {
  const world = new World()
  const allows = (_resource: string, _access: string, name: string): boolean => name !== 'n1'
  world.authorizerOf = async () => ({ id: '', allows, allowsAllBelow: () => false })
  expect(await during(world, instance('db-1', 'passing', { node: 'n2' }), up(), crash(), 60)).toEqual([])
})

test.each([1, 2, 3, 4])(
  'seed %i: every lasting outage is open, nothing is closed during one, and all is closed in the end',
  async (seed) => {
    const random = seededRandom(seed)
    const pick = <T>(...all: readonly T[]): T => all[random.below(all.length)] as T
    const fields = { ...pick<object>({}, critical, downOrGone), for: '10s' }
    const world = new World(fields)
    const open = new Map<string, string>()
    let outageSeconds = 0
    const pass = async (seconds: number): Promise<void> => {
      for (let at = 0; at < seconds; at++) {
        const timelines = world.state.store(historyTimelines).current()
        const isOut = timelines.gone('web') !== undefined || timelines.service('web')?.status === 'critical'
        outageSeconds = isOut ? outageSeconds + 1 : 0
        for (const { event, changes } of await world.messagesAfter(1)) {
          for (const change of changes) {
            if (event !== 'recovery') open.set(failureKey(change), change.status)
            else expect([open.delete(failureKey(change)), outageSeconds > 2]).toEqual([true, false])
          }
        }
        if (outageSeconds > 28) expect([...open.values()]).toContain('critical')
      }
    }
    for (let step = 0; step < 120; step++) {
      const id = pick('web-1', 'web-2')
      world.write(
        pick(up(id), down(id), down(id), instance(id, 'warning'), crash(id), leave(id), starting(id)),
      )
      await pass(pick(0, 1, 4, 8, 20, 35, step % 20 === 0 ? 700 : 2))
    }
    world.write(up(), up('web-2'))
    await pass(400)
    expect([...open.keys()]).toEqual([])
  },
)
