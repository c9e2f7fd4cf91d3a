/** Intentions, and the mesh on the pages of services. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Page } from 'playwright-core'
import { afterAll, expect, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually, timeoutMs } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ifFull } from '../support/full.ts'
import { openPage, pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const management = '11111111-1111-4111-8111-111111111111'
const agent = new AgentProcess(`${net}.1`, 'solo', [
  '-dev',
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${management}", agent = "${management}" } }`,
])
const client = new Client({ address: `${agent.host}:8500`, token: management })
const odd = '<img src=x>/a&b'
let page: Page

function register(name: string, more = {}, Status: 'passing' | 'critical' = 'passing') {
  const Check = { CheckID: name, ServiceID: name, Name: 'Listening', Status, Output: 'connection refused' }
  return client.catalog.register({
    Node: 'host',
    Address: `${net}.2`,
    Service: { Service: name, Port: 80, ...more },
    Check,
  })
}

function proxyOf(name: string, ...upstreams: string[]) {
  const Upstreams = upstreams.map((DestinationName, at) => ({ DestinationName, LocalBindPort: 9_000 + at }))
  return { Kind: 'connect-proxy', Proxy: { DestinationServiceName: name, Upstreams } }
}

async function start(): Promise<void> {
  await agent.start()
  await eventually('the token works', () => client.acl.ownToken())
  for (const name of ['web', 'db', 'shop', 'plain']) await register(name)
  await register('web-sidecar-proxy', proxyOf('web', 'db', 'shop', 'old-cache'))
  await register('shop-sidecar-proxy', proxyOf('shop'))
  await register('db-envoy', proxyOf('db'), 'critical')
  await register('edge', { Kind: 'ingress-gateway' })
  const HTTP = {
    PathPrefix: '/cart',
    Methods: ['GET', 'PUT'],
    Header: [{ Name: 'x-debug', Present: true, Invert: true }],
  }
  const entries = [
    { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } },
    { Kind: 'service-resolver', Name: 'old-cache', Redirect: { Service: 'cache' } },
    {
      Kind: 'service-resolver',
      Name: 'shop',
      Subsets: { v2: { Filter: 'v2 in Service.Tags' } },
      Failover: { v2: { Datacenters: ['west'] } },
    },
    { Kind: 'service-splitter', Name: 'shop', Splits: [{ Weight: 90 }, { Weight: 10, ServiceSubset: 'v2' }] },
    {
      Kind: 'service-router',
      Name: 'shop',
      Routes: [
        {
          Match: { HTTP: { PathExact: '/admin' } },
          Destination: { Service: 'admin', RequestTimeout: '15s', NumRetries: 2, RetryOnStatusCodes: [503] },
        },
      ],
    },
    {
      Kind: 'ingress-gateway',
      Name: 'edge',
      Listeners: [{ Port: 8080, Protocol: 'http', Services: [{ Name: 'web' }] }],
    },
    { Kind: 'service-intentions', Name: '*', Sources: [{ Name: 'web', Action: 'allow' }] },
    {
      Kind: 'service-intentions',
      Name: 'db',
      Sources: [
        { Name: '*', Action: 'deny', Description: 'Customer data' },
        { Name: odd, Action: 'allow' },
      ],
    },
    {
      Kind: 'service-intentions',
      Name: 'shop',
      Sources: [{ Name: 'web', Permissions: [{ Action: 'allow', HTTP }] }],
    },
  ]
  await client.config.apply(entries.map((Set) => ({ Set })))
}

pageForEachTest({ start, stop: () => agent.kill(), output: () => agent.output }, (each) => (page = each))
afterAll(() => client.close())

async function open(path: string, secret = management, target = page): Promise<void> {
  await target.addInitScript(`sessionStorage.setItem('proconsul-token', '${secret}')`)
  await target.goto(`http://${agent.host}:8500/ui/${path}`)
}

async function tokenWith(Name: string, Rules: string): Promise<string> {
  await client.acl.createPolicy({ Name, Rules })
  return (await client.acl.createToken({ Policies: [{ Name }] })).SecretID ?? ''
}

const button = (name: string) => page.getByRole('button', { name, exact: true })
const confirm = (name: string) => page.getByRole('dialog').getByRole('button', { name }).click()
const part = (title: string) => `.mesh .columns > :has(h3:has-text("${title}"))`

/** Waits until these elements have exactly these texts. */
async function shows(selector: string, texts: readonly (string | RegExp)[]): Promise<void> {
  const expected = texts.map((text) => (typeof text === 'string' ? text : expect.stringMatching(text)))
  const read = async () =>
    (await page.locator(selector).allInnerTexts()).map((text) => text.replaceAll(/\s+/g, ' ').trim())
  await expect.poll(read, { timeout: timeoutMs }).toEqual(expected)
}

async function create(source: string, destination: string): Promise<void> {
  await button('New intention').click()
  await page.getByLabel('Source', { exact: true }).fill(source)
  await page.getByLabel('Destination', { exact: true }).fill(destination)
}

test('intentions are listed by precedence, with the default and their permissions', async () => {
  await open('dc1/intentions')
  await shows('.ends', [`${odd} → db`, 'web → shop', 'All services → db', 'web → All services'])
  await page.getByText('If none matches, the call is denied.').waitFor()
  await shows('.rules li', [
    'Allowed GET | PUT, path starts with /cart, not (header x-debug is present)',
    'Denied other requests, by default',
    /Only Envoy/,
  ])
  await page.getByRole('searchbox').fill('customer deny')
  await shows('.ends', ['All services → db'])
})

test('an intention is created, reversed and deleted with the keyboard, and keeps its ID', async () => {
  const pair = { source: odd, destination: 'mail' }
  await open('intentions')
  await create(odd, 'mail')
  await page.getByLabel('Description').fill('receipts')
  await shows('dialog pre', [
    /^proconsul intention create \S+ -allow 'default\/default\/<img src=x>\/a&b' mail$/,
  ])
  await page.keyboard.press('Enter')
  await button(`Deny: ${odd} → mail`).waitFor()
  const { ID } =
    (await client.connect.intentions()).find(({ DestinationName }) => DestinationName === 'mail') ?? {}
  for (const name of ['Deny', 'Delete']) {
    await button(`${name}: ${pair.source} → mail`).press('Enter')
    await shows('dialog :focus', ['Cancel'])
    await page.keyboard.press('Tab')
    await page.keyboard.press('Enter')
    if (name === 'Delete') break
    await shows(':focus', ['Allow'])
    expect(await client.connect.intentionById(ID ?? '')).toMatchObject({
      Action: 'deny',
      Description: 'receipts',
    })
  }
  await button(`Delete: ${odd} → mail`).waitFor({ state: 'detached' })
  expect(await page.locator('main :focus').count()).toBe(1)
})

test('the page overwrites no intention that the reader has not seen', async () => {
  const pair = { source: 'cron', destination: 'shop' }
  await open('intentions')
  await create('web', 'shop')
  await confirm('Create')
  await shows('[role=alert]', [/already an intention from web to shop/])
  await button('New intention').click()
  await page.getByLabel('Source', { exact: true }).fill('cron')
  await shows('dialog pre', [/config read .*-name=shop/])
  await confirm('Create')
  await button('Deny: cron → shop').click()
  await client.connect.setIntention(pair, { Permissions: [{ Action: 'allow', HTTP: { PathExact: '/' } }] })
  await confirm('Deny')
  await shows('[role=alert]', [/somebody changed or deleted/])
  expect((await client.connect.intention(pair))?.Permissions).toHaveLength(1)
  await client.connect.deleteIntention(pair)
})

test('a service shows its callers, its upstreams through their routing, and its proxies', async () => {
  await open('services/web')
  await shows(`${part('Outbound calls')} .call`, [
    'db proxies down · 0/1 upstream Denied by * → db Explain This upstream is configured, but its calls are denied.',
    'admin no instances upstream shop Allowed by web → * Explain',
    'cache no instances upstream old-cache Allowed by web → * Explain',
    /^shop passing · 1\/1 upstream Depends on the request by web → shop Explain Allowed GET/,
    'All other services Allowed by web → *',
  ])
  await shows(`${part('Proxies')} .call`, [
    'web-sidecar-proxy proxy 1 of 1 healthy',
    'edge ingress gateway 1 of 1 healthy',
  ])
  await page.locator(part('Proxies')).getByRole('link', { name: 'edge' }).click()
  await shows('.call', [
    'web port 8080, http',
    /^web Its calls fail upstream Denied by default Explain This/,
    /^db .*Denied by \* → db Explain$/,
    'All other services Denied by default',
  ])
  await open('services/db')
  await shows(`${part('Inbound calls')} .call`, [
    `${odd} no instances Allowed by ${odd} → db Explain`,
    'web Its calls fail Denied by * → db Explain',
    'All other services Denied by * → db',
  ])
  await open('services/shop')
  await shows('.routes > li', [
    /^path is \/admin → admin timeout 15\s?s, 2 retries on 503$/,
    'other requests → 90% shop 10% shop, subset v2, fails over to shop, subset v2 in west',
  ])
})

test('the list has proxies with their services, and loads nothing of the mesh', async () => {
  const requests: string[] = []
  page.on('request', (request) => requests.push(request.url()))
  await open('services')
  await shows('.row b', ['db', 'edge', 'web', 'consul', 'plain', 'shop'])
  await shows('.kind', ['proxies: 0 of 1 healthy', 'ingress gateway', 'in the mesh', 'in the mesh'])
  await shows('.why:not(:empty)', ['Listening: connection refused', /web.* denied/, /db.* denied/])
  expect(requests.filter((url) => /mesh|connect/.test(url))).toEqual([])
  await Promise.all([
    page.waitForResponse(/health\/connect/),
    page.getByRole('link', { name: 'plain' }).click(),
  ])
  await page.getByText('Who uses it').waitFor()
  expect(requests.filter((url) => /mesh|intentions|chain/.test(url))).toEqual([])
})

test('what the token cannot read is unknown, and a refusal is shown', async () => {
  const nodes = 'node_prefix "" { policy = "read" }\n'
  await open(
    'services/web',
    await tokenWith('blind', `${nodes}service_prefix "web" { policy = "read", intentions = "deny" }`),
  )
  await shows(`${part('Inbound calls')} p`, [/^Unknown: .*Permission denied/])
  await shows('.mesh .verdict', ['Unknown', 'Unknown', 'Unknown', 'Unknown'])
  await shows('.call .why', [/routing is unknown/, /routing is unknown/, /routing is unknown/])
  // As behind a proxy that drops the header with the default.
  await page.route('**/match?*', (route) => route.fulfill({ json: { '*': [] } }))
  await open('intentions', await tokenWith('nothing', nodes))
  await page.getByText('The default for other calls is unknown.').waitFor()
  await page.getByText('You may not have permission to see all intentions.').waitFor()

  await page.unrouteAll()
  const reader = await tokenWith(
    'reader',
    `${nodes}service "db" { policy = "read" }\nservice "plain" { policy = "read" }`,
  )
  // That header opens the section on the mesh.
  expect((await client.health.connect('plain', { token: reader }).reply()).isFiltered).toBe(false)
  await open('services/db', reader)
  await page.getByText('permission to see all proxies and upstreams').waitFor()
  await open('intentions', reader)
  await page.getByText('You may not have permission to see all intentions.').waitFor()
  await button('Allow: * → db').click()
  await confirm('Allow')
  await shows('[role=alert]', [/rejected the change.*Permission denied/])
})

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')

test.each([...ifFull(['en-US', 'light', 1_000]), ['zh-CN', 'dark', 360]] as const)(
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
    await open('services', management, checked)
    await check('.kind')
    await open('services/shop', management, checked)
    await check('.mesh:has(.routes):has(.call .rules)')
    await open('intentions', management, checked)
    await check('.rules')
    await checked.locator('.heading .main').click()
    await check('dialog')
    await checked.close()
    expect(faults).toEqual([])
  },
)
