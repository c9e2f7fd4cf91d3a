/** Access → Denials, and the denials on the page of a token. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest, served } from './browser-page.ts'

const management = '11111111-2222-3333-4444-555555555555'
const tokens = `tokens { initial_management = "${management}", agent = "${management}" }`
const agent = new AgentProcess(`${await claimNet()}.1`, 'web-1', [
  '-dev',
  `-hcl=acl { enabled = true, default_policy = "deny", ${tokens} }`,
])
const as = (token: string) => new ApiClient({ address: `${agent.host}:8500`, token })
const hostile = '<img src=x onerror=alert(1)>$(reboot)\u202e'
let page: Page

async function grant(...args: readonly string[]): Promise<string> {
  const environment = { CONSUL_HTTP_ADDR: `${agent.host}:8500`, CONSUL_HTTP_TOKEN: management }
  return (await run(['acl', 'grant', ...args, '-out=-'], environment)).stdout.trim()
}

async function start(): Promise<void> {
  await agent.start()
  await eventually(
    'the first token exists',
    async () => (await as(management).request('GET', '/v1/acl/tokens')).status === 200,
  )
  const shop = as(await grant('shop'))
  await shop.request('GET', '/v1/kv/flags/beta')
  await shop.request('PUT', '/v1/txn', { body: JSON.stringify([{ KV: { Verb: 'set', Key: hostile } }]) })
  await agent.api.request('GET', '/v1/health/service/billing')
  await as('stale').request('GET', '/v1/kv/a')
}

pageForEachTest({ ...served(agent), start }, (each) => (page = each))

async function openDenials(secret: string): Promise<void> {
  await page.goto(`http://${agent.host}:8500/ui/access`)
  await page.getByLabel('Secret ID').fill(secret)
  await page.getByRole('button', { name: 'Log in', exact: true }).click()
  await page.getByRole('link', { name: 'Denials', exact: true }).click()
  await page.getByRole('heading', { name: 'Denials', level: 1 }).waitFor()
}

const row = (hasText: string) => page.locator('.denials li').filter({ hasText })

test('each row has its token, host and command, and names stay text', async () => {
  await openDenials(management)
  const beta = await row('flags/beta').innerText()
  for (const part of ['key:read "flags/beta"', 'refused', 'shop (', 'on web-1', 'once'])
    expect(beta).toContain(part)
  expect(await row('flags/beta').locator('pre').innerText()).toBe(
    'proconsul acl grant shop -allow=key:read:flags/beta',
  )
  await row('flags/beta').getByRole('button', { name: 'Copy command' }).click()
  await row('flags/beta').getByRole('button', { name: 'Copied' }).waitFor()
  await row('billing').getByText('empty result').waitFor()
  expect(await row('Unknown token').locator('pre').count()).toBe(0)
  expect(await row('onerror').locator('b').innerText()).toContain(
    '<img src=x onerror=alert(1)>$(reboot)\\u202e',
  )
  expect(await page.locator('.denials img').count()).toBe(0)
})

test("a token's page shows only its own denials", async () => {
  await openDenials(management)
  await row('flags/beta').getByRole('link').click()
  await page.getByRole('heading', { name: 'Denials', level: 2 }).waitFor()
  expect([await row('key:').count(), await row('billing').count()]).toEqual([2, 0])
})

test('a viewer with only acl:read sees no name and no command', async () => {
  const put = async (path: string, json: object) =>
    JSON.parse((await as(management).request('PUT', path, { body: JSON.stringify(json) })).body.toString())
  await put('/v1/acl/policy', { Name: 'auditor', Rules: 'acl = "read"' })
  await openDenials((await put('/v1/acl/token', { Policies: [{ Name: 'auditor' }] })).SecretID)
  await page.getByText('Names that your token may not read are hidden.').waitFor()
  expect(await page.locator('main').innerText()).not.toMatch(/beta|billing|onerror|web-1|proconsul acl/)
})

test('servers that did not answer are named', async () => {
  await page.route('**/v1/internal/acl/denials*', (route) =>
    route.fulfill({ json: [], headers: { 'X-Proconsul-Servers-Missing': 'consul%202' } }),
  )
  await openDenials(management)
  await page.getByText('No answer from consul 2.').waitFor()
})
