/** Who gets paged for hosts, zones, losses and planned work. */
import { expect, test } from 'vitest'
import type { RegisterCommand } from '../../../src/state/commands/command.ts'
import type { Command } from '../../../src/state/index.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { check, crash, instance, limitTo, removal } from '../history/world.ts'
import { PagedWorld } from './paged-world.ts'
import { node, times } from './world.ts'

const quick = { for: '5s' }
const up = (id: string, host = 'n1'): Command => instance(id, 'passing', { node: host })
const down = (id: string): Command => instance(id, 'critical')
const leave = (serviceId: string): Command => removal({ serviceId })
const maintain = (serviceId: string): Command =>
  check({
    id: serviceId ? `_service_maintenance:${serviceId}` : '_node_maintenance',
    serviceId,
    status: 'critical',
  })

test('a dead host with 40 services pages once, even when it is removed', async () => {
  const world = new PagedWorld(quick)
  const services = times(40, (at) => [up(`s${at}-1`)])
  expect(await world.pagesDuring(...services, node('critical'), 30, removal({}), 30)).toEqual([
    '[CRITICAL] dc1: node n1, with 40 services (40 down)',
  ])
  await world.pagesDuring(...services.slice(1), 30)
  expect(world.open).toHaveLength(1)
  await world.pagesDuring(up('s0-1'), 30)
  expect([world.open, world.pages.length]).toEqual([[], 1])
})

test('a lost zone of 100 hosts pages once, and resolves with its last host', async () => {
  const world = new PagedWorld()
  const hosts = times(100, (at) => [`h${at}`])
  world.write(
    limitTo(5_000_000),
    ...hosts.flatMap((host, at) => times(12, (more) => [up(`s${at + more}-1`, host)])),
  )
  const failures = hosts.flatMap((host, at) => [node('critical', host), Number(at % 12 === 11)])
  expect(await world.pagesDuring(...failures, 50)).toHaveLength(1)
  expect(world.attempts.length).toBeLessThan(5)
  await world.pagesDuring(...hosts.map((host) => node('passing', host)), 40)
  expect(world.open).toEqual([])
})

test('a host that fails again pages although a job has kept its alert open', async () => {
  const world = new PagedWorld(quick)
  await world.pagesDuring(up('shop-1'), up('job-1'), node('critical'), 20, down('job-1'), node('passing'), 30)
  expect(await world.pagesDuring(node('critical'), 20)).toHaveLength(1)
})

test.each(['an election', 'a restore'])(
  '%s during an outage repeats no page, and hides no later one',
  async (event) => {
    const world = new PagedWorld(quick)
    world.write(up('web-1'), up('web-2'))
    const backup = [...world.state.snapshot()]
    expect(await world.pagesDuring(down('web-1'), 20, down('web-2'), 20)).toHaveLength(2)
    if (event === 'an election') world.elect()
    else world.restore(backup)
    expect(await world.pagesDuring(3, down('web-1'), down('web-2'), 30, up('web-2'), 20)).toEqual([])
    expect(await world.pagesDuring(down('web-2'), 20, up('web-1'), up('web-2'), 30)).toHaveLength(1)
    expect(world.open).toEqual([])
  },
)

test('an outage pages although the filter hides the node of the last loss', async () => {
  const world = new PagedWorld({ ...quick, filter: 'Node != n2' })
  const hidden = { ...crash('web-2'), node: 'n2' } as Command
  expect(await world.pagesDuring(up('web-1'), up('web-2', 'n2'), crash('web-1'), 1, hidden, 20)).toEqual([
    '[GONE] dc1: web has no instance',
  ])
})

test('most instances that fail and are removed sooner than `for` are lost capacity', async () => {
  const lost = ['web-2', 'web-3', 'web-4']
  const steps = [up('web-1'), ...lost.map((id) => up(id)), 5, ...lost.map(down), 2, ...lost.map(leave), 20]
  expect(await new PagedWorld(quick).pagesDuring(...steps)).toEqual([
    '[CRITICAL] dc1: web has lost capacity, 1 of 1 healthy',
  ])
})

const stoppedSidecar: RegisterCommand = {
  type: 'register',
  node: aNode({ name: 'n1' }),
  skipNodeUpdate: false,
  service: aService({
    id: 'web-1-sidecar-proxy',
    name: 'web-sidecar-proxy',
    kind: 'connect-proxy',
    proxy: { destinationServiceName: 'web', destinationServiceId: 'web-1' } as never,
  }),
  checks: [aCheck({ id: 'listens', serviceId: 'web-1-sidecar-proxy', status: 'critical' })],
}

test.each([
  ['ends', [removal({ checkId: '_service_maintenance:web-1' })]],
  ['is replaced by a new registration', [leave('web-1'), up('web-1')]],
])("a failing sidecar pages only when its instance's maintenance %s", async (_, steps) => {
  const world = new PagedWorld(quick)
  expect(await world.pagesDuring(up('web-1'), maintain('web-1'), stoppedSidecar, 30, ...steps, 4)).toEqual([])
  expect(await world.pagesDuring(10)).toEqual(['[CRITICAL] dc1: web (sidecar) is down, 0 of 1 healthy'])
})

test.each([
  { serviceId: '', code: 'catalog-refuses', isServer: false, affectedCount: 1, pages: 0 },
  { serviceId: '', code: 'catalog-refuses', isServer: true, affectedCount: 1, pages: 1 },
  { serviceId: 'web-1', code: 'proxy-disconnected', isServer: false, affectedCount: 1, pages: 0 },
  { serviceId: 'web-1', code: 'proxy-disconnected', isServer: false, affectedCount: 2, pages: 1 },
] as const)('a condition during maintenance: %j', async ({ serviceId, code, pages, ...report }) => {
  const world = new PagedWorld({ ...quick, conditions: true })
  world.conditions = [{ code, severity: 'action', nodes: [{ node: 'n1', message: '', ...report }] }]
  expect(await world.pagesDuring(up('web-1'), maintain(serviceId), stoppedSidecar, 20)).toHaveLength(pages)
})

test('a sidecar with an ID of its own does not keep the maintenance of a replaced instance', async () => {
  const sidecar = {
    ...stoppedSidecar,
    service: aService({ ...stoppedSidecar.service, id: 'envoy' }),
    checks: [aCheck({ id: 'listens', serviceId: 'envoy', status: 'critical' })],
  }
  const world = new PagedWorld(quick)
  expect(await world.pagesDuring(up('web-1'), maintain('web-1'), sidecar, 30)).toEqual([])
  expect(await world.pagesDuring(leave('web-1'), up('web-1'), 20)).toHaveLength(1)
})

test('a gradual scale-in pages nobody, although each instance fails before it leaves', async () => {
  const steps = times(3, (at) => [down(`web-${at}`), 2, leave(`web-${at}`), 60])
  expect(
    await new PagedWorld(quick).pagesDuring(...times(5, (at) => [up(`web-${at}`)]), 5, ...steps),
  ).toEqual([])
})

test('an outage that is down and gone in turn pages once', async () => {
  const rounds = times(6, (at) => [down(`web-${at}`), 15, leave(`web-${at}`), 15])
  expect(await new PagedWorld(quick).pagesDuring(...rounds)).toHaveLength(1)
})

test.each([
  ['cleanly', [leave('web-4')]],
  ['with a failing check', [down('web-4'), 2, leave('web-4')]],
])('after a blue/green deployment, an instance that is scaled in %s pages nobody', async (_, scaleIn) => {
  const blue = (step: (id: string) => Command) => times(4, (at) => [step(`web-${at}`)])
  const all = times(8, (at) => [up(`web-${at}`)])
  const steps = [...all, 30, ...blue(down), 2, ...blue(leave), 300, ...scaleIn, 30]
  expect(await new PagedWorld(quick).pagesDuring(...steps)).toEqual([])
})

const group = (name: string, size: number, step: (id: string) => Command): Command[] =>
  times(size, (at) => [step(`web-${name}${at}`)])
const lose = (name: string, size: number) => [...group(name, size, down), 2, ...group(name, size, leave)]
const deployment = [...group('blue', 6, up), 90, ...group('green', 3, up), 30]

test.each([
  ['together', lose('blue', 6)],
  ['one by one', times(6, (at) => [down(`web-blue${at}`), 2, leave(`web-blue${at}`), 6])],
])('a deployment with fewer instances pages nobody if the old ones fail and leave %s', async (_, steps) => {
  const world = new PagedWorld(quick)
  expect(await world.pagesDuring(...deployment, ...steps, 30)).toEqual([])
  world.elect()
  expect(await world.pagesDuring(700)).toEqual([])
})

test.each([
  ['are the new ones', [...deployment, ...lose('blue', 6), 90, ...lose('green', 2)]],
  [
    'include the newest',
    [...group('blue', 4, up), 90, up('web-new0'), 30, ...lose('blue', 3), ...lose('new', 1)],
  ],
  ['started with the survivor', [...group('blue', 3, up), 5, up('web-new0'), 30, ...lose('blue', 3)]],
  ['fail long after a deployment', [...deployment, 600, ...lose('blue', 6)]],
])('most instances are lost capacity if they %s', async (_, steps) => {
  expect(await new PagedWorld(quick).pagesDuring(...steps, 30)).toEqual([
    expect.stringContaining('web has lost capacity'),
  ])
})
