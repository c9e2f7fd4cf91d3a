/** An incident happens while nobody watches. Somebody who opens the page afterwards finds out all about it. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const management = '11111111-1111-4111-8111-111111111111'
const cluster = new TestCluster(net, [
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${management}", default = "${management}" } }`,
])
const services = ['cart', 'orders', 'pay']
const key = 'shop/database.yaml'
const settings = (pool: number) => `host: db-1\npool: ${pool}\ntimeout: 2s\n`
let page: Page
/** Survives the incident. */
let agent: AgentProcess
let killed: AgentProcess

async function tokenFor(Description: string, Rules: string): Promise<string> {
  const { ID } = JSON.parse(await agent.put('/v1/acl/policy', { Name: crypto.randomUUID(), Rules }))
  return JSON.parse(await agent.put('/v1/acl/token', { Description, Policies: [{ ID }] })).SecretID
}

async function report(Status: string, Output = ''): Promise<void> {
  for (const Service of services) {
    const Check = { CheckID: Service, ServiceID: Service, Name: 'HTTP', Status, Output }
    await agent.put('/v1/catalog/register', {
      Node: 'app-1',
      Address: '10.0.0.1',
      Service: { Service },
      Check,
    })
  }
}

async function stageIncident(): Promise<void> {
  await cluster.start()
  killed = await cluster.leader()
  const others = cluster.servers.filter((server) => server !== killed)
  agent = others[0] as AgentProcess
  await eventually('the history has begun', () => agent.get('/v1/health/history'))
  const rules =
    'key_prefix "" { policy = "write" } service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }'
  const deploy = await tokenFor('deploy <b>job</b>', rules)
  const storefront = await tokenFor('storefront', rules)
  await agent.put(`/v1/kv/${key}`, settings(40))
  await report('passing')

  await agent.put(`/v1/kv/${key}?token=${deploy}`, settings(4))
  for (const path of [`kv/${key}`, 'health/service/pay', 'health/service/paymnets'])
    await agent.get(`/v1/${path}?token=${storefront}`)
  await report('critical', 'no free <i>connection</i>')
  await killed.kill()
  await cluster.leader(others)
  await agent.put(`/v1/kv/${key}`, settings(40))
  await report('passing')
}

pageForEachTest(
  { start: stageIncident, stop: () => cluster.stop(), output: () => cluster.output() },
  (opened) => (page = opened),
)

const open = (view = '') => page.goto(`http://${agent.host}:8500/ui/${view}`)
const events = () => page.locator('.events li')

test('the overview names what has failed and recovered, and for how long it has been well', async () => {
  await open()
  for (const name of services) {
    const row = page.locator('.failures li', { hasText: name })
    await row.getByText(/^Passing for/).waitFor()
    await row.getByTitle('down or gone').waitFor()
  }
})

test('the timeline has the change, the failures, the election and the repair in their order', async () => {
  await open('timeline')
  const story = [
    'pay on app-1 recovered',
    `${key} was changed`,
    `(?!${killed.name})consul-\\d became the leader`,
    ...services.toReversed().map((name) => `${name} on app-1 became criticalHTTP: no free <i>connection</i>`),
    `${key} was changedby deploy <b>job</b>`,
    `${killed.name} became the leader`,
  ]
  const order = new RegExp(story.join('.*'))
  await eventually('all events are there', async () => order.test((await events().allTextContents()).join()))
  const failure = events().filter({ hasText: 'pay on app-1 became critical' })
  const [recorded] = await agent.get<{ Time: string }[]>('/v1/health/history?service=pay&filter=To==critical')
  expect(Date.parse((await failure.locator('time').getAttribute('datetime')) ?? '')).toBe(
    Date.parse(recorded?.Time ?? ''),
  )

  await page.getByRole('searchbox').fill('deploy')
  await eventually('one event is left', async () => (await events().count()) === 1)
  await events().getByRole('link', { name: key }).click()
  const version = page.locator('.history li', { hasText: 'Written by deploy <b>job</b>' })
  await version.waitFor()
  expect(await version.locator('.removed, .added, del, ins').allTextContents()).toEqual([
    '- pool: 40\n',
    '40',
    '+ pool: 4\n',
    '4',
  ])
})

test('the page shows who used the service and the bad value, and who asks for a wrong name', async () => {
  const reader = page.locator('.consumers tr', { hasText: 'storefront' })
  await open('services/pay')
  await reader.getByText(agent.name).waitFor()
  await open(`kv/${key}`)
  await reader.getByText('outdated').waitFor()
  await open()
  await reader.getByText('paymnets').waitFor()
  // The page itself is no consumer. Without a token of its own, it cannot know whether the empty list is complete.
  await open('services/cart')
  await page.getByText('There may be consumers that you cannot see').waitFor()
})

test('a token that may read one service sees its past, and nothing else', async () => {
  const secret = await tokenFor(
    'little',
    'service "pay" { policy = "read" } node "app-1" { policy = "read" }',
  )
  await page.addInitScript(`sessionStorage.setItem('proconsul-token', '${secret}')`)
  await open('timeline')
  await events().getByText('pay on app-1 became critical').waitFor()
  await page.getByText('permission to see all events').waitFor()
  expect((await events().allTextContents()).join()).not.toMatch(/cart|orders|shop\/|leader/)
  await open('services/pay')
  await page
    .locator('.rows')
    .getByText(/^Passing for/)
    .waitFor()
  expect(await page.getByRole('alert').count()).toBe(0)
})

test('without a leader, the past is still there', async () => {
  await cluster.servers.find((server) => server !== agent && server !== killed)?.kill()
  await open('timeline')
  await page.getByRole('status').getByText('No leader').waitFor()
  await page.reload()
  await events().getByText('deploy <b>job</b>').waitFor()
  await events().getByText('pay on app-1 became critical').waitFor()
})
