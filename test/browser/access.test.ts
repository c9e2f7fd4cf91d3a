/** Access control in the web page, with an agent that denies everything to callers without a token. */
import { generateKeyPairSync } from 'node:crypto'
import type { Browser, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually, timeoutMs } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { openPage, startBrowser } from './browser-page.ts'

const net = await claimNet()

const management = '11111111-2222-3333-4444-555555555555'
const settings = `acl {
  enabled = true
  default_policy = "deny"
  tokens { initial_management = "${management}", agent = "${management}" }
}`
const agent = new AgentProcess(`${net}.1`, 'guarded', ['-dev', `-hcl=${settings}`])
/** The leader creates the first token a moment after the agent answers. */
async function start(guarded: AgentProcess): Promise<void> {
  await guarded.start()
  const api = new ApiClient({ address: `${guarded.host}:8500`, token: management })
  await eventually('the first token exists', async () => {
    return (await api.request('GET', '/v1/acl/token/self')).status === 200
  })
}

const faults: string[] = []
let browser: Browser
let page: Page

beforeAll(async () => {
  browser = await startBrowser()
  await start(agent)
})
afterAll(async () => {
  await browser.close()
  await agent.kill()
})
beforeEach(async () => {
  page = await openPage(browser, faults)
  onTestFailed(() => console.log(agent.output))
})
afterEach(async () => {
  await page.close()
  expect(faults.splice(0)).toEqual([])
})

const open = (view = '') => page.goto(`http://${agent.host}:8500/ui/${view}`)
const button = (name: string) => page.getByRole('button', { name, exact: true })

async function logIn(secret: string): Promise<void> {
  await open('access')
  await page.getByLabel('Secret ID').fill(secret)
  await button('Log in').click()
  // The page loads again, which must not interrupt what follows.
  await button('Log out').waitFor()
}

test('without a token the page shows no data, and explains how to log in', async () => {
  await open()
  await page.getByRole('heading', { name: 'You cannot see this cluster' }).waitFor()
  await open('kv/shop/prices')
  await page.getByRole('alert').getByText('Permission denied').waitFor()
  await page.getByRole('alert').getByRole('link', { name: 'Log in' }).click()
  await page.getByLabel('Secret ID').fill('11111111-0000-0000-0000-000000000000')
  await button('Log in').click()
  await page.getByText('There is no token with this secret').waitFor()
})

test('a new token has the permissions of its policy, and other tabs do not show it', async () => {
  await logIn(management)
  await page.getByRole('link', { name: 'Policies' }).click()
  await page.getByRole('link', { name: 'New policy' }).click()
  await page.getByLabel('Name').fill('shop')
  await page.getByLabel('Rules').fill('key_prefx "shop/" { policy = "write" }')
  await button('Create').click()
  await page.getByRole('alert').getByText('did you mean').waitFor()
  await page.getByLabel('Rules').fill('key_prefix "shop/" { policy = "write" }')
  await button('Create').click()
  await page.getByRole('heading', { name: 'shop' }).waitFor()

  await open('access/tokens/new')
  await page.getByLabel('Description').fill('<b>web</b> shop')
  await page.getByRole('option', { name: 'shop' }).click()
  await page.locator('.attached summary').click()
  await page.locator('pre', { hasText: 'key_prefix "shop/"' }).waitFor()
  await button('Create').click()
  await page.getByRole('heading', { name: '<b>web</b> shop' }).waitFor()
  await page.getByText('Show').click()
  const secret = (await page.locator('code').textContent()) ?? ''

  await open('access')
  await Promise.all([page.waitForEvent('load'), button('Log out').click()])
  await page.getByLabel('Secret ID').waitFor()
  await logIn(secret)
  await page.getByText('Policies and roles of this token: shop.').waitFor()
  await open('kv/shop/prices')
  await page.getByRole('textbox', { name: 'Value of' }).fill('1')
  await button('Create').click()
  await page.locator('pre', { hasText: '1' }).waitFor()
  await open('kv/bank/balance')
  await page.getByRole('alert').getByText('Permission denied').waitFor()

  const other = await openPage(browser, faults)
  await other.goto(`http://${agent.host}:8500/ui/kv/shop/prices`)
  await other.getByRole('alert').getByText('Permission denied').waitFor()
  await other.close()
})

test('the form of a token follows its policies, and does not silently undo a revocation', async () => {
  const api = new ApiClient({ address: `${agent.host}:8500`, token: management })
  const AccessorID = '11111111-2222-3333-4444-777777777777'
  const write = (path: string, body: object) => api.request('PUT', path, { body: JSON.stringify(body) })
  const grant = (Description: string, Policies: object[]) =>
    write(`/v1/acl/token/${AccessorID}`, { Description, Policies })
  await write('/v1/acl/token', { AccessorID })
  await logIn(management)
  await open(`access/tokens/${AccessorID}`)
  await page.getByRole('option', { name: 'global-management Dangerous' }).waitFor()
  await grant('granted', [{ Name: 'global-management' }])
  await button('Remove global-management').waitFor()
  await page.getByRole('combobox').fill('read-only')
  await page.keyboard.press('Enter')
  await button('Save').click()
  await button('Add 1 right').waitFor()
  await grant('revoked', [])
  await page.getByRole('heading', { name: 'revoked' }).waitFor()
  await button('Add 1 right').click()
  await page.getByRole('alert').getByText('while you were editing').waitFor()
  await grant('revoked again', [])
  await page.getByRole('heading', { name: 'revoked again' }).waitFor()
  await button('Save').click()
  await page.getByRole('alert').getByText('while you were editing').waitFor()
  await button('Save').click()
  await page.getByRole('dialog').getByText('This grants full access').waitFor()
  await button('Add 2 rights').click()
  await eventually('the last attempt is saved', async () => {
    return (await api.request('GET', `/v1/acl/token/${AccessorID}`)).body.includes('global-read-only')
  })
})

test('a list in which the user has chosen still follows its record', async () => {
  const api = new ApiClient({ address: `${agent.host}:8500`, token: management })
  const write = (path: string, body: object) => api.request('PUT', path, { body: JSON.stringify(body) })
  const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const Config = { JWTValidationPubKeys: [publicKey.export({ type: 'spki', format: 'pem' })] }
  const method = { Name: 'ci', Type: 'jwt', MaxTokenTTL: '1h', Config }
  await write('/v1/acl/auth-method', method)
  await logIn(management)
  await open('access/auth-methods/ci')
  const locality = page.locator('form select')
  await locality.selectOption('global')
  await Promise.all([
    page.waitForResponse((each) => each.request().method() === 'PUT'),
    button('Save').click(),
  ])
  await write('/v1/acl/auth-method/ci', { ...method, TokenLocality: 'local', Description: 'reverted' })
  await eventually('the form has the new version', async () => {
    return (await page.getByLabel('Description').inputValue()) === 'reverted'
  })
  expect(await locality.inputValue()).toBe('local')
})

test('a deleted token disappears from the list', async () => {
  await logIn(management)
  await page.getByRole('link', { name: 'Tokens' }).click()
  await page.getByRole('link', { name: 'web' }).click()
  await button('Delete').click()
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
  await page.getByRole('heading', { name: 'Tokens' }).waitFor()
  await page.locator('.rows').getByRole('link', { name: 'Initial Management Token' }).waitFor()
  await page.locator('.rows').getByRole('link', { name: 'web' }).waitFor({ state: 'detached' })
})

test('trial mode shows requests that would have been denied', async () => {
  const trial = new AgentProcess(`${net}.2`, 'trial', [
    '-dev',
    `-hcl=${settings.replace('enabled = true', 'enabled = true, trial = true')}`,
  ])
  try {
    await start(trial)
    await trial.put('/v1/kv/shop/prices', '1')
    await page.goto(`http://${trial.host}:8500/ui/access`)
    await page.getByLabel('Secret ID').fill(management)
    await button('Log in').click()
    await page.getByRole('link', { name: 'key:write "shop/prices"' }).click()
    await page
      .getByRole('listitem')
      .filter({ hasText: 'shop/prices' })
      .getByText('allowed by trial mode')
      .waitFor()
  } finally {
    await trial.kill()
  }
})

test('the overview names a service whose token lacks a permission', async () => {
  const as = (token: string) => new ApiClient({ address: `${agent.host}:8500`, token })
  const write = async (
    path: string,
    body: object,
    token = management,
  ): Promise<{ readonly [name: string]: string }> => {
    const reply = await as(token).request('PUT', path, { body: JSON.stringify(body) })
    expect(reply.status, reply.body.toString()).toBe(200)
    return JSON.parse(reply.body.toString() || '{}') as { readonly [name: string]: string }
  }
  const rules = (policy: string) => ({ Name: 'cart', Rules: `service "cart" { policy = "${policy}" }` })
  const { ID } = await write('/v1/acl/policy', rules('write'))
  const { SecretID } = await write('/v1/acl/token', { Policies: [{ ID }] })
  const check = { CheckID: 'cart', TTL: '1h' }
  await write('/v1/agent/service/register', { Name: 'cart', Check: check }, SecretID)
  await write(`/v1/acl/policy/${ID}`, rules('read'))
  // The agent's own token may report a new result, but not bring back a check that the catalog has lost.
  await write('/v1/catalog/deregister', { Node: 'guarded', CheckID: 'cart' })
  // With a new token, the agent reads the catalog at once.
  await write('/v1/agent/token/config_file_service_registration', { Token: management })
  await logIn(management)
  await open()
  await page
    .getByRole('alert')
    .getByText(`guarded: cannot update cart in the catalog: Permission denied`)
    .waitFor()
})

test('what the reader may not see is not called absent, and the login returns there, also in new tabs', async () => {
  const api = new ApiClient({ address: `${agent.host}:8500`, token: management })
  const write = (path: string, body: object) => api.request('PUT', path, { body: JSON.stringify(body) })
  await write('/v1/catalog/register', { Node: 'app-17', Address: '10.0.0.17', Service: { Service: 'pay' } })
  await write('/v1/kv/bank/rate', {})
  const limited = '11111111-2222-3333-4444-666666666666'
  await write('/v1/acl/token', { SecretID: limited, ServiceIdentities: [{ ServiceName: 'till' }] })
  const context = await browser.newContext({ locale: 'en-US', viewport: { width: 360, height: 700 } })
  context.setDefaultTimeout(timeoutMs)
  const [first, second] = [await context.newPage(), await context.newPage()]
  const address = (view: string) => `http://${agent.host}:8500/ui/${view}`
  const logInThere = async (secret: string) => {
    await first.locator('.unseen').getByRole('link', { name: 'Log in' }).click()
    await first.getByLabel('Secret ID').fill(secret)
    await first.keyboard.press('Enter')
  }
  for (const view of ['kv/', 'nodes/app-17', 'services/pay']) {
    await first.goto(address(view))
    await first.getByText('may not have permission').waitFor()
  }
  expect(await first.evaluate('document.documentElement.scrollWidth')).toBe(360)
  await logInThere(limited)
  await first.locator('.rows').getByText('pay on app-17').waitFor()
  await second.goto(address('access'), { waitUntil: 'commit' })
  await second.locator('dl', { hasText: 'Service identity' }).getByText('till').waitFor()
  await first.goto(address('kv/bank/'))
  await logInThere(management)
  await first.locator('.rows').getByRole('link', { name: 'rate' }).waitFor()
  await context.close()
})

test.each(['this tab', 'another tab'])(
  'after a logout in %s, Back shows no secret, even without a reload',
  async (where) => {
    await agent.put(`/v1/kv/vault/password?token=${management}`, 'hunter2')
    await page.addInitScript(`sessionStorage.setItem('proconsul-token', '${management}')`)
    await open('kv/vault/password')
    await page.locator('.value').getByText('hunter2').waitFor()
    await page.getByRole('link', { name: 'Access', exact: true }).click()
    await page.getByRole('link', { name: 'New policy' }).click()
    await page.getByLabel('Rules (HCL').fill('# long work')
    await page.goBack()
    await Promise.all([
      page.waitForEvent('dialog').then((question) => question.dismiss()),
      where === 'this tab'
        ? button('Log out').dispatchEvent('click')
        : page.evaluate(`new BroadcastChannel('proconsul-token').postMessage({ token: '', at: Date.now() })`),
    ])
    await page.evaluate('history.back()')
    await page.getByRole('alert').getByText('vault/password').waitFor()
    expect(await page.content()).not.toContain('hunter2')
  },
)
