import { expect, onTestFinished, test } from 'vitest'
import { runSteps } from '../../../src/base/steps.ts'
import { alertEvents } from '../../../src/features/notifications/alerts.ts'
import { limits } from '../../../src/features/notifications/capacity.ts'
import { compileFilter } from '../../../src/features/notifications/filter.ts'
import { countAlerts } from '../../../src/features/notifications/list-alerts.ts'
import { overtakers, splitByBacklog } from '../../../src/features/notifications/overtaking.ts'
import type { Message, Outgoing } from '../../../src/features/notifications/records.ts'
import { viewOf } from '../../../src/features/notifications/view.ts'
import { denied, type Authorizer } from '../../../src/ports/access.ts'
import type { Command } from '../../../src/state/index.ts'
import { check, instance, removal } from '../history/world.ts'
import { node, silence, watchOf, World } from './world.ts'

const allowed: Authorizer = {
  id: 'all',
  allows: () => true,
  allowsAllBelow: () => true,
  allowsAnyRecord: () => true,
}

function everywhere(world: World, ...commands: Command[]): void {
  world.write(...commands)
  for (const name of ['dev', 'prod']) world.writeIn(name, ...commands)
}

async function healthy(fields: object = {}): Promise<World> {
  const world = new World(fields)
  everywhere(world, node('passing'), instance('web-1', 'passing'))
  expect(await world.after(40)).toEqual([])
  return world
}

const titles = async (world: World) => (await world.read(60)).map((text) => text.split('\n')[0])
const room = { bytesMax: 4_000, bytesOf: (text: string) => text.length }
const view = (message: Outgoing) =>
  viewOf(message, { datacenter: 'dc1', validUntil: 0, uiUrl: '/ui/', room, isShort: false })
const pages = async (world: World) =>
  (await world.messagesAfter(60)).flatMap((each) => alertEvents(each, each.alerts?.resolves ?? [])).map(view)

test('a recovery in dev resolves only the alert of dev, also after an election', async () => {
  const world = await healthy({ format: 'pagerduty' })
  everywhere(world, instance('web-1', 'critical'))
  const opened = await pages(world)
  expect(opened.map(({ Title, Link }) => [Title, Link])).toEqual([
    ['[CRITICAL] dc1: web is down, 0 of 1 healthy', '/ui/services/web?dc=dc1'],
    ['[CRITICAL] dc1/dev: web is down, 0 of 1 healthy', '/ui/services/web?dc=dc1&ns=dev'],
    ['[CRITICAL] dc1/prod: web is down, 0 of 1 healthy', '/ui/services/web?dc=dc1&ns=prod'],
  ])
  expect(JSON.stringify(opened[0])).not.toContain('Namespace')
  expect(new Set(opened.map(({ DedupKey }) => DedupKey)).size).toBe(3)
  world.elect([watchOf({ format: 'pagerduty' })])
  world.writeIn('dev', instance('web-1', 'passing'))
  expect(await pages(world)).toMatchObject([{ IsRecovery: true, DedupKey: opened[1]?.['DedupKey'] }])
})

test('a dead host pages once, and its slow return to one namespace does not page again', async () => {
  const world = await healthy({ format: 'pagerduty', recovery_for: '0s' })
  everywhere(world, node('critical'))
  const opened = await pages(world)
  expect(opened).toMatchObject([
    {
      Title: '[CRITICAL] dc1: node n1 (default, dev, prod), with 3 services (3 down)',
      Count: 4,
      Link: '/ui/nodes/n1?dc=dc1',
    },
  ])
  expect(opened[0]?.['Text']).toContain('prod/web: down, 0 of 1 healthy')
  world.write(node('passing'))
  expect(await world.after(10)).toEqual([])
  everywhere(world, node('passing'))
  expect(await pages(world)).toMatchObject([{ IsRecovery: true, DedupKey: opened[0]?.['DedupKey'] }])
})

test.each([{ namespace: 'prod' }, { filter: 'Namespace == prod' }])(
  '%o sees only prod and its hosts',
  async (fields) => {
    const world = await healthy(fields)
    everywhere(world, node('critical'))
    expect((await world.messagesAfter(60)).map(view)).toMatchObject([
      { Title: '[CRITICAL] dc1/prod: node n1, with 1 service (1 down)', Count: 2 },
    ])
  },
)

test('a host that fails in only one namespace is reported there', async () => {
  const world = await healthy()
  world.writeIn('dev', node('critical'))
  expect(await world.after(60)).toEqual(['failure: n1 critical, web-1 critical'])
})

test('external nodes of one name share neither alerts nor silences', async () => {
  const world = await healthy()
  world.write(silence({ node: 'db' }))
  everywhere(world, check({ id: 'ping', name: 'ping', serviceId: '', status: 'passing' }, 'db'))
  everywhere(world, check({ id: 'ping', name: 'ping', serviceId: '', status: 'critical' }, 'db'))
  expect(await titles(world)).toEqual(
    ['dev', 'prod'].map((name) => `[CRITICAL] dc1/${name}: check "ping" on node db`),
  )
})

test("the silence of an agent's node in default covers every namespace", async () => {
  const world = await healthy()
  world.write(silence({ node: 'n1' }))
  everywhere(world, node('critical'))
  expect(await titles(world)).toEqual([])
})

test('other silences cover only their own namespace', async () => {
  const world = await healthy()
  world.write(silence({ service: 'web' }))
  world.writeIn('dev', silence({ node: 'n1' }))
  everywhere(world, instance('web-1', 'critical'))
  expect(await titles(world)).toEqual(['[CRITICAL] dc1/prod: web is down, 0 of 1 healthy'])
})

test('a new namespace is covered, and its alerts close when it is deleted', async () => {
  const world = await healthy({ format: 'pagerduty' })
  world.writeIn('beta', instance('web-1', 'passing'), instance('web-1', 'critical'))
  const [opened] = await pages(world)
  world.namespaces.delete('beta')
  expect(await pages(world)).toMatchObject([
    { Title: '[CLOSED] dc1/beta: web has no instance', DedupKey: opened?.['DedupKey'] },
  ])
  expect(world.notifier.status()).toMatchObject([{ Announced: 0 }])
})

test('a token reports where it may read, and raises a condition for the rest', async () => {
  const world = await healthy()
  world.authorizerOf = async () => ({ ...denied, in: (name) => (name === 'dev' ? allowed : denied) })
  everywhere(world, instance('web-1', 'critical'))
  expect(await titles(world)).toEqual(['[CRITICAL] dc1/dev: web is down, 0 of 1 healthy'])
  expect(world.notifier.conditions()).toEqual([
    { code: 'notifications-limited', message: expect.stringContaining('cannot read namespace prod') },
  ])
})

test.each([
  ['Namespace != prod', false],
  ['Namespace == dev and Status == critical', false],
  ['not (Namespace == prod or ServiceName == web)', false],
  ['Namespace not matches "^pro"', false],
  ['dev in Namespaces', false],
  ['Namespace != prod or Status == critical', true],
  ['not (Namespace == prod and ServiceName == web)', true],
  ['Namespace != dev', true],
])('the filter %s needs rights in prod: %s', async (filter, isLimited) => {
  const world = await healthy({ filter })
  world.authorizerOf = async () => ({ ...allowed, in: (name) => (name === 'prod' ? denied : allowed) })
  await world.after(600)
  expect(world.codes).toEqual(isLimited ? ['notifications-limited'] : [])
})

test('a filter on Namespaces does not exclude default, in which the hosts of other namespaces fail', () => {
  const filter = compileFilter('dev in Namespaces')
  expect(['default', 'dev', 'prod'].filter((name) => filter.excludes(name))).toEqual(['prod'])
})

test('a watch for a missing namespace raises a condition', async () => {
  expect((await healthy({ namespace: 'prd' })).codes).toEqual(['notifications-limited'])
})

test.each([
  ['Namespace == prd', ['notifications-limited']],
  ['Namespace == prod or Namespace == default', []],
  ['prd in Namespaces', ['notifications-limited']],
  ['Namespace != preview', []],
])('the filter %s raises %j', async (filter, codes) => {
  const world = await healthy({ filter })
  await world.after(60)
  expect(world.codes).toEqual(codes)
})

test('a further failure during an outage joins the alert of its own namespace', async () => {
  const world = await healthy({ format: 'pagerduty' })
  world.writeIn('dev', node('critical'))
  const [ofDev] = await pages(world)
  world.writeIn('prod', instance('web-1', 'critical'))
  await pages(world)
  world.writeIn('dev', instance('web-1', 'critical'))
  expect(await pages(world)).toMatchObject([{ DedupKey: ofDev?.['DedupKey'] }])
})

test('a minimum of instances applies only where the service has been', async () => {
  const world = await healthy({ filter: 'ServiceName == web and Healthy < 1' })
  world.writeIn('empty')
  world.writeIn('prod', removal({ serviceId: 'web-1' }))
  expect(await titles(world)).toEqual(['[CRITICAL] dc1/prod: web has no instance'])
})

test('a condition whose report has no parts is reported once, and again when it reaches another namespace', async () => {
  const world = await healthy({ conditions: true })
  for (const namespaceCount of [1, 2]) {
    const nodes = [{ node: 's1', isServer: true, message: 'full', namespaceCount }]
    world.conditions = [{ code: 'namespace-full', severity: 'action', nodes }]
    expect(await titles(world)).toEqual(['[CRITICAL] dc1: namespace-full on s1'])
  }
})

test('each missing namespace pages, and its alert is listed in default', async () => {
  const world = await healthy({ conditions: true })
  const parts: { namespace: string; message: string }[] = []
  for (const namespace of ['gone', 'lost']) {
    parts.push({ namespace, message: 'missing' })
    const nodes = [{ node: 's1', isServer: true, message: 'missing', namespaceCount: parts.length, parts }]
    world.conditions = [{ code: 'namespace-missing', severity: 'action', nodes }]
    expect(await titles(world)).toEqual([`[CRITICAL] dc1/${namespace}: namespace-missing on s1`])
  }
  expect([...(await runSteps(countAlerts(world.state, undefined)))]).toEqual([['default', 2]])
})

test('a queue that dev has filled still takes the outage of prod', async () => {
  const world = await healthy({ for: '0s' })
  world.isReceiverDown = true
  for (let at = 0; at < limits.queuedMessages + 5; at++) {
    world.writeIn('dev', instance(`s${at}-1`, 'passing'), instance(`s${at}-1`, 'critical'))
    await world.after(2)
  }
  for (const status of ['critical', 'passing'] as const) {
    world.writeIn('prod', instance('web-1', status))
    await world.after(10)
  }
  expect(world.notifier.status()).toMatchObject([{ Queued: limits.queuedMessages + 2 }])
  world.isReceiverDown = false
  expect(await world.after(60)).toContain('failure: web-1 critical')
})

test('prod is announced while dev is at the limit of open failures', async () => {
  const { announced } = limits
  onTestFinished(() => void (limits.announced = announced))
  limits.announced = 20
  const world = await healthy({ for: '0s' })
  for (let at = 0; at < 25; at++) {
    world.writeIn('dev', instance(`s${at}-1`, 'passing'), instance(`s${at}-1`, 'critical'))
    await world.after(2)
  }
  world.writeIn('prod', instance('web-1', 'critical'))
  expect(await titles(world)).toEqual(['[CRITICAL] dc1/prod: web is down, 0 of 1 healthy'])
  expect(world.notifier.status()).toMatchObject([{ Announced: 21 }])
})

/** Queues one message for each failure, and returns what the receiver gets once it is back. */
async function backlog(failures: readonly string[]): Promise<readonly string[]> {
  const world = await healthy({ for: '0s' })
  world.isReceiverDown = true
  for (const name of failures) {
    world.writeIn(name.slice(0, -1), instance(`${name}-1`, 'passing'), instance(`${name}-1`, 'critical'))
    await world.after(2)
  }
  world.isReceiverDown = false
  return (await world.messagesAfter(60)).map(({ changes }) => changes[0]!.serviceName)
}

test('prod overtakes the backlogs of others, which keep their order and half of the turns', async () => {
  const queued = ['dev', 'beta'].flatMap((name) => [1, 2, 3, 4, 5].map((at) => name + at))
  const sent = await backlog([...queued, 'prod1', 'prod2'])
  expect(sent.slice(0, 4).toSorted()).toEqual(['dev1', 'dev2', 'prod1', 'prod2'])
  expect(sent.indexOf('prod2') - sent.indexOf('prod1')).toBe(2)
  expect(sent.filter((name) => !name.startsWith('prod'))).toEqual(queued)
})

/** The host dies while messages about `web` in the namespace `noisy` are queued. */
async function deadHostBehind(noisy: string, count: number, fields: object = {}): Promise<World> {
  const world = await healthy({ for: '0s', ...fields })
  world.isReceiverDown = true
  for (let at = 2; at < count + 2; at++) {
    const commands = [instance(`web-${at}`, 'passing'), instance(`web-${at}`, 'critical')]
    if (noisy === 'default') world.write(...commands)
    else world.writeIn(noisy, ...commands)
    await world.after(2)
  }
  everywhere(world, node('critical'))
  await world.after(2)
  world.isReceiverDown = false
  return world
}

test.each(['dev', 'default'])(
  'a dead host reaches prod before a backlog about its service in %s',
  async (noisy) => {
    const sent = await (await deadHostBehind(noisy, 8)).messagesAfter(60)
    const namespaces = sent.map(({ changes }) => changes.map(({ namespace = 'default' }) => namespace))
    expect(namespaces.findIndex((each) => each.includes('prod'))).toBeOneOf([0, 1])
    expect(sent).toHaveLength(10)
    expect(new Set(namespaces.at(-1))).toEqual(new Set([noisy]))
    expect(view(sent.at(-1)!)['Text']).toContain('web: down')
  },
)

test('a dead host stays one message behind a short queue', async () => {
  expect(await (await deadHostBehind('dev', 2)).messagesAfter(60)).toHaveLength(3)
})

test.each([200, 8])(
  "both parts of a dead host's message share one alert in a queue for %i",
  async (limit) => {
    const { queuedMessages } = limits
    onTestFinished(() => void (limits.queuedMessages = queuedMessages))
    limits.queuedMessages = limit
    const world = await deadHostBehind('dev', 8, { format: 'pagerduty', recovery_for: '0s' })
    const parts = (await pages(world)).filter(({ Link }) => JSON.stringify(Link).includes('/nodes/n1'))
    const DedupKey = parts[0]?.['DedupKey']
    expect(parts).toMatchObject([{ DedupKey }, { DedupKey }])
    everywhere(world, node('passing'))
    expect(await pages(world)).toContainEqual(expect.objectContaining({ IsRecovery: true, DedupKey }))
  },
)

function message(services: readonly string[], alert: string, resolves: readonly string[] = []): Message {
  const changes = services.map((each) => {
    const [namespace, serviceName] = each.split('/')
    return { namespace, serviceName, node: 'n1', alert }
  })
  return { changes, alerts: { page: '', resolves } } as unknown as Message
}

test.each([
  ['only the name of a service', message(['prod/web'], 'c'), true],
  ['one of its namespaces', message(['prod/web', 'dev/cart'], 'c'), true],
  ['its only namespace', message(['dev/cart'], 'c'), false],
  ['a service', message(['prod/web', 'dev/db'], 'c'), false],
  ['an alert', message(['prod/web'], 'b'), false],
  ['an alert that it resolves', message(['prod/web'], 'c', ['b']), false],
])('a message that shares %s with a backlog', (_, last, overtakes) => {
  const queue = [message(['dev/web'], 'a'), message(['dev/db'], 'b'), last]
  expect(overtakers(queue)).toEqual(overtakes ? [last] : [])
})

test.each([
  ['one namespace has a backlog', ['dev/web'], 'n1', 2],
  ['the backlog is about another service', ['dev/db'], 'n1', 1],
  ['no namespace is quiet', ['dev/web', 'prod/db'], 'n1', 1],
  ['the parts would have different keys', ['dev/web'], 'n2', 1],
])('the number of parts if %s', (_, queued, nodeOfDev, count) => {
  const queue = Array.from({ length: 5 }, () => message(queued, 'a'))
  const changes = message(['prod/web', 'dev/web'], 'b').changes.map((change) => ({
    ...change,
    node: change.namespace === 'dev' ? nodeOfDev : 'n1',
    isInherited: true,
    isOfHost: true as const,
  }))
  expect(splitByBacklog(changes, queue)).toHaveLength(count)
})

test.each([true, false])(
  "an external node with an agent's name has its own alert; the host is silenced: %s",
  async (isSilenced) => {
    const world = await healthy()
    if (isSilenced) world.write(silence({ node: 'n1' }))
    for (const status of ['passing', 'critical'] as const) {
      const ping = check({ id: 'ping', name: 'ping', serviceId: '', status }, 'n1')
      world.write(ping)
      world.writeIn('beta', ping)
    }
    expect(await titles(world)).toContain('[CRITICAL] dc1/beta: check "ping" on node n1')
  },
)
