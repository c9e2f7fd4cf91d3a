/** An incident that 20,000 later events bury. The tests build on each other. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest, served } from './browser-page.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 'server', ['-dev'])
let page: Page

function report(Service: string, Node: string, Status: string, checks = 1) {
  const Checks = Array.from({ length: checks }, (_, at) => ({
    CheckID: `${Service}-${at}`,
    ServiceID: Service,
    Name: 'HTTP',
    Status,
  }))
  return agent.put('/v1/catalog/register', { Node, Address: '10.0.0.1', Service: { Service }, Checks })
}

async function writeKeys(folder: string, count: number): Promise<void> {
  for (let from = 0; from < count; from += 100)
    await agent.put(
      '/v1/txn',
      Array.from({ length: 100 }, (_, at) => ({ KV: { Verb: 'set', Key: `${folder}/${from + at}` } })),
    )
}

/** The history has whole seconds. */
async function nextSecond(): Promise<void> {
  const second = Math.floor(Date.now() / 1_000)
  await eventually('the next second begins', () => Date.now() >= (second + 1) * 1_000)
}

async function start(): Promise<void> {
  await agent.start()
  await eventually('the history has begun', () => agent.get('/v1/health/history'))
  for (const node of ['n1', 'n2']) await report('mail', node, 'passing')
  await agent.put('/v1/kv/config/mail/pool', '0')
  await writeKeys('between', 300)
  for (const node of ['n1', 'n2']) await report('mail', node, 'critical')
  await nextSecond()
  await agent.put('/v1/kv/config/mail/pool', '50')
  await report('mail', 'n1', 'passing')
  await writeKeys('after', 1_200)
  for (let round = 0; round < 61; round++) await report('noisy', 'n3', round % 2 ? 'warning' : 'passing', 100)
}

pageForEachTest({ ...served(agent), start }, (opened) => (page = opened))

const open = (view: string) => page.goto(`http://${agent.host}:8500/ui/${view}`)
const event = (text: string | RegExp) => page.locator('.events li', { hasText: text }).first().waitFor()

test('an incident names the change before it began, and not its rollback', async () => {
  await open('')
  await page.locator('.before', { hasText: 'config/mail/pool was created' }).waitFor()
  expect(await page.locator('.before').count()).toBe(1)
})

test('the servers search the timeline, also for the words of its rows, and the URL has the same rows', async () => {
  await open('timeline?kind=keys')
  await event('1,000+ keys were created')
  await page.getByRole('button', { name: 'Load earlier events' }).click()
  await event('config/mail/pool was changed')
  await page.reload()
  await event('config/mail/pool was changed')
  await open('services/mail')
  await page.getByRole('link', { name: 'Open the timeline' }).click()
  await event('mail on n1 recovered')
  await event('config/mail/pool was created')
  for (const [words, row] of [
    ['critical', /mail on .* became critical/],
    ['mail recovered', /mail on n1 recovered/],
    ['leader', /server became the leader/],
  ] as const) {
    await page.getByRole('searchbox').fill('nothing-has-this')
    await page.getByText('No events to show').waitFor()
    await page.getByRole('searchbox').fill(words)
    await event(row)
  }
})

test('once the change is evicted, the page says where the history begins', async () => {
  await nextSecond()
  await writeKeys('flood', 14_000)
  await open('timeline?search=config/mail/pool')
  await page.getByText('No events to show').waitFor()
  await page.getByText(/history begins at these times: .*Keys \(today/).waitFor()
  await open('')
  await page.getByText('so it may lack the cause').waitFor()
})

test('a service that was retired after a lookup raises no alarm, unlike a lookup that fails', async () => {
  await report('retired', 'n1', 'passing')
  await agent.get('/v1/health/service/retired')
  await agent.put('/v1/catalog/deregister', { Node: 'n1', ServiceID: 'retired' })
  await agent.get('/v1/health/service/paymnets')
  await open('graph?show=all')
  await page.locator('.critical-vertex', { hasText: 'paymnets' }).waitFor()
  await page.locator('.stage').getByText('retired').waitFor()
  expect(await page.locator('.critical-vertex, .beside').filter({ hasText: 'retired' }).count()).toBe(0)
})

test('the global search keeps an early Enter, and reports a search that fails', async () => {
  await open('nodes')
  const { promise: isTyped, resolve } = Promise.withResolvers<void>()
  await page.route(/internal\/ui\/services/, async (route) => {
    await isTyped
    await (route.request().url().includes('search=') ? route.abort() : route.fallback())
  })
  await page.getByRole('button', { name: 'Search' }).click()
  await page.getByRole('combobox', { name: 'Search services' }).fill('noisy')
  await page.keyboard.press('Enter')
  resolve()
  await page.getByRole('heading', { name: 'noisy' }).waitFor()
  await page.keyboard.press('Control+k')
  await page.getByRole('combobox', { name: 'Search services' }).fill('10.9.8.7')
  await page.getByText('request was denied or failed: Instances').waitFor()
})
