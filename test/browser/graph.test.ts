/** The graph of calls, explanations, and the editors of the mesh. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { companyGraph } from '../screenshots/large-graph.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually, timeoutMs } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ifFull } from '../support/full.ts'
import { openPage, pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 'solo', ['-dev'])
const odd = '<img src=x>&"b'
let page: Page

function register(Service: string, more = {}, Status = 'passing', Node = 'host') {
  const Check = { CheckID: Service, ServiceID: Service, Name: 'Health', Status, Output: '<b>refused</b>' }
  return agent.put('/v1/catalog/register', {
    Node,
    Address: `${net}.2`,
    Service: { Service, Port: 80, ...more },
    Check,
  })
}

async function inMesh(name: string, upstreams: readonly string[], status = 'passing'): Promise<void> {
  const Upstreams = upstreams.map((DestinationName, at) => ({ DestinationName, LocalBindPort: 9_000 + at }))
  await register(name, {}, status)
  await register(
    `${name}-proxy`,
    { Kind: 'connect-proxy', Proxy: { DestinationServiceName: name, Upstreams } },
    status,
  )
}

async function start(): Promise<void> {
  await agent.start()
  await eventually('the cluster has its format level', () => agent.output.includes('raised the format level'))
  await inMesh('web', ['checkout'])
  await inMesh('checkout', ['orders', 'cart'], 'critical')
  await inMesh('orders', [], 'critical')
  await inMesh('cart', [])
  await agent.put('/v1/config', { Kind: 'service-defaults', Name: 'cart', Protocol: 'http' })
  // The only service on the host of the agent, so the read counts as its own.
  await agent.put('/v1/agent/service/register', { Name: odd })
  await eventually(
    'it is in the catalog',
    async () => odd in (await agent.get<object>('/v1/catalog/services')),
  )
  await agent.get('/v1/health/service/orders')
}

pageForEachTest({ start, stop: () => agent.kill(), output: () => agent.output }, (each) => (page = each))

const open = (path: string, target = page) => target.goto(`http://${agent.host}:8500/ui/${path}`)
const button = (name: string) => page.getByRole('button', { name, exact: true })
const stored = (path: string) => agent.get<{ Sources: { Permissions: unknown }[] }>(`/v1/config/${path}`)

/** Waits until these elements have exactly these texts. */
async function shows(selector: string, texts: readonly (string | RegExp)[]): Promise<void> {
  const expected = texts.map((text) => (typeof text === 'string' ? text : expect.stringMatching(text)))
  const read = async () =>
    (await page.locator(selector).allInnerTexts()).map((text) => text.replaceAll(/\s+/g, ' ').trim())
  await expect.poll(read, { timeout: timeoutMs }).toEqual(expected)
}

test('the page of a service leads from the symptom to the cause, and explains the call', async () => {
  await open('services/web')
  await shows('.ways li', ['web → checkout → orders down · 0/1 Health: <b>refused</b>'])
  await shows('.critical-vertex b', ['checkout', 'orders'])
  await page.locator('.mesh').getByRole('button', { name: 'Explain: web → checkout' }).click()
  await shows('.outcome', ['No, they fail.'])
  await page.keyboard.press('Escape')
  await page.locator('.vertex', { hasText: 'orders' }).click()
  await shows('.vertex b', [odd, 'checkout', 'orders'])
  expect(await page.locator('.edge.inferred.critical-call').count()).toBe(1)
  expect(await page.locator('.edge.known.critical-call').count()).toBe(1)
  expect(await page.locator('main img').count()).toBe(0)
})

test('the keyboard follows calls, and reaches the same facts', async () => {
  const libraries: string[] = []
  page
    .context()
    .on('request', (request) => request.url().includes('layout-worker') && libraries.push(request.url()))
  await open('graph?as=list')
  await shows('.root-causes li', [/^orders down · 0\/1 Health: <b>refused<\/b> Affects 3 callers/])
  await shows('.stage .link b', ['checkout', 'orders', 'web', odd, 'cart'])
  expect(libraries).toEqual([])
  await button('As a list').press('Enter')
  await page.locator('.vertex').first().waitFor()
  expect(libraries).toHaveLength(1)
  await page.keyboard.press('Tab')
  await shows(':focus b', ['orders'])
  await page.getByRole('button', { name: /^web Its calls fail/ }).focus()
  await page.keyboard.press('ArrowRight')
  expect(await page.locator(':focus').getAttribute('aria-label')).toBe(
    'checkout down · 0/1, callers: 1, upstreams: 2, calls to orders fail',
  )
  await page.keyboard.press('Enter')
  await shows('.panel .link', [
    /^orders down · 0\/1 upstream Allowed Explain/,
    /^cart passing/,
    /^web Its calls fail/,
  ])
  await button('Only its calls').press('Enter')
  await shows('.vertex b', ['cart', 'checkout', 'orders', 'web'])
  await page.keyboard.press('Escape')
  await shows(':focus b', ['checkout'])
})

test('an entry is created, keeps unsaved text, and replaces no version that the reader has not seen', async () => {
  const text = (Protocol: string) => JSON.stringify({ Kind: 'service-defaults', Name: 'mail', Protocol })
  const field = page.getByLabel('The entry as JSON')
  await open('entries/new?name=cart')
  await button('Save').click()
  await shows('[role=alert]', [/service-defaults\/cart already exists/])
  await field.fill(text('smtp'))
  await button('Save').click()
  await shows('[role=alert]', [/rejected the change.*smtp/])
  await field.fill(text('http'))
  await button('Save').click()
  await button('Edit').click()
  await field.fill(text('grpc'))
  await page.getByRole('link', { name: 'Config entries' }).click()
  await page.getByRole('link', { name: /^mail.*unsaved changes/ }).click()
  await agent.put('/v1/config', JSON.parse(text('http2')))
  await shows('.conflict .added', [/http2/])
  await button('Save').click()
  await page.getByText('Nothing was saved').waitFor()
  expect(await stored('service-defaults/mail')).toMatchObject({ Protocol: 'http2' })
  await button('Save mine anyway').click()
  await shows('pre.code', [/grpc/])
  await shows(':focus', ['Edit'])
  await button('Delete').click()
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
  await shows('.entry-row b', ['cart'])
})

test('HTTP rules are written with a form, whose warnings are shown, and their entry can be saved as it is', async () => {
  const body = Buffer.from(JSON.stringify({ SourceName: 'web', DestinationName: 'cart', Action: 'allow' }))
  expect(await agent.api.request('POST', '/v1/connect/intentions', { body })).toMatchObject({ status: 200 })
  await open('intentions')
  await page.getByRole('link', { name: 'HTTP rules: web → cart' }).click()
  await button('Add a rule').click()
  const rule = page.getByRole('group', { name: 'Rule 2' })
  await page.goBack()
  await page.getByRole('link', { name: 'HTTP rules: web → cart' }).click()
  await button('Add a rule').waitFor()
  expect(await rule.count()).toBe(0)
  await button('Restore draft').click()
  await rule.getByLabel('Action').selectOption('deny')
  await rule.getByLabel('Path', { exact: true }).fill('admin')
  await rule.getByRole('button', { name: 'POST' }).click()
  await rule.getByRole('button', { name: 'Add a header' }).click()
  await rule.getByLabel('Header', { exact: true }).fill('x-debug')
  await rule.getByLabel('Its value').selectOption('Present')
  await rule.getByRole('button', { name: 'Move up' }).click()
  await button('Save').click()
  await shows('[role=alert]', [/rejected the change.*PathPrefix/])
  await page.getByRole('textbox', { name: 'Path' }).first().fill('/admin')
  await page.getByRole('textbox', { name: 'Path' }).last().fill('/cart')
  await button('Save').click()
  await shows('.warnings li', [/ALLOWED/])
  const Permissions = [
    {
      Action: 'deny',
      HTTP: { PathPrefix: '/admin', Methods: ['POST'], Header: [{ Name: 'x-debug', Present: true }] },
    },
    { Action: 'allow', HTTP: { PathPrefix: '/cart' } },
  ]
  expect((await stored('service-intentions/cart')).Sources[0]?.Permissions).toEqual(Permissions)
  await open('entries/service-intentions/cart')
  await button('Edit').click()
  await button('Save').click()
  await button('Edit').waitFor()
  expect((await stored('service-intentions/cart')).Sources[0]?.Permissions).toEqual(Permissions)
})

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')

test.each([...ifFull(['en-US', 'light', 1_100]), ['zh-CN', 'dark', 360]] as const)(
  'the views are accessible in %s, %s, and fit %i px',
  async (locale, colorScheme, width) => {
    const faults: string[] = []
    const browser = page.context().browser()
    if (!browser) throw new Error('the page has no browser')
    const checked = await openPage(browser, faults, {
      locale,
      colorScheme,
      viewport: { width, height: 800 },
      bypassCSP: true,
    })
    const check = async (selector: string): Promise<void> => {
      await checked.locator(selector).first().waitFor()
      await checked.evaluate(axe)
      const found = await checked.evaluate(
        'axe.run().then((all) => all.violations.map(({ id, nodes }) => id + nodes[0].html))',
      )
      expect(found, selector).toEqual([])
      expect(await checked.evaluate('document.documentElement.scrollWidth'), selector).toBeLessThanOrEqual(
        width,
      )
    }
    await open('graph?service=checkout', checked)
    await check('.vertex')
    await checked.locator('.explain').first().click()
    await check('.outcome')
    for (const [path, selector] of [
      ['entries', '.entry-row'],
      ['entries/new', 'textarea'],
      ['intentions/rules?source=web&destination=cart', 'fieldset'],
    ] as const) {
      await open(path, checked)
      await check(selector)
    }
    await checked.close()
    expect(faults).toEqual([])
  },
)

test('300 services open with what is in trouble, and can be grouped, searched, zoomed and dragged', async () => {
  const Vertices = Array.from({ length: 300 }, (_, at) => ({
    ID: `/s${at}`,
    Name: `s${at}`,
    Kind: '',
    State: at === 299 ? 'down' : 'passing',
  }))
  const Edges = Vertices.slice(1).map(({ ID: To }, at) => ({
    From: `/s${at >> 2}`,
    To,
    Evidence: ['upstream'],
  }))
  await page.route('**/v1/internal/ui/graph?*', (route) => route.fulfill({ json: { Vertices, Edges } }))
  await open('graph')
  await shows('.vertex b', ['s299', 's74'])
  await page.getByRole('button', { name: 'All with known calls' }).click()
  await page.getByRole('button', { name: /^Group .*: s299: down$/ }).click()
  await page.locator('.vertex[data-id="/s299"]').click()
  await shows('.panel h2', ['s299'])
  await page.getByRole('button', { name: 'All with known calls' }).click()
  await page.locator('.vertex.group').nth(26).waitFor()
  expect(
    await page.locator('.key-line').evaluate((line) => line.getBoundingClientRect().bottom),
  ).toBeLessThan(page.viewportSize()?.height ?? 0)
  for (let times = 0; times < 3; times++) await button('Zoom in').click()
  const viewport = page.locator('.viewport')
  const scrolled = () => page.evaluate('document.querySelector(".viewport").scrollTop')
  const before = await scrolled()
  await viewport.hover()
  await page.mouse.down()
  await viewport.hover({ position: { x: 300, y: 100 } })
  await page.mouse.up()
  expect(await scrolled()).not.toBe(before)
  await button('Fit').click()
  await expect.poll(scrolled, { timeout: timeoutMs }).toBeLessThan(400)
  await page.getByRole('searchbox').fill('s100')
  await shows('.vertex b', ['s100', 's24'])
})

test('the graph takes the filters of the list, and groups by metadata', async () => {
  await register('cart', { Tags: ['blue'], Meta: { team: 'shop' } })
  await register('web', { Meta: { team: 'shop' } })
  for (const [filter, names] of [
    ['search=team%3Dshop', ['web', 'cart']],
    ['search=blue+team%3Dshop', ['cart']],
    ['status=down', ['checkout', 'orders']],
    ['search=team%3Dshop&status=passing', ['cart']],
  ] as const) {
    await open(`services?${filter}`)
    await shows('.listing .name > b', names)
    await open(`graph?as=list&${filter}`)
    await shows('.stage .link b', names)
  }
  await open('graph?as=list&search=CAR+orders')
  await shows('.stage .link b', ['orders', 'cart'])
  await page.getByRole('searchbox').fill('')
  await page.getByLabel('Groups').selectOption('Group by team')
  await page.reload()
  await shows('.vertex b', ['No team', 'shop'])
})

test('among 150 services, calls that work are drawn only on request', async () => {
  await page.route('**/v1/internal/ui/graph?*', (route) => route.fulfill({ json: companyGraph('database') }))
  await open('graph?show=all')
  const [team, working] = [
    page.getByRole('button', { name: /^Group payments:/ }),
    page.locator('.edge:not(.critical-call)'),
  ]
  await team.waitFor()
  expect([await page.locator('.vertex').count(), await working.count()]).toEqual([15, 0])
  expect(await page.locator('.edge.critical-call').count()).toBeGreaterThan(0)
  await team.focus()
  await working.first().waitFor({ state: 'attached' })
  await team.press('Enter')
  await page.locator('.vertex[data-id="/billing-api"]').click()
  await page.locator('.vertex[data-id="/auth-api"]').waitFor()
})

test.each([
  ['database', 1_280, /^payment-db down/],
  ['database', 360, /^payment-db down/],
  ['intention', 1_280, /^All services.*→ auth-api Denied This intention denies 49 needed calls/i],
] as const)('a failed %s is one cause, and opens uncropped at %i px', async (incident, width, cause) => {
  await page.route('**/v1/internal/ui/graph?*', (route) => route.fulfill({ json: companyGraph(incident) }))
  await page.setViewportSize({ width, height: 720 })
  await open('graph')
  await shows('.root-causes li', [cause])
  await shows('[aria-pressed=true]', [/^Problems only [1-9]\d$/])
  const cropped = await page
    .locator('.viewport')
    .evaluate((view) => [view.scrollWidth - view.clientWidth, view.scrollHeight - view.clientHeight])
  expect(cropped).toEqual([0, 0])
})
