/** The view of open alerts, with two watches and their receiver. */
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import { json } from 'node:stream/consumers'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const token = '11111111-2222-3333-4444-555555555555'
const watch = (name: string) =>
  `{ type = "health_changes", name = "${name}", for = "1s", recovery_for = "1s", conditions = false, token = "${token}", http_handler_config { path = "http://${net}.2:8080/${name}" } }`
const agent = new AgentProcess(`${net}.1`, 'registry-server-1', [
  '-dev',
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${token}" } }`,
  `-hcl=watches = [${watch('chat')}, ${watch('pager')}]`,
])
const titles: string[] = []
let isPagerDown = false
const receiver = createServer(async (request, response) => {
  titles.push(((await json(request)) as { Title: string }).Title)
  response.writeHead(isPagerDown && request.url === '/pager' ? 503 : 200).end()
})
const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
let page: Page

pageForEachTest(
  {
    async start() {
      receiver.listen(8080, `${net}.2`)
      await agent.start()
      await eventually('the history has begun', () => agent.get(`/v1/health/history?token=${token}`))
    },
    async stop() {
      await agent.kill()
      receiver.close()
    },
    output: () => agent.output,
  },
  (opened) => (page = opened),
)

const open = (view = 'alerts') => page.goto(`http://${agent.host}:8500/ui/${view}`)
const logIn = () => page.addInitScript(`sessionStorage.setItem('proconsul-token', '${token}')`)
const row = (name: string) => page.locator('.open-alert', { has: page.getByRole('link', { name }) })
const register = (fields: object) =>
  agent.put(`/v1/catalog/register?token=${token}`, { Node: 'app-1', Address: '10.0.0.1', ...fields })
const report = (name: string, Status: string, Output: string) =>
  register({
    Service: { Service: name },
    Check: { CheckID: name, ServiceID: name, Name: 'HTTP', Status, Output },
  })

test('an empty view says why it is empty', async () => {
  await open()
  await page.getByText('you need a token with operator:read').waitFor()
  await logIn()
  await page.route('**/v1/operator/notifications*', (route) => route.fulfill({ json: [] }))
  await open()
  await page.getByText('Add a watch like this').waitFor()
  await page.route('**/v1/internal/ui/alerts*', (route) => route.fulfill({ status: 500, body: 'busy' }))
  await open()
  await page.getByText('could not be read: busy').waitFor()
  expect(await page.getByText('No alerts are open').count()).toBe(0)
})

test('an alert is delivered, silenced with the keyboard, and leaves when its service recovers', async () => {
  await logIn()
  await report('shop', 'passing', '200 OK')
  await open()
  await page.getByText('No alerts are open.').waitFor()
  isPagerDown = true
  await report('shop', 'critical', '<b>timeout</b>')
  await row('shop').getByText('Sent to chat').waitFor()
  await row('shop').getByText('Not yet delivered to pager').waitFor()
  isPagerDown = false
  await row('shop').getByText('Sent to chat, pager').waitFor()
  expect(await row('shop').locator('blockquote p').allTextContents()).toEqual([
    titles[0],
    expect.stringContaining('<b>timeout</b>'),
  ])

  await row('shop').getByRole('link').press('Tab')
  await page.keyboard.press('Enter')
  await page.getByRole('dialog').waitFor()
  await page.keyboard.type('migration\n')
  await row('shop').getByText('silenced').waitFor()
  expect(await page.evaluate('document.activeElement.ariaLabel')).toBe('Change silence shop')
  expect(await agent.get(`/v1/health/silences?token=${token}`)).toMatchObject([
    { Service: 'shop', Reason: 'migration' },
  ])
  await page.keyboard.press('Enter')
  expect(await page.getByLabel('Reason').inputValue()).toBe('migration')
  expect(await page.locator('dialog option:checked').textContent()).toMatch(/^unchanged: until/)
  await Promise.all([
    page.waitForResponse(
      (each) => each.url().includes('/silence') && each.request().method() === 'PUT' && each.ok(),
    ),
    page.keyboard.press('Enter'),
  ])
  await page.getByRole('button', { name: 'End silence' }).press('Enter')
  await page.getByRole('dialog').waitFor()
  await page.keyboard.press('Enter')
  await row('shop').getByText('silenced').waitFor({ state: 'detached' })

  await row('shop').getByRole('link').focus()
  await report('shop', 'passing', '200 OK')
  await page.getByText('No alerts are open.').waitFor()
  expect(await page.evaluate('document.activeElement.tagName')).toBe('H1')
})

test('the overview leads to the alerts, which are accessible, fit a phone, and can be searched', async () => {
  const long = 'marketplace-seller-onboarding-document-verification-worker'
  isPagerDown = true
  await report(long, 'warning', `GET /health/${long}: 429 Too Many Requests`)
  await register({ Node: 'db-1', Check: { Name: 'Disk', Status: 'critical', Output: '99% full' } })
  await logIn()
  await open('')
  await page.getByRole('link', { name: '2 open alerts' }).click()
  await row(long)
    .getByText(/^Warning, began/)
    .waitFor()
  expect(await page.locator('.open-alert a').allTextContents()).toEqual(['db-1', long])
  await page.evaluate(axe)
  for (const [width, colorScheme] of [
    [1_280, 'light'],
    [360, 'dark'],
  ] as const) {
    await page.setViewportSize({ width, height: 800 })
    await page.emulateMedia({ colorScheme })
    const seen = await page.evaluate(`(async (tabs) => ({
      overflows: document.documentElement.scrollWidth > innerWidth,
      tabsScroll: tabs.scrollWidth > tabs.clientWidth,
      faults: (await axe.run()).violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + html)),
    }))(document.querySelector('.frame nav'))`)
    expect(seen).toEqual({ overflows: false, tabsScroll: width === 360, faults: [] })
  }
  await page.getByRole('searchbox').fill('99%')
  await row(long).waitFor({ state: 'detached' })
  await row('db-1').getByRole('link').click()
  await page.waitForURL('**/ui/nodes/db-1')
})

test('a victim folds under its likely cause, and a search still finds it', async () => {
  const Proxy = {
    DestinationServiceName: 'billing',
    Upstreams: [{ DestinationName: 'ledger', LocalBindPort: 9_000 }],
  }
  await register({ Service: { Service: 'billing-sidecar-proxy', Kind: 'connect-proxy', Port: 80, Proxy } })
  await agent.put(`/v1/connect/intentions/exact?source=billing&destination=ledger&token=${token}`, {
    Action: 'allow',
  })
  await report('ledger', 'critical', 'too many connections')
  await report('billing', 'critical', 'upstream failed')
  await logIn()
  await open()
  await page.locator('.open-alert').first().filter({ hasText: 'ledgerLikely cause' }).waitFor()
  await page.getByText('ledger and billing are down').waitFor()
  expect(await row('billing').count()).toBe(0)
  await page.locator('summary', { hasText: '1 related alert: billing' }).press('Enter')
  await row('billing').getByText('Sent to chat').waitFor()
  await page.evaluate(axe)
  expect(await page.evaluate('axe.run().then(({ violations }) => violations.map(({ id }) => id))')).toEqual(
    [],
  )
  await page.getByRole('searchbox').fill('upstream')
  await row('ledger').waitFor({ state: 'detached' })
  await row('billing').waitFor()
})
