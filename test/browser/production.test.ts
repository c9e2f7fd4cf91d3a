/** The page with four namespaces, of which prod is marked as production and is down. */
import { randomUUID } from 'node:crypto'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest, served } from './browser-page.ts'

const management = randomUUID()
const names = ['default', 'dev', 'beta', 'prod']
const agent = new AgentProcess(`${await claimNet()}.1`, 'solo', [
  '-dev',
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${management}", default = "${management}" } }`,
])
let page: Page

async function start(): Promise<void> {
  await agent.start()
  await eventually('prod is marked', () => agent.put('/v1/namespace', { Name: 'prod', Production: true }))
  for (const Name of ['dev', 'beta']) await agent.put('/v1/namespace', { Name })
  for (const name of names) await agent.put(`/v1/kv/app/database?ns=${name}`, `db-of-${name}`)
  await agent.put('/v1/kv/app/colour?ns=dev', 'blue')
  await fail('prod', 'web')
}

pageForEachTest({ ...served(agent), start }, (opened) => (page = opened))

const fail = (name: string, Service: string) =>
  agent.put(`/v1/catalog/register?ns=${name}`, {
    Node: 'host',
    Address: agent.host,
    Service: { Service },
    Check: { Name: 'http', ServiceID: Service, Status: 'critical' },
  })

async function open(view: string, token = management): Promise<void> {
  await page.addInitScript(`sessionStorage.setItem('proconsul-token', '${token}')`)
  await page.goto(`http://${agent.host}:8500/ui/${view}`)
}

async function tokenWith(Rules: string) {
  const [Name, SecretID] = [randomUUID(), randomUUID()]
  await agent.put('/v1/acl/policy', { Name, Rules })
  await agent.put('/v1/acl/token', { SecretID, Policies: [{ Name }] })
  return SecretID
}

const button = (name: string) => page.getByRole('button', { name, exact: true })
const see = (text: string) => page.getByText(text).first().waitFor()
const headline = (name: string) => page.getByRole('heading', { name, level: 1 }).waitFor()
const cellsOf = (key: string) => page.locator('tr', { hasText: key }).locator('td').allTextContents()

test('the header, the breadcrumbs, the title and the buttons name production', async () => {
  await open('kv/app/database?ns=prod')
  await page.locator('.namespace-bar').getByText('Production', { exact: true }).waitFor()
  await button('Delete').click()
  await button('Delete in prod').waitFor()
  expect(await page.title()).toBe('prod · database · Proconsul')
  expect(await page.locator('.path a').first().textContent()).toBe('prod Production')
})

test('the form sets and removes the mark, and a marked namespace has no Delete button', async () => {
  await open('namespaces')
  for (const isMarked of [true, false]) {
    await button('Edit beta').click()
    await page.getByRole('checkbox').setChecked(isMarked)
    await button('Save').click()
    await button('Delete beta').waitFor({ state: isMarked ? 'detached' : 'visible' })
  }
})

test.each([
  ['operator = "read"', 'Your token can read nothing'],
  ['namespace "prod" { key_prefix "" { policy = "read" } }', 'Your token sees no service'],
  ['namespace "prod" { service_prefix "" { policy = "read" } }', 'Your token sees no service'],
])('with %s, prod does not look healthy', async (rules, text) => {
  const token = await tokenWith(rules)
  await open('?ns=prod', token)
  await headline(`${text} in prod`)
  await open('namespaces', token)
  await page.locator('.row', { hasText: 'prod' }).getByText(text).waitFor()
})

test('a list that is empty for lack of rights says so', async () => {
  await open('services?ns=prod', await tokenWith('operator = "read"'))
  await see('Your token can read nothing in prod')
})

test('an outage in production leads the overview, even of a namespace with more outages', async () => {
  for (const service of ['toy', 'demo']) await fail('dev', service)
  await open('?ns=dev')
  await headline('Production outage in prod')
  await open('?ns=prod')
  await page.locator('.columns ~ .elsewhere').waitFor()
  await headline('web is down')
})

test('the table tells missing keys from hidden and unread ones', async () => {
  const token = await tokenWith(
    ['dev', 'beta'].map((name) => `namespace "${name}" { key_prefix "" { policy = "read" } }`).join('\n'),
  )
  await page.route(
    ({ pathname, searchParams }) => pathname === '/v1/kv/app/' && !searchParams.has('ns'),
    (route) => route.abort(),
  )
  await open('kv/app/?ns=dev&view=side-by-side&columns=dev,beta,prod,default', token)
  await see('2 differences')
  expect(await cellsOf('colour')).toEqual(['A 4 bytes', 'Missing', 'Not visible', 'Not read'])
  await page.getByLabel('Show values').check()
  await see('db-of-beta')
  expect(await cellsOf('database')).toEqual(['A db-of-dev', 'B db-of-beta', 'Not visible', 'Not read'])
})

test('the table leads to a copy into production, which shows the values and ticks nothing', async () => {
  await open('kv/app/?ns=dev')
  await page.getByRole('link', { name: 'Side by side' }).click()
  await page.getByRole('link', { name: 'Choose keys' }).click()
  await see('db-of-dev')
  expect(await page.locator('.edits :checked').count()).toBe(0)
  await page.getByLabel('app/colour').check()
  await button('Copy 1 to app/ (prod)').click()
  await page.locator('dialog').getByText('blue').waitFor()
  await button('Copy 1 key to prod').click()
  await see('View change')
  expect(await agent.get('/v1/kv/app/?recurse&ns=prod')).toMatchObject([
    { Value: btoa('blue') },
    { Value: btoa('db-of-prod') },
  ])
})

test('with 2,000 keys in four namespaces, the table draws a part, searches all, and fits a phone', async () => {
  for (const name of names)
    for (let from = 0; from < 2_000; from += 50) {
      const sets = Array.from({ length: 50 }, (_, at) => ({
        KV: { Verb: 'set', Key: `many/key-${from + at}`, Value: btoa('x'.repeat(200)) },
      }))
      await agent.put(`/v1/txn?ns=${name}`, sets)
    }
  await agent.put('/v1/kv/many/key-999?ns=prod', 'other')
  await page.setViewportSize({ width: 360, height: 800 })
  await open('kv/many/?ns=dev&view=side-by-side')
  await see('1 difference · 1,999 equal keys')
  expect(await page.locator('tbody td').count()).toBe(200)
  expect(await page.locator('tbody th').first().textContent()).toBe('≠key-999')
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360)
  await page.locator('.further').click()
  await page.locator('tbody tr:nth-child(51) :focus').waitFor()
  await page.getByRole('searchbox').fill('999')
  await see('1 difference · 1 equal key')
  await page.getByLabel('Hide equal keys').check()
  await button('Remove the column beta').click()
  await see('1 difference · 1 equal key')
  expect(await cellsOf('key-')).toEqual(['A 200 bytes', 'A 200 bytes', 'B 5 bytes'])
  await page.getByLabel('Add a namespace').selectOption('beta')
  await page.getByRole('columnheader', { name: 'beta' }).waitFor()
})

test('saving a policy shows that its block grants nothing, until it is corrected', async () => {
  const rulesFor = (name: string) =>
    page.getByLabel('Rules').fill(`namespace "${name}" { key_prefix "" { policy = "read" } }`)
  const warning = page.locator('.notice.warning', { hasText: 'Dev' })
  await open('access/policies/new?ns=default')
  await page.getByLabel('Name', { exact: true }).fill('team')
  await rulesFor('Dev')
  await button('Create').click()
  await warning.waitFor()
  await rulesFor('dev')
  await button('Save').click()
  await warning.waitFor({ state: 'detached' })
})
