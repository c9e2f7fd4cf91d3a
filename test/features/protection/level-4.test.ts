/** The rules of release 0.4.0, and the step from them to those of today. */
import { createHash } from 'node:crypto'
import { expect, test } from 'vitest'
import { floorLevel } from '../../../src/domain/format-level.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { protections } from '../../../src/features/protection/records.ts'
import type { Command } from '../../../src/state/index.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { registryWorld } from '../../support/api-world.ts'
import { newStore } from '../../support/new-store.ts'
import { World } from './world.ts'

const minute = 60_000

test('a log of level 4 gives the states that it gave in release 0.4.0', () => {
  const random = seededRandom(4)
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)] as T
  const store = newStore()
  const digest = createHash('sha256')
  store.apply(1, { type: 'raise-format-level', level: 4 })
  for (let index = 2; index < 3_000; index++) {
    const node = pick(['a', 'b', 'c', 'd', 'e'])
    const status = pick(['passing', 'passing', 'warning', 'critical'] as const)
    const service = aService({ port: random.below(20) === 0 ? 81 : 80 })
    const checks = [aCheck({ serviceId: service.id, status })]
    const register = {
      type: 'register',
      node: aNode({ name: node }),
      skipNodeUpdate: false,
      service,
      checks,
    } as const
    const policy = { threshold: pick([0.5, 0.85, 1]), windowMs: 1_000, durationMs: 1_000 }
    const step = pick([
      { kind: pick(['start', 'expire'] as const), nowMs: index },
      { kind: pick(['recover', 'resume'] as const) },
      { kind: 'forget', upTo: Math.max(1, index - 5) },
    ] as const)
    const command = pick<Command>([
      ...Array.from({ length: 6 }, () => register),
      { type: 'deregister', node, serviceId: '', checkId: '' },
      { type: 'set-protection', service: 'web', policy: random.below(8) === 0 ? undefined : policy },
      { type: 'advance-protection', service: 'web', step },
      { type: 'advance-protection', service: 'web', step },
    ])
    digest.update(JSON.stringify([store.apply(index, command), store.hash(), store.instances('web').run()]))
    if (index % 100 === 0) for (const chunk of store.snapshot()) digest.update(chunk)
  }
  expect(digest.digest('hex')).toBe('b05a40c38db9d86dff81df58bfed6f700b94c0ecbaefa87f990d152721db0b62')
})

/** The data that a leader of 0.4.0 has left. No leader runs until the level has risen. */
function atLevel4(nodes: string, threshold = 0.5): World {
  const world = new World(registryWorld({ level: 4 }))
  world.depose()
  world.meta = { 'protect-threshold': String(threshold) }
  world.set(nodes, 'passing')
  const policy = { threshold, windowMs: minute, durationMs: 15 * minute }
  world.server.registry.apply({ type: 'set-protection', service: 'web', policy })
  return world
}

function startProtection({ server: { registry } }: World): void {
  const step = { kind: 'start', nowMs: registry.nowMs() } as const
  registry.apply({ type: 'advance-protection', service: 'web', step })
}

async function raise(world: World): Promise<void> {
  const { registry } = world.server
  registry.apply({ type: 'raise-format-level', level: floorLevel })
  world.elect()
  await world.pass()
  expect(registry.state.table(protections).rows().get('web')?.tally).toBeDefined()
}

test('a protection whose instances have recovered ends, and its failed instances are forgotten', async () => {
  const world = atLevel4('abcd')
  world.set('abcd', 'critical')
  startProtection(world)
  world.set('ab', 'passing')
  await raise(world)
  expect(await world.passing()).toBe('ab')
  world.set('ab', 'critical')
  expect(await world.passing()).toBe('ab')
})

test('a protection carries on when the level rises, with its time limit and the new rules', async () => {
  const world = atLevel4('abcd')
  world.set('abcd', 'critical')
  startProtection(world)
  await world.pass(10 * minute)
  await raise(world)
  expect(await world.passing()).toBe('abcd')
  world.set('w', 'passing')
  expect(await world.passing()).toBe('bcdw')
  await world.pass(5 * minute)
  expect(await world.passing()).toBe('w')
})

test('one that a warning has started lets the dead instance go, and keeps the one that warns', async () => {
  const world = atLevel4('abc')
  world.set('a', 'critical')
  world.set('b', 'warning')
  expect(await world.passing()).toBe('abc')
  await raise(world)
  expect(await world.passing()).toBe('bc')
})

test('instances from before the rise are not new, and replace none', async () => {
  const world = atLevel4('abc', 1)
  await raise(world)
  world.set('a', 'critical')
  expect(await world.passing()).toBe('abc')
})
