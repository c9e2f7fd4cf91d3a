/** The login at a real identity provider, set up with the commands of the manual. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { clientSecret, IdentityProvider } from '../support/identity-provider.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const management = '11111111-2222-3333-4444-555555555555'
const tokens = `tokens { initial_management = "${management}", agent = "${management}" }`
const agent = new AgentProcess(`${net}.1`, 'guarded', [
  '-dev',
  `-hcl=acl { enabled = true, default_policy = "deny", ${tokens} }`,
])
const admin = new ApiClient({ address: `${agent.host}:8500`, token: management })
const provider = new IdentityProvider(`${net}.2`)
const ui = `http://${agent.host}:8500/ui/`

let page: Page
pageForEachTest(
  {
    async start() {
      await Promise.all([agent.start(), provider.start([`${ui}oidc/callback`])])
      await provider.setUp(agent, management)
      await admin.request('PUT', '/v1/kv/shop/colour', { body: 'red' })
    },
    stop: () => Promise.all([agent.kill(), provider.stop()]),
    output: () => agent.output,
  },
  (opened) => (page = opened),
)

const button = (name: string, on = page) => on.getByRole('button', { name, exact: true })
const alert = (text: string | RegExp) => page.getByRole('alert').getByText(text)
const read = async (path: string, query = '') => (await admin.request('GET', path, { query })).body.toString()
const secret = () => page.evaluate<string>(`sessionStorage.getItem('proconsul-token')`)

/** Opens a view that needs a login, and follows the page to the provider. */
async function begin(view: string): Promise<void> {
  await page.goto(ui + view)
  await page.getByRole('link', { name: 'Log in to see more' }).click()
  await button('Log in with Example SSO').click()
}

async function signIn(account: string, on = page): Promise<void> {
  await on.getByLabel('Account').fill(account)
  await button('Sign in', on).click()
}

async function logIn(account: string, view: string): Promise<void> {
  await begin(view)
  await signIn(account)
  await page
    .getByRole('banner')
    .getByRole('link', { name: `${account}@example.com` })
    .waitFor()
}

test('a person of the second group changes a key, is named in the timeline, and leaves no token', async () => {
  await logIn('mei', 'kv/shop/colour')
  expect(page.url()).toBe(`${ui}kv/shop/colour`)
  await button('Edit').click()
  await page.getByRole('textbox', { name: 'Value of' }).fill('blue')
  await button('Save').click()
  await page.locator('.value pre', { hasText: 'blue' }).waitFor()
  await page.getByRole('link', { name: 'Timeline', exact: true }).click()
  await page.getByRole('main').getByText('mei@example.com').first().waitFor()

  await page.getByRole('banner').getByRole('link', { name: 'mei@example.com' }).click()
  await button('Log out').click()
  await button('Log in with Example SSO').waitFor()
  expect(await read('/v1/acl/tokens')).not.toContain('mei@example.com')
})

test('a person of the first group sees services, but can neither read nor change a key', async () => {
  await logIn('dev', 'services')
  await page.locator('.rows').getByRole('link', { name: 'consul' }).first().waitFor()
  await page.goto(`${ui}kv/shop/colour`)
  await alert('Permission denied').waitFor()
  const headers = { 'x-consul-token': await secret() }
  expect((await agent.api.request('PUT', '/v1/kv/shop/colour', { headers })).status).toBe(403)
})

test('a person of neither group is refused, and learns why', async () => {
  await begin('services')
  await button('Cancel').click()
  await alert('The identity provider responded: access_denied').waitFor()
  await button('Log in with Example SSO').click()
  await signIn('guest')
  await alert(/no binding rule matches guest@example.com.*list.groups = \["sales"\]/).waitFor()
  expect([page.url(), await secret()]).toEqual([`${ui}oidc/callback`, null])
})

test('the callback of a login that began elsewhere is refused, also during an own one', async () => {
  const body = JSON.stringify({ AuthMethod: 'sso', RedirectURI: `${ui}oidc/callback` })
  const reply = await agent.api.request('POST', '/v1/acl/oidc/auth-url', { body })
  const back = await provider.signIn(
    (JSON.parse(reply.body.toString()) as { AuthURL: string }).AuthURL,
    'mei',
  )
  await page.goto(back.href)
  await alert('was not started in this tab').waitFor()
  await button('Log in with Example SSO').click()
  await page.getByLabel('Account').waitFor()
  await page.goto(back.href)
  await alert('was not started in this tab').waitFor()
  expect(await secret()).toBeNull()
})

test('a login that ends loses no unsaved edit', async () => {
  await logIn('mei', 'kv/shop/colour')
  await button('Edit').click()
  const editor = page.getByRole('textbox', { name: 'Value of' })
  await editor.fill('green')
  await agent.api.request('POST', '/v1/acl/logout', { headers: { 'x-consul-token': await secret() } })
  await alert('was deleted or has expired').waitFor()
  await page.context().clearCookies()
  const [popup] = await Promise.all([page.waitForEvent('popup'), button('Log in with Example SSO').click()])
  await Promise.all([popup.waitForEvent('close'), signIn('mei', popup)])
  await alert('was deleted or has expired').waitFor({ state: 'detached' })
  expect(await editor.inputValue()).toBe('green')
  await button('Save').click()
  await page.locator('.value pre', { hasText: 'green' }).waitFor()
})

test('an administrator edits the method without seeing its secret, adds a rule, and tells tokens apart', async () => {
  await page.addInitScript(`sessionStorage.setItem('proconsul-token', '${management}')`)
  await page.goto(`${ui}access/auth-methods`)
  await page.locator('.rows').getByRole('link', { name: 'sso' }).click()
  await page.getByLabel('Token lifetime').fill('2h')
  expect(await page.getByLabel('Configuration (JSON)').inputValue()).toContain(
    '"OIDCClientSecret": "<hidden>"',
  )
  await Promise.all([
    page.waitForResponse((response) => response.request().method() === 'PUT'),
    button('Save').click(),
  ])
  expect(JSON.parse(await read('/v1/acl/auth-method/sso'))).toMatchObject({
    MaxTokenTTL: '2h0m0s',
    Config: { OIDCClientSecret: clientSecret },
  })

  await page.getByRole('link', { name: 'New binding rule' }).click()
  await page.getByText('matches every account of the issuer').waitFor()
  await page.getByLabel('Selector').fill('"audit" in list.groups')
  await page.getByLabel('Grants a').selectOption('policy')
  await page.getByLabel('With the name').fill('look')
  await button('Create').click()
  await page.getByRole('heading', { name: 'policy look' }).waitFor()
  expect(await read('/v1/acl/binding-rules', 'authmethod=sso')).toContain('audit')

  await page.goto(`${ui}access/auth-methods/new`)
  await page.getByLabel('Name', { exact: true }).fill('SSO')
  await button('Create').click()
  await alert('There is already an auth method named sso').waitFor()

  const ids = ['aaaaaaaa', 'bbbbbbbb'].map((start) => `${start}-2222-3333-4444-555555555555`)
  for (const AccessorID of ids)
    await admin.request('PUT', '/v1/acl/token', { body: JSON.stringify({ AccessorID, Description: 'twin' }) })
  for (const view of ['access', 'access/tokens']) {
    await page.goto(ui + view)
    for (const id of ids) await page.locator('li', { hasText: 'twin' }).getByText(id.slice(0, 8)).waitFor()
  }
})
