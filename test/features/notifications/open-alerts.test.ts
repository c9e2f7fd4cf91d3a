/** The list of open alerts agrees with what receivers got, and hides what the token may not read. */
import { expect, test } from 'vitest'
import { Usage } from '../../../src/access/usage.ts'
import { runSteps } from '../../../src/base/steps.ts'
import { ledgerOf } from '../../../src/features/notifications/ledger.ts'
import { openAlerts, type OpenAlert } from '../../../src/features/notifications/open-alerts.ts'
import {
  changeOf,
  messageKey,
  type Failure,
  type Message,
} from '../../../src/features/notifications/records.ts'
import { aclWorld, type AclWorld } from '../../support/acl-world.ts'
import { crash, instance } from '../history/world.ts'
import { during, node, watchOf, World } from './world.ts'

async function alertsIn({ state }: World): Promise<readonly OpenAlert[]> {
  const { announced, queue } = ledgerOf(state)
  return (await runSteps(openAlerts({ announced: announced.all(), queue: queue.all() }, 'dc1', 10))).alerts
}

const failing = instance('web-1', 'critical', { output: 'timeout' })

test.each([
  ['a failed check', failing, { Kind: 'service', Name: 'web' }],
  ['a crash', crash(), { Kind: 'service', Name: 'web' }],
  ['a failed node', node('critical'), { Kind: 'node', Name: 'n1' }],
])('%s is listed as it was sent, until it recovers', async (_, fault, subject) => {
  const world = new World()
  const healthy = [node('passing'), instance('web-1', 'passing')]
  await during(world, ...healthy, 5, fault, 1)
  expect(await alertsIn(world)).toEqual([])
  const sent = await world.read(90)
  const alerts = await alertsIn(world)
  expect(alerts).toMatchObject([{ ...subject, Status: 'critical', Since: '2027-01-15T08:00:05Z' }])
  expect(alerts[0]?.Messages.map(({ Title, Text }) => `${Title}\n${Text}`)).toEqual(sent)
  await during(world, ...healthy, 180)
  expect(await alertsIn(world)).toEqual([])
})

test('an alert has the health of its last message, and is pending only for the watch that lacks it', async () => {
  const world = new World()
  world.elect([watchOf({ name: 'chat' }), watchOf({ name: 'pager' })])
  await during(world, instance('web-1', 'passing'), instance('web-2', 'passing'), 5, failing, 90)
  world.answer = ({ watch }) => (watch === 'pager' ? new Error('connection refused') : undefined)
  await during(world, instance('web-2', 'critical', { output: 'refused' }), 90)
  const Title = '[CRITICAL] dc1: web is down, 0 of 2 healthy'
  expect(await alertsIn(world)).toMatchObject([
    {
      Since: '2027-01-15T08:00:05Z',
      Messages: [
        { Watch: 'chat', Title, Pending: false },
        { Watch: 'pager', Title, Pending: true },
      ],
    },
  ])
})

const list = 'GET /v1/internal/ui/alerts'
const usual: Failure = {
  node: 'n1',
  serviceId: 'one',
  serviceName: 'shop',
  checkId: 'http',
  checkName: 'HTTP',
  isInherited: false,
  status: 'critical',
  since: 1,
  output: '',
}

async function queue({ registry }: AclWorld, failures: readonly Partial<Failure>[]): Promise<Message> {
  const changes = failures.map((fields) => changeOf({ ...usual, ...fields }))
  const message: Message = { watch: 'chat', sequence: 1, id: 'id', event: 'failure', time: 1, changes }
  await registry.write({ type: 'queue-notification', message })
  return message
}

const namesIn = ({ json }: { json: unknown }): string[] =>
  (json as { Alerts: OpenAlert[] }).Alerts.map(({ Name }) => Name)

test('a blocking query returns when a message is delivered', async () => {
  const world = aclWorld()
  const message = await queue(world, [{}])
  const { json, headers } = await world.ask(list)
  expect(json).toMatchObject({ Alerts: [{ Messages: [{ Pending: true }] }] })
  const timers = world.clock.pending
  const next = world.ask(`${list}?index=${headers['X-Consul-Index']}`)
  await expect.poll(() => world.clock.pending).toBeGreaterThan(timers)
  await world.registry.write({ type: 'edit-notifications', dequeue: [messageKey(message)] })
  expect((await next).json).toMatchObject({ Alerts: [{ Messages: [{ Pending: false }] }] })
})

test('a long list keeps the newest critical alerts, and counts all', async () => {
  const world = aclWorld()
  const many = Array.from({ length: 1_001 }, (_, since) => ({ serviceName: `s${since}`, since }))
  await queue(world, [{ status: 'warning', since: 5_000 }, ...many])
  expect(namesIn(await world.ask(list))).toEqual(
    many
      .slice(1)
      .map(({ serviceName }) => serviceName)
      .reverse(),
  )
  expect((await world.ask(`${list}?count`)).json).toEqual({ Total: 1_002, Alerts: [] })
})

test('a token sees neither names nor output that it may not read', async () => {
  const world = aclWorld()
  const whole = { node: '', serviceId: '' }
  await queue(world, [
    {},
    { node: 'secret-host' },
    { serviceName: 'secret-service' },
    { ...whole, serviceName: 'shop-mail', checkId: '_gone', output: 'on secret-host' },
    {
      ...whole,
      serviceName: '',
      checkId: '_condition:disk',
      checkName: 'disk on secret-host',
      output: '/private',
    },
  ])
  const readWith = async (Name: string, ...rules: string[]) => {
    await world.ask('PUT /v1/acl/policy', { Name, Rules: rules.join('\n') })
    const { json } = await world.ask('PUT /v1/acl/token', { Policies: [{ Name }] })
    return world.ask(list, '', (json as { SecretID: string }).SecretID)
  }
  const [operator, read] = ['operator = "read"', '{ policy = "read" }']
  const catalog = [`node_prefix "" ${read}`, `service_prefix "" ${read}`]
  expect((await world.ask(list)).text).toContain('/private')
  expect((await readWith('dns', ...catalog)).status).toBe(403)

  const team = await readWith('team', operator, `node "n1" ${read}`, `service_prefix "shop" ${read}`)
  expect(namesIn(team).sort()).toEqual(['shop', 'shop-mail'])
  expect(team.json).toMatchObject({ Total: 2 })
  expect(team.text).not.toMatch(/secret|1 more/)
  expect(JSON.stringify(team.headers)).toMatch(/Filtered-By-ACLs/i)

  const onCall = await readWith('on-call', operator, ...catalog)
  expect(namesIn(onCall).sort()).toEqual(['disk', 'secret-service', 'shop', 'shop-mail'])
  expect(onCall.text).not.toContain('/private')
  expect(JSON.stringify(onCall.headers)).not.toMatch(/Filtered-By-ACLs/i)
})

test('trial mode hides neither conditions nor details', async () => {
  const world = aclWorld({}, new Usage(() => {}))
  const whole = { node: '', serviceId: '' }
  await queue(world, [
    { ...whole, serviceName: '', checkId: '_condition:disk', output: '99% full' },
    { ...whole, checkId: '_gone', output: 'out of memory' },
  ])
  const { text } = await world.ask(list)
  for (const output of ['99% full', 'out of memory']) expect(text).toContain(output)
})
