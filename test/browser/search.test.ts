/** The search over everything, and what the page does when parts of it or of the API are missing. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 'solo', ['-dev'])
let page: Page

const register = (Status: string) =>
  agent.put('/v1/catalog/register', {
    Node: 'shop-host',
    Address: '10.0.0.7',
    Service: { Service: 'shop' },
    Check: { CheckID: 'http', ServiceID: 'shop', Name: 'http', Status },
  })

async function start(): Promise<void> {
  await agent.start()
  await eventually('the history has begun', () => agent.get('/v1/health/history'))
  await register('critical')
  await agent.put('/v1/kv/apps/shop/<b>settings.json', '{}')
}

pageForEachTest({ start, stop: () => agent.kill(), output: () => agent.output }, (each) => (page = each))

async function open(view: string): Promise<void> {
  await page.goto(`http://${agent.host}:8500/ui/${view}`)
  await page.locator('h1').waitFor()
}

async function search(keys: string, words: string): Promise<void> {
  await page.keyboard.press(keys)
  await page.getByRole('dialog').getByRole('combobox').fill(words)
}

const options = () => page.getByRole('dialog').getByRole('option')

test('the keyboard finds services, nodes and keys from any view', async () => {
  await open('nodes')
  await search('Control+k', 'SHOP')
  await options().nth(2).waitFor()
  expect(await options().locator('b').allTextContents()).toEqual([
    'shop',
    'shop-host',
    'apps/shop/<b>settings.json',
  ])
  await page.keyboard.press('ArrowUp')
  await page.keyboard.press('Enter')
  await page.getByRole('heading', { name: '<b>settings.json' }).waitFor()
  await search('/', 'nothing')
  await page.getByText('Nothing that you can see matches').waitFor()
  await page.keyboard.press('Escape')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
})

test('the search finds an instance by its ID and by its address', async () => {
  const Service = { Service: 'orders', ID: 'orders-7f3a', Address: '10.9.8.7', Port: 31_007 }
  await agent.put('/v1/catalog/register', { Node: 'rack-4', Address: '10.0.0.4', Service })
  for (const words of ['orders-7f3a', '10.9.8.7:31007']) {
    await open('nodes')
    await search('Control+k', words)
    await options().filter({ hasText: 'orders-7f3a' }).getByText('rack-4').waitFor()
    await page.keyboard.press('Enter')
    await page.locator('.rows').getByText('10.9.8.7:31007').waitFor()
  }
})

test('among 100,000 keys, the best match comes first, and the rest is a list', async () => {
  const json = Array.from({ length: 100_000 }, (_, at) => `tenants/${at % 100}/key-${99_999 - at}`)
  await page.route('**/v1/kv/?keys&stale', (route) => route.fulfill({ json }))
  await open('')
  await search('Control+k', 'tenants/99/key-0')
  await options().first().getByText('tenants/99/key-0', { exact: true }).waitFor()
  await page.getByRole('dialog').getByRole('combobox').fill('key-7')
  await options().getByText('Show all 11,111 matches').click()
  await page.getByRole('button', { name: 'Show more (11,011 left)' }).waitFor()
})

test('rows say since when a service fails, and what a folder contains', async () => {
  await open('services')
  await page
    .locator('.row', { hasText: 'shop' })
    .getByText(/^Down for/)
    .waitFor()
  await open('kv')
  await page
    .locator('.row', { hasText: 'apps/' })
    .getByText(/^1 key · changed .* ago$/)
    .waitFor()
})

test('a view that cannot be loaded says so, and can be tried again', async () => {
  await page.route('**/cluster-timeline-*.js', (route) => route.abort(), { times: 1 })
  await open('timeline')
  await page.getByRole('heading', { name: 'This view could not be loaded' }).waitFor()
  await page.getByRole('button', { name: 'Try again' }).click()
  await page.locator('.events').getByText('shop on shop-host became critical').waitFor()
})

test('where servers lack the newer routes, the overview reports the changes that it sees', async () => {
  const newer = /\/v1\/(health\/(history|timelines)|internal\/ui\/(leaders|key-changes)|catalog\/missing)/
  await page.route(newer, (route) => route.fulfill({ status: 404, body: 'Not Found' }))
  await open('')
  await page.getByText('No changes since you opened this page').waitFor()
  await register('passing')
  await page.locator('.chronicle').getByText('shop: no more failing checks').waitFor()
  expect(await page.getByRole('alert').count()).toBe(0)
  await open('timeline')
  await page.getByText('Health history is not available').waitFor()
})
