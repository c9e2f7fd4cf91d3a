/** What somebody on call sees of crashes, deployments, maintenance, silences and notifications. */
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually, timeoutMs } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const management = '11111111-2222-3333-4444-555555555555'
const agent = new AgentProcess(`${net}.1`, 'solo', [
  '-dev',
  `-hcl=acl { enabled = true, default_policy = "allow", tokens { initial_management = "${management}" } }`,
  `-hcl=watches = [{ type = "health_changes", name = "pager", http_handler_config { path = "http://${net}.2:8080/" } }]`,
])
const receiver = createServer((request, response) => request.resume().on('end', () => response.end('ok')))
let page: Page

pageForEachTest(
  {
    async start() {
      receiver.listen(8080, `${net}.2`)
      await agent.start()
      await eventually('the history has begun', () => agent.get('/v1/health/history'))
    },
    async stop() {
      await agent.kill()
      receiver.close()
    },
    output: () => agent.output,
  },
  (opened) => (page = opened),
)

const open = (view = '', on = page) => on.goto(`http://${agent.host}:8500/ui/${view}`)
const heading = (name: string | RegExp) => page.getByRole('heading', { name, level: 1 })
const row = (name: string) => page.locator('.rows > li', { hasText: name })
const logIn = () => page.addInitScript(`sessionStorage.setItem('proconsul-token', '${management}')`)

function report(Service: string, ID: string, Status: string, Output = '', Tags: readonly string[] = []) {
  const Check = { CheckID: ID, ServiceID: ID, Name: 'HTTP', Type: 'http', Status, Output }
  return agent.put('/v1/catalog/register', {
    Node: 'app-1',
    Address: '10.0.0.1',
    Service: { Service, ID, Tags },
    Check,
  })
}

const remove = (ServiceID: string, query = '') =>
  agent.put(`/v1/catalog/deregister?${query}`, { Node: 'app-1', ServiceID })

/** With the keyboard. */
async function press(name: string): Promise<void> {
  await page.getByRole('button', { name, exact: true }).focus()
  await page.keyboard.press('Enter')
  await page.getByRole('dialog').waitFor()
}

const confirm = (name: string) => page.getByRole('dialog').getByRole('button', { name }).press('Enter')

test('a deployment and maintenance leave nothing red', async () => {
  await logIn()
  await report('shop', 'shop-1', 'critical')
  await open('services')
  await row('shop')
    .getByText(/^Starting for/)
    .waitFor()
  expect(await page.locator('.rows :is(.critical, .is-c)').count()).toBe(0)
  await report('shop', 'shop-1', 'passing', '200 OK')
  for (const id of ['shop-2', 'shop-3']) {
    await report('shop', id, 'critical')
    await report('shop', id, 'passing', '200 OK')
  }
  await remove('shop-1')
  await agent.put('/v1/catalog/override', { Node: 'app-1', ServiceID: 'shop-3', Maintenance: 'new disk' })
  await row('shop').getByText('1 instance in maintenance').waitFor()
  await open()
  await heading('All is well').waitFor()
  await page.locator('.events').getByText('shop on app-1 started').waitFor()
  expect(
    await page.locator('main :is(.critical:not(:empty), .mark.critical, .is-c, .failures)').count(),
  ).toBe(0)
})

test('a crashed service stays on the overview with its exit code until it is dismissed', async () => {
  await logIn()
  await report('mail', 'mail-1', 'passing', '200 OK')
  await open()
  await heading('All is well').waitFor()
  await remove('mail-1', 'cause=crashed&exit-code=137')
  await heading('mail is gone').waitFor()
  await row('mail')
    .getByText(/mail-1 on app-1 crashed.*exit code 137/)
    .click()
  await page.getByText('mail has no instances left').waitFor()
  await page.locator('.events').getByText('mail is gone').waitFor()
  await page.goBack()
  await press('Dismiss mail')
  await confirm('Dismiss')
  await heading('All is well').waitFor()
  expect(await page.evaluate('document.activeElement.tagName')).not.toBe('BODY')
})

test('a silence is set, seen and ended with the keyboard', async () => {
  await logIn()
  await report('db', 'db-1', 'passing', '200 OK')
  for (const [view, target] of [
    ['services/db', { Service: 'db' }],
    ['nodes/app-1', { Node: 'app-1' }],
  ] as const) {
    await open(view)
    await press('Silence')
    await page.keyboard.type('moving <b>house</b>')
    await page.keyboard.press('Enter')
    await page.getByText('Notifications are silenced').waitFor()
    expect(await agent.get('/v1/health/silences')).toMatchObject([
      { ...target, Reason: 'moving <b>house</b>' },
    ])
    await page.getByRole('link', { name: 'Overview' }).click()
    await heading('All is well').waitFor()
    await page.locator('.silences').getByText('moving <b>house</b>').waitFor()
    await press('End silence')
    await confirm('End silence')
    await page.locator('.silences').waitFor({ state: 'detached' })
    expect(await agent.get('/v1/health/silences')).toEqual([])
  }
})

test('the overview shows the watch, and the answer of its receiver to a test', async () => {
  await logIn()
  await open()
  await press('Send a test')
  await confirm('Send a test')
  await row('pager').getByText('The receiver accepted the test').waitFor()
})

test('nodes with an old health are named once, and do not count against the servers that report them', async () => {
  const json = ['one', 'two'].map((Node) => ({
    Node,
    Code: 'health-outdated',
    Message: 'old on host-7',
    Affected: ['app-1'],
  }))
  await page.route('**/v1/internal/conditions*', (route) => route.fulfill({ json }))
  await open()
  await heading('The health of some nodes may be out of date').waitFor()
  expect(await page.getByText('old on host-7').count()).toBe(1)
  await report('pay', 'pay-1', 'passing', '200 OK')
  for (const path of ['services/pay', 'nodes/app-1']) {
    await open(path)
    await page.getByRole('alert').getByText('old on host-7').waitFor()
    await page.locator('.listing').getByText('Unknown, was passing').first().waitFor()
    expect(await page.locator('.listing .row > .mark.passing').count()).toBe(0)
  }
  for (const [path, name] of [
    ['services', 'pay'],
    ['nodes', 'app-1'],
  ]) {
    await open(path)
    const listed = page.locator(`.listing .row[href="/ui/${path}/${name}"]`)
    await listed.getByText('Unknown, was passing').waitFor()
    expect(await listed.locator('.passing').count()).toBe(0)
  }
  await open()
  for (const path of ['services', 'nodes'])
    await page.locator(`.tile[href="/ui/${path}"]`).getByText('Unknown, was passing').waitFor()
})

test('the service list counts, filters and sorts a service with an old health as a warning', async () => {
  await report('pay', 'pay-1', 'passing', '200 OK')
  await open('services')
  const listed = page.locator('.listing .row:is([href$="/consul"], [href$="/pay"]) .name b')
  await listed.nth(1).waitFor()
  await page.locator('.row[href$="/pay"] .past').waitFor()
  expect(await listed.allTextContents()).toEqual(['consul', 'pay'])
  const json = [{ Node: 'one', Code: 'health-outdated', Message: 'old', Affected: ['app-1'] }]
  await page.route('**/v1/internal/conditions*', (route) => route.fulfill({ json }))
  await row('pay').getByText('Unknown, was passing').first().waitFor()
  await page.getByRole('button', { name: 'passing 1' }).waitFor()
  expect(await listed.allTextContents()).toEqual(['pay', 'consul'])
  await page.getByRole('button', { name: /^warning/ }).click()
  await page.reload()
  await row('pay').getByText('Unknown, was passing').first().waitFor()
  expect(await listed.allTextContents()).toEqual(['pay'])
})

test('a stalled replication is not presented as a disk problem', async () => {
  const json = [
    {
      Node: 'other',
      Nodes: ['other'],
      Count: 1,
      Code: 'replication-stalled',
      Message: 'the token was deleted',
    },
  ]
  await page.route('**/v1/internal/conditions*', (route) => route.fulfill({ json }))
  await open()
  await page.getByRole('alert').getByText('An agent reports a problem').waitFor()
})

test('all is not well while the conditions cannot be read', async () => {
  await page.route('**/v1/internal/conditions*', (route) => route.fulfill({ status: 500, body: 'busy' }))
  await open()
  await heading('The current state of the cluster is unknown').waitFor()
})

test('a condition does not replace the headline about services, and has a title in the language of the page', async () => {
  const json = [
    {
      Node: 'other',
      Nodes: ['other'],
      Count: 1,
      Code: 'notifications-blocked',
      Message: 'its token may read no node',
    },
  ]
  await page.route('**/v1/internal/conditions*', (route) => route.fulfill({ json }))
  await open()
  await heading('Notifications need attention').waitFor()
  await report('pay', 'pay-1', 'critical', '503')
  await heading('pay is down').waitFor()
  await page.getByRole('button', { name: '中文' }).click()
  await page.getByRole('alert').getByText('告警通知可能无法送达').waitFor()
})

test('the login opens without an error, and tokens can be told apart', async () => {
  const { AccessorID } = JSON.parse(
    await agent.put(`/v1/acl/token?token=${management}`, { Description: 'ci' }),
  )
  const requests: string[] = []
  page.on('request', (request) => requests.push(request.url()))
  await open('access')
  await page.getByRole('link', { name: 'Access' }).waitFor()
  await page.getByLabel('Secret ID').fill(management)
  expect(requests.filter((url) => url.includes('/v1/acl/'))).toEqual([])
  expect(await page.getByRole('alert').count()).toBe(0)
  await page.keyboard.press('Enter')
  await page.getByRole('link', { name: 'ci', exact: true }).waitFor()
  await page.getByRole('link', { name: 'Tokens' }).click()
  await row(AccessorID)
    .getByText(/^created /)
    .waitFor()
})

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
const longName = 'marketplace-seller-onboarding-document-verification-worker'

async function stageEveryState(): Promise<void> {
  const tags = ['rule=Host(`example.com`)', 'entrypoints=websecure', 'tls=true'].map(
    (rest) => `traefik.http.routers.${longName}.${rest}`,
  )
  await report(longName, `${longName}-1`, 'warning', 'slow', [...tags, 'production', 'prometheus', 'v1'])
  await report('fresh', 'fresh-1', 'critical')
  for (const status of ['critical', 'passing', 'critical', 'passing', 'critical', 'passing'])
    await report('shaky', 'shaky-1', status, 'timeout')
  await report('lost', 'lost-1', 'critical', 'refused')
  await remove('lost-1')
  await agent.put('/v1/health/silence', { Service: 'lost', Reason: 'known', TTL: '1h' })
}

test('rows line up and fit a phone, and every state has enough contrast in both themes', async () => {
  await stageEveryState()
  await logIn()
  const views = {
    '': 'Flapping for',
    services: 'Flapping for',
    'nodes/app-1': 'Flapping for',
    'services/lost': 'Gone for',
    access: 'New token',
  }
  for (const [view, text] of Object.entries(views)) {
    await open(view)
    await page.getByText(text).first().waitFor()
    await page.evaluate(axe)
    for (const [width, colorScheme] of [
      [1_280, 'light'],
      [360, 'dark'],
    ] as const) {
      await page.setViewportSize({ width, height: 800 })
      await page.emulateMedia({ colorScheme })
      const seen = await page.evaluate(`(async () => ({
        overflow: document.documentElement.scrollWidth - innerWidth > 0,
        tabLines: new Set([...document.querySelectorAll('.frame nav a')].map((tab) => tab.offsetTop)).size,
        ragged: new Set([...document.querySelectorAll('.row .strip')].map((strip) => strip.getBoundingClientRect().left)).size > 1,
        faults: (await axe.run({ runOnly: ['color-contrast'] })).violations.flatMap(({ nodes }) => nodes.map(({ html }) => html)),
      }))()`)
      expect(seen, `${view} at ${width}`).toEqual({ overflow: false, tabLines: 1, ragged: false, faults: [] })
    }
  }
})

test('only the newest of several windows keeps connections, and the others still update', async () => {
  const context = await page.context().browser()?.newContext()
  if (!context) throw new Error('the page has no browser')
  context.setDefaultTimeout(timeoutMs)
  const [first, second] = [await context.newPage(), await context.newPage()]
  const isBlocking = (request: { url(): string }) => request.url().includes('&index=')
  await Promise.all([first.waitForRequest(isBlocking), open('services', first)])
  const released = first.waitForEvent('requestfailed', isBlocking)
  await Promise.all([second.waitForRequest(isBlocking), open('services', second), released])
  const blocking: string[] = []
  first.on('request', (request) => isBlocking(request) && blocking.push(request.url()))
  await report('later', 'later-1', 'passing')
  await first.getByRole('link', { name: 'later' }).waitFor()
  expect(blocking).toEqual([])
  await Promise.all([first.waitForRequest(isBlocking), second.goto('about:blank')])
  await context.close()
})
