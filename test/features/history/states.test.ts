import { describe, expect, test } from 'vitest'
import { floorLevel } from '../../../src/domain/format-level.ts'
import { seededRandom } from '../../../src/base/random.ts'
import type { Ending } from '../../../src/domain/ending.ts'
import { ownerKey, startingOutput } from '../../../src/state/container-marks.ts'
import { isFlapping, outageSince, serviceState } from '../../../src/features/history/states.ts'
import { dayUntil } from '../../../src/features/history/strip.ts'
import { goneBytesMax } from '../../../src/features/history/timelines.ts'
import type { CheckData, CheckStatus, Command, ServiceData } from '../../../src/state/index.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { check, crash, HistoryWorld, instance, removal } from './world.ts'

class World extends HistoryWorld {
  constructor(...commands: readonly Command[]) {
    super(1_000_000, 5)
    this.write(...commands)
  }

  state(name = 'web'): string {
    const service = this.timelines.service(name) ?? this.timelines.gone(name)
    return service ? serviceState(service) : 'absent'
  }

  /** The state of `web` after each step. A number lets that many seconds pass, as under a leader. */
  states(...steps: readonly (Command | number)[]): string[] {
    return steps.map((step) => {
      if (typeof step !== 'number') this.write(step)
      else if (this.timelines.due((this.time += step)).length > 0) this.write({ type: 'review-health' })
      expect(this.timelines.due(this.time)).toEqual([])
      return this.state()
    })
  }
}

/** The instance with checks that an agent runs. They have no result unless the fields say so. */
function probed(
  id: string,
  checks: readonly Partial<CheckData>[] = [{}],
  more: Partial<ServiceData> = {},
): Command {
  return {
    type: 'register',
    node: aNode({ name: 'n1' }),
    skipNodeUpdate: false,
    service: aService({ id, name: 'web', ...more }),
    checks: checks.map((fields, at) =>
      aCheck({
        id: `${id}:${at}`,
        serviceId: id,
        type: 'http',
        interval: '10s',
        status: 'critical',
        ...fields,
      }),
    ),
  }
}

const passes = { status: 'passing', output: '200 OK' } as const
const fails = { output: 'refused' }
const container = { meta: { [ownerKey]: 'abc' } }
const up = (id = 'web-1'): Command => instance(id, 'passing')
const down = (id = 'web-1'): Command => instance(id, 'critical', { output: 'refused' })
const leave = (serviceId = 'web-1'): Command => removal({ serviceId })
const stop = (id = 'web-1'): Command => crash(id, { cause: 'stopped', output: 'was stopped' })
const maintain = (): Command => check({ id: '_node_maintenance', status: 'critical' })
const dismissal: Command = { type: 'dismiss-gone-services', names: ['WEB'] }

describe('gone', () => {
  test.each<[string, readonly Command[], string]>([
    ['its healthy instance crashes', [up(), crash()], 'crashed'],
    ['it fails and then crashes', [down(), crash()], 'crashed'],
    ['it crashes while it starts', [probed('web-1'), crash()], 'crashed'],
    ['it is deregistered while it fails', [down(), leave()], 'failing'],
    [
      'it is removed for a check without a result',
      [probed('web-1'), crash('web-1', { cause: 'failing', output: '' })],
      'failing',
    ],
    ['its agent leaves while it fails', [down(), removal({})], 'failing'],
    ['its agent leaves while the first of two fails', [down(), up('web-2'), removal({})], 'failing'],
    ['its agent leaves while the second of two fails', [up(), down('web-2'), removal({})], 'failing'],
    [
      'its failed node is removed',
      [up(), check({ id: 'serfHealth', status: 'critical' }), removal({})],
      'node-failed',
    ],
    ['its instances crash one after another', [up(), up('web-2'), crash(), crash('web-2')], 'crashed'],
    [
      'a successor is stopped before it has started',
      [up(), crash(), probed('web-2'), stop('web-2')],
      'crashed',
    ],
  ])('a service is gone if %s', (_, commands, cause) => {
    const world = new World(...commands)
    expect([world.state(), world.timelines.gone('web')?.loss?.cause]).toEqual(['gone', cause])
    expect(world.timelines.services()).toEqual([])
    expect(world.entries.at(-1)).toMatchObject({ kind: 'gone', node: '', serviceName: 'web', cause })
  })

  test.each<[string, readonly Command[]]>([
    ['it is deregistered', [up(), leave()]],
    ['it is stopped', [up(), stop()]],
    ['it is stopped with a warning', [instance('web-1', 'warning'), stop()]],
    ['it is stopped while it starts', [probed('web-1'), stop()]],
    ['its agent leaves', [up(), removal({})]],
    ['it has failed, but is in maintenance', [down(), maintain(), leave()]],
    ['it crashes in maintenance', [up(), maintain(), crash()]],
    ['another has crashed before', [up(), up('web-2'), crash('web-2'), stop()]],
    ['it has recovered', [up(), crash(), up(), stop()]],
  ])('the end of the last instance is orderly if %s', (_, commands) => {
    expect(new World(...commands).state()).toBe('absent')
  })

  test('a service that loses its last working instance is down, although the others are in maintenance', () => {
    const drain = (id: string): Command =>
      check({ id: `_service_maintenance:${id}`, serviceId: id, status: 'critical' })
    const drained = (): World => new World(up(), up('web-2'), drain('web-2'))
    expect(drained().states(crash(), 600, up())).toEqual(['down', 'down', 'passing'])
    expect(drained().states(down(), leave(), leave('web-2'))).toEqual(['down', 'down', 'absent'])
    expect(drained().states(crash(), probed('web-1'), stop())).toEqual(['down', 'down', 'down'])
    expect(drained().states(crash(), down(), drain('web-1'))).toEqual(['down', 'down', 'maintenance'])
    expect(drained().states(stop())).toEqual(['maintenance'])
    expect(new World(up(), up('web-2')).states(crash(), drain('web-2'))).toEqual(['passing', 'maintenance'])
  })

  test('a failure counts for a container that is stopped, unless it has only just begun', () => {
    expect(new World(up(), down()).states(1, stop())).toEqual(['down', 'absent'])
    expect(new World(up(), down()).states(2, stop())).toEqual(['down', 'gone'])
  })

  test('the history has the exit code, and the loss has what messages are routed by', () => {
    const world = new World(
      probed('web-1', [{ ...fails, notes: 'runbook' }], { tags: ['v1'], meta: { team: 'a' } }),
    )
    world.write(crash())
    expect(world.entries.at(-2)).toMatchObject({
      kind: 'deregistration',
      cause: 'crashed',
      exitCode: 137,
      output: 'killed',
    })
    expect(world.timelines.gone('web')?.loss).toMatchObject({
      node: 'n1',
      serviceId: 'web-1',
      notes: 'runbook',
      tags: ['v1'],
      meta: { team: 'a' },
    })
  })

  test('it lasts until the service returns, somebody dismisses it, or a week has passed', () => {
    expect(new World(up(), crash()).states(up())).toEqual(['passing'])
    expect(new World(up(), crash()).states(dismissal, up(), leave())).toEqual(['absent', 'passing', 'absent'])
    expect(new World(up(), crash()).states(7 * 86_400 - 1, 1)).toEqual(['gone', 'absent'])
    expect(new World(up()).states(dismissal)).toEqual(['passing'])
  })

  test('an outage goes on through a start, and ends when the service is healthy', () => {
    const world = new World(up())
    const began = world.time
    const outages = [
      down(),
      crash(),
      probed('web-1'),
      probed('web-1', [fails]),
      probed('web-1', [passes]),
    ].map((command) => {
      world.states(command, 5)
      const service = world.timelines.service('web') ?? world.timelines.gone('web')
      return service && outageSince(service)
    })
    expect(outages).toEqual([began, began, began, began, undefined])
  })

  test('its time is a failure in the strip, until it is dismissed', () => {
    const world = new World(up())
    world.states(900, crash(), 1_800, dismissal, 1_800, up())
    const service = world.timelines.service('web')
    expect(service && dayUntil(service, world.time).slice(-7)).toBe('-pccc-p')
  })

  test('the oldest are forgotten when there are too many, and huge tags displace none', () => {
    const world = new World()
    const lose = (name: string, tag: string): void =>
      world.write(probed(name, [], { name, tags: [tag] }), crash(name))
    for (let at = 0; at < 500; at++) lose(`s${at}`, 'x'.repeat(16_000))
    const count = world.timelines.goneServices().length
    lose('huge', 'x'.repeat(goneBytesMax))
    expect([world.state('s0'), world.state('s499'), world.state('huge')]).toEqual(['absent', 'gone', 'gone'])
    expect(world.timelines.goneServices()).toHaveLength(count + 1)
    expect(world.timelines.bytes).toBeLessThan(goneBytesMax + 1_048_576)
  })
})

describe('starting', () => {
  test('a healthy deployment leaves no failure in the entries, the strips or the counts', () => {
    const world = new World()
    const steps = [probed('web-1'), 5, probed('web-1', [passes]), 900, probed('web-2')]
    expect(world.states(...steps)).toEqual(['starting', 'starting', 'passing', 'passing', 'passing'])
    expect(world.timelines.counts('web')).toMatchObject({ total: 2, healthy: 1, starting: 1, critical: 0 })
    world.states(
      5,
      probed('web-2', [passes]),
      stop(),
      probed('web-2', [passes, {}]),
      5,
      probed('web-2', [passes, passes]),
    )
    expect(world.entries.flatMap(({ to, status }) => [to, status])).not.toContain('critical')
    expect(
      world.timelines
        .copy()
        .map((each) => dayUntil(each, world.time))
        .join(),
    ).not.toMatch(/[cw]/)
  })

  test('it ends with the first failure, or after a minute and one interval', () => {
    expect(new World().states(probed('web-1'), probed('web-1', [fails]))).toEqual(['starting', 'down'])
    expect(new World(probed('web-1')).states(69, 1)).toEqual(['starting', 'down'])
    const ttl = probed('web-1', [{ type: 'ttl', interval: '' }])
    const world = new World(ttl)
    expect(world.states(59, ttl, 1, ttl)).toEqual(['starting', 'starting', 'down', 'down'])
    expect(world.entries.at(-1)).toMatchObject({
      from: 'starting',
      to: 'critical',
      output: 'no result within 60 s',
    })
  })

  test('a check of the node makes its instances starting, and then critical', () => {
    const world = new World(up())
    expect(world.states(check({ id: 'disk', type: 'ttl', status: 'critical' }), 60)).toEqual([
      'starting',
      'down',
    ])
    expect(world.entries.at(-1)).toMatchObject({ serviceId: 'web-1', to: 'critical', isInherited: true })
  })

  test('a clock that is set back does not prolong a start by hours', () => {
    const world = new World(probed('web-1'))
    expect(world.states(-8 * 3_600, 69, 1)).toEqual(['starting', 'starting', 'down'])
    expect(world.entries.at(-1)?.output).toBe('no result within 70 s')
  })

  test('a check that nothing runs fails as soon as its writer says so', () => {
    expect(new World().states(instance('web-1', 'critical'))).toEqual(['down'])
  })

  test.each([container, { kind: 'connect-proxy' }])('probes may fail until they first pass: %j', (more) => {
    const [failing, passing] = [probed('web-1', [fails], more), probed('web-1', [passes], more)]
    expect(new World().states(failing, passing, failing)).toEqual(['starting', 'passing', 'down'])
    expect(new World(failing).states(69, 1)).toEqual(['starting', 'down'])
  })

  test('a container starts for as long as Docker says so, up to a quarter of an hour', () => {
    const reports = (result: Partial<CheckData>): Command =>
      probed('web-1', [fails, { type: 'ttl', interval: '', ...result }], container)
    const starting = reports({ output: startingOutput })
    expect(new World(starting).states(899, 1)).toEqual(['starting', 'down'])
    expect(new World(starting).states(reports({ output: 'unhealthy' }))).toEqual(['down'])
    expect(new World(starting).states(300, reports(passes), 69, 1)).toEqual([
      'starting',
      'starting',
      'starting',
      'down',
    ])
  })

  test('an alias starts and fails with the check that it follows', () => {
    const alias = (output: string): Command =>
      probed('web-1', [{ type: 'alias', output: `Aliased check "Service \\"db\\"" failing: ${output}` }])
    expect(new World().states(alias(''), alias('refused'))).toEqual(['starting', 'down'])
  })

  test('a probe that a restarted agent has reset starts again, but a failure without output is none', () => {
    expect(new World(probed('web-1', [passes])).states(probed('web-1'))).toEqual(['starting'])
    expect(new World(probed('web-1', [fails])).states(probed('web-1'))).toEqual(['down'])
    expect(new World(probed('web-1', [{ status: 'passing' }])).states(probed('web-1'))).toEqual(['down'])
    for (const type of ['script', 'ttl'])
      expect(new World(probed('web-1', [{ ...passes, type }])).states(probed('web-1', [{ type }]))).toEqual([
        'down',
      ])
  })
})

describe('flapping', () => {
  test('the third failure in ten minutes begins it, and five quiet minutes end it', () => {
    const world = new World(up(), down(), up(), down(), up())
    expect(world.states(299, down(), up(), 299, 1, down())).toEqual([
      'passing',
      'flapping',
      'flapping',
      'flapping',
      'passing',
      'down',
    ])
    const told = world.entries.filter(({ kind }) => kind === 'flapping' || kind === 'steady')
    expect(told.map(({ kind, serviceId }) => `${kind} ${serviceId}`).toSorted()).toEqual([
      'flapping ',
      'flapping web-1',
      'steady ',
      'steady web-1',
    ])
  })

  test('failures that are further apart are none', () => {
    const world = new World(up())
    for (let round = 0; round < 5; round++)
      expect(world.states(down(), 1, up(), 300)).not.toContain('flapping')
  })

  test('a relapse after failing for most of the window begins it, and a lasting failure is down again', () => {
    expect(new World(down()).states(301, up(), down(), 300)).toEqual(['down', 'passing', 'flapping', 'down'])
    expect(new World(down()).states(300, up(), down())).toEqual(['down', 'passing', 'down'])
    expect(new World(up(), crash()).states(900, probed('web-1'), probed('web-1', [fails]))).toEqual([
      'gone',
      'down',
      'down',
    ])
  })

  test('a restart loop flaps, also under new IDs, and is gone when it ends', () => {
    const world = new World()
    const round = (id: string): string[] => world.states(probed(id), 12, crash(id))
    expect(['web-1', 'web-2', 'web-3', 'web-4'].map((id) => round(id).join())).toEqual([
      'starting,starting,gone',
      'down,down,gone',
      'down,down,flapping',
      'flapping,flapping,flapping',
    ])
    expect(world.states(300)).toEqual(['gone'])
  })

  test('a service flaps with one instance in a restart loop, which does not hide an outage', () => {
    const world = new World(up('web-2'), up(), crash(), up(), crash(), up())
    expect(world.states(crash(), up())).toEqual(['flapping', 'flapping'])
    expect(
      ['web-1', 'web-2'].flatMap((id) => world.timelines.on('n1')?.get(id) ?? []).map(isFlapping),
    ).toEqual([true, false])
    expect(world.states(crash(), down('web-2'), up('web-2'), 300)).toEqual([
      'flapping',
      'down',
      'flapping',
      'passing',
    ])
  })

  test('orderly restarts are no flapping', () => {
    const world = new World()
    for (let round = 0; round < 5; round++)
      expect(world.states(probed('web-1'), probed('web-1', [passes]), stop())).toEqual([
        'starting',
        'passing',
        'absent',
      ])
  })
})

test('below format level 5 nothing is starting, gone or flapping, and an earlier failure counts afterwards', () => {
  const world = new HistoryWorld()
  world.write(down(), up(), down(), up(), down(), leave(), probed('web-2'))
  expect(world.timelines.copy().filter((each) => each.failures ?? each.loss)).toEqual([])
  expect(world.timelines.service('web')?.status).toBe('critical')
  world.write({ type: 'raise-format-level', level: floorLevel }, leave('web-2'))
  expect(world.timelines.gone('web')?.loss?.cause).toBe('failing')
})

test.each([1, 2, 3])('a server that restarts from snapshots agrees about all states, seed %i', (seed) => {
  const random = seededRandom(seed)
  const pick = <T>(...items: readonly T[]): T => items[random.below(items.length)] as T
  const [steady, restarting] = [new World(), new World()]
  const seen = new Set<string>()
  for (let step = 0; step < 800; step++) {
    const id = `web-${pick(1, 2)}`
    const status = pick<CheckStatus>('passing', 'passing', 'warning', 'critical')
    const next = pick<Command | number>(
      probed(id, [{ status, output: pick('', 'text') }], { name: pick('web', 'web', 'Web', 'db') }),
      probed(id),
      check({ id: pick('serfHealth', 'disk', '_node_maintenance'), status, type: 'ttl' }),
      crash(id, { cause: pick<Ending['cause']>('crashed', 'failing', 'stopped'), output: '', exitCode: 0 }),
      removal({ checkId: pick('disk', '_node_maintenance', '') }),
      pick<Command | number>(dismissal, 700_000, 400),
      random.below(100),
    )
    for (const world of [steady, restarting]) seen.add(world.states(next).join())
    if (step % 23 === 0) restarting.restart()
    expect(restarting.timelines.counts('web').total).toBe(steady.store.instances('web').run().value.length)
  }
  expect(seen.size).toBe(8)
  expect(restarting.store.hash()).toBe(steady.store.hash())
  expect(restarting.store.usage()).toEqual(steady.store.usage())
  expect(
    Buffer.concat([...restarting.store.snapshot()]).equals(Buffer.concat([...steady.store.snapshot()])),
  ).toBe(true)
})

test.each([[], [instance('web-2', 'passing')]])(
  'flapping ends when the clock is set back far: %#',
  (...others) => {
    const [passing, failing] = [instance('web-1', 'passing'), instance('web-1', 'critical')]
    const world = new World(...others, passing)
    world.states(failing, 1, passing, 1, failing, 1, passing, 1, failing, 1, passing)
    expect(
      world.states(-60, -8 * 3_600, failing, 1, passing).filter((each) => each === 'flapping'),
    ).toHaveLength(1)
    expect(world.state()).toBe('passing')
  },
)
