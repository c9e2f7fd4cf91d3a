/** What the page claims to a token that sees only a part, and what remains of one login in the next. */
import { randomUUID } from 'node:crypto'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually, timeoutMs } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest, served } from './browser-page.ts'

const net = await claimNet()
const management = randomUUID()
const agent = new AgentProcess(`${net}.1`, 'server', [
  '-dev',
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${management}" } }`,
])
let page: Page

const put = (path: string, body: string | object = '') => agent.put(`/v1/${path}?token=${management}`, body)
const statusOf = async (method: string, path: string, query = '') =>
  (await agent.api.request(method, `/v1/${path}`, { query: `token=${management}&${query}` })).status

function register(Node: string, Service: string, Status: string, more = {}) {
  const Check = { CheckID: Service, ServiceID: Service, Name: 'HTTP', Status }
  return put('catalog/register', {
    Node,
    Address: '10.0.0.1',
    Service: { Service, Port: 80, ...more },
    Check,
  })
}

async function start(): Promise<void> {
  await agent.start()
  await eventually('the history has begun', () => agent.get(`/v1/health/history?token=${management}`))
  const Upstreams = [{ DestinationName: 'shop', LocalBindPort: 9_000 }]
  await register('n1', 'web', 'passing')
  await register('n1', 'web-sidecar-proxy', 'critical', {
    Kind: 'connect-proxy',
    Proxy: { DestinationServiceName: 'web', DestinationServiceID: 'web', Upstreams },
  })
  await register('n1', 'shop', 'passing')
  await register('n2', 'shop', 'critical')
  for (const value of ['hunter1', 'hunter2']) await put('kv/vault/password', value)
}

pageForEachTest({ ...served(agent), start }, (opened) => (page = opened))

/** Its secret is also the name of its policy, and its accessor ID is `accessorOf` that. */
async function tokenWith(Rules: string): Promise<string> {
  const SecretID = randomUUID()
  await put('acl/policy', { Name: SecretID, Rules })
  await put('acl/token', { SecretID, AccessorID: accessorOf(SecretID), Policies: [{ Name: SecretID }] })
  return SecretID
}
const accessorOf = (secret: string): string => `abcdef00${secret.slice(8)}`

const visit = (view: string, tab = page) => tab.goto(`http://${agent.host}:8500/ui/${view}`)
const button = (name: string, tab = page) => tab.getByRole('button', { name, exact: true })
const see = (text: string, tab = page) => tab.locator('main').getByText(text).first().waitFor()

async function logIn(secret: string, tab = page): Promise<void> {
  await tab.getByLabel('Secret ID').fill(secret)
  await tab.keyboard.press('Enter')
  await tab.getByLabel('Secret ID').waitFor({ state: 'detached' })
}

async function open(view: string, secret: string, tab = page): Promise<void> {
  await visit(`access?next=/ui/${encodeURIComponent(view)}`, tab)
  await logIn(secret, tab)
}

test('a service with a hidden sidecar is green in no view', async () => {
  await open('', await tokenWith('service "web" { policy = "write" } node_prefix "" { policy = "read" }'))
  await page.getByRole('heading', { name: 'The health of a service is partly hidden' }).waitFor()
  await visit('namespaces')
  await see('Health partly hidden')
  for (const view of ['services', 'services/web', 'nodes/n1']) {
    await visit(view)
    await page.locator('.rows').getByText('Proxy health is hidden').waitFor()
    expect(await page.locator('.rows .row > .mark.passing, .rows .bar .passing').count(), view).toBe(0)
  }
})

test('a service with a hidden instance is green in no view, and counts say what they count', async () => {
  await open(
    'services',
    await tokenWith('service_prefix "" { policy = "read" } node "n1" { policy = "read" }'),
  )
  const row = page.locator('.rows li', { hasText: 'shop' })
  await row.getByText('Some instances are hidden').waitFor()
  await row.getByText('1 of 1 visible healthy').waitFor()
  await page.getByRole('heading', { name: 'Services 2 visible' }).waitFor()
  await see('There may be more that you cannot see')
  await row.getByRole('link').click()
  await page.getByRole('heading', { name: 'shop 1 visible' }).waitFor()
  await see('Some instances are hidden')
  await visit('graph?as=list')
  await page.locator('.condition:not(.passing)', { hasText: 'partly hidden' }).first().waitFor()
})

test('a folder with hidden keys is not called empty, and a reader is told who gets earlier values', async () => {
  await open('kv/vault/', await tokenWith('key "other" { policy = "read" }'))
  await button('Delete folder').click()
  await page.getByRole('dialog').getByText('may have keys that are hidden from you').waitFor()
  expect(await page.getByRole('dialog').getByRole('button').allTextContents()).toEqual(['Close'])

  await open('kv/vault/password', await tokenWith('key_prefix "" { policy = "read" }'))
  await see('Earlier values need key:write')
  await see('hunter2')
  expect(await page.getByRole('alert').count()).toBe(0)
})

test('all tabs follow each login and logout, and keep their drafts', async () => {
  const context = await page.context().browser()!.newContext({ locale: 'en-US' })
  context.setDefaultTimeout(timeoutMs)
  const [first, second] = [await context.newPage(), await context.newPage()]
  await visit('kv/vault/password', second)
  await see('Permission denied', second)
  await open('services', management, first)
  await button('Edit', second).click()
  await second.getByRole('textbox').fill('my draft')

  await open('access', await tokenWith('key "other" { policy = "read" }'), first)
  await see('Permission denied', second)
  expect(await second.content()).not.toContain('hunter')
  await open('access', await tokenWith('key_prefix "vault/" { policy = "write" }'), first)
  expect(await second.getByRole('textbox').inputValue()).toBe('my draft')
  await button('Save', second).click()
  await button('Edit', second).waitFor()

  await Promise.all([second.waitForEvent('load'), button('Log out', first).click()])
  await see('Permission denied', second)
  expect(await second.evaluate(`sessionStorage.getItem('proconsul-token')`)).toBe('')
  await context.close()
})

test('after a deleted token, a weaker one gets nothing that the first has read', async () => {
  const strong = await tokenWith('key_prefix "" { policy = "write" }')
  await open('kv/vault/password', strong)
  await see('hunter2')
  await statusOf('DELETE', `acl/token/${accessorOf(strong)}`)
  await page.getByRole('alert').filter({ hasText: 'was deleted or has expired' }).getByRole('link').click()
  await page.getByLabel('Secret ID').fill('令牌')
  await page.keyboard.press('Enter')
  await see('characters other than ASCII')
  await logIn(await tokenWith(''))
  await see('Permission denied')
  expect(await page.content()).not.toContain('hunter')
})

test('records show where they apply, and the last manager keeps its right', async () => {
  const { ID } = JSON.parse(await put('acl/policy', { Name: 'east', Datacenters: ['east', 'west'] }))
  const { AccessorID } = JSON.parse(await put('acl/token', { Local: true }))
  await open(`access/policies/${ID}`, management)
  await page.locator('.record-facts', { hasText: 'east, west' }).waitFor()
  await visit(`access/tokens/${AccessorID}`)
  await see('in this datacenter only')
  await visit('access/tokens')
  await page.getByRole('link', { name: 'Initial Management Token' }).click()
  await button('Remove global-management').click()
  await button('Save').click()
  await page.getByRole('dialog').getByRole('button', { name: 'Remove' }).click()
  await page.getByRole('alert').getByText('the last one that has it').waitFor()
})

test('a purge erases the earlier values of a key, of a deleted key and of a folder', async () => {
  for (const key of ['leak/a', 'leak/b', 'leak/more/c']) await put(`kv/${key}`, 'secret')
  await statusOf('DELETE', 'kv/leak/b')
  const purge = async (opener: string, isChoice: boolean, key: string): Promise<void> => {
    await button(opener).click()
    if (isChoice) await page.getByLabel('Also erase the earlier values').check()
    await page.locator('dialog .danger').click()
    await eventually(`${key} is erased`, async () => (await statusOf('GET', `kv/${key}`, 'history')) === 404)
  }
  await open('kv/leak/a', management)
  await purge('Delete', true, 'leak/a')
  await visit('kv/leak/b')
  await purge('Erase earlier values', false, 'leak/b')
  await visit('kv/leak/more/')
  await purge('Delete folder', true, 'leak/more/c')
})
