/** The page of an agent whose `default_namespace` is dev, which the first test creates. */
import { readFileSync } from 'node:fs'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest, served } from './browser-page.ts'

const management = '11111111-2222-3333-4444-555555555555'
const team = '11111111-2222-3333-4444-666666666666'
const agent = new AgentProcess(`${await claimNet()}.1`, 'solo', [
  '-dev',
  '-hcl=default_namespace = "dev"',
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${management}", default = "${management}" } }`,
])
let page: Page

pageForEachTest(served(agent), (opened) => (page = opened))

async function open(view: string, token = management): Promise<void> {
  await page.addInitScript(`sessionStorage.setItem('proconsul-token', '${token}')`)
  await page.goto(`http://${agent.host}:8500/ui/${view}`)
}

const button = (name: string) => page.getByRole('button', { name, exact: true })
const link = (name: string) => page.getByRole('link', { name, exact: true })
const see = (text: string | RegExp) => page.getByText(text).first().waitFor()
const choice = () => page.getByLabel('Namespace', { exact: true })
const confirm = () => page.locator('dialog .actions button').last().click()
const sizeIn = (name: string) => agent.get<number>(`/v1/kv/app/size?raw&ns=${name}`)

const register = (name: string, Status: string) =>
  agent.put(`/v1/catalog/register?ns=${name}`, {
    Node: 'host',
    Address: agent.host,
    Service: { Service: 'web' },
    Check: { Name: 'http', ServiceID: 'web', Status, Output: `output of ${name}` },
  })

test('the first namespace is created from the list of services, and gets a copy of the keys', async () => {
  await eventually('there is a leader', () => agent.put('/v1/kv/app/size?ns=default', '1'))
  await open('kv/app/')
  await see('size')
  expect(await page.title()).toBe('app · Proconsul')
  expect(await page.locator('body').textContent()).not.toMatch(/default|Side by side/)
  await link('Services').click()
  await link('Namespaces').click()
  expect(await choice().count()).toBe(0)
  await button('New namespace').click()
  for (const name of ['Dev', 'default', 'dev']) {
    await page.getByLabel('Name', { exact: true }).fill(name)
    expect(await page.locator('input:invalid').count()).toBe(name === 'dev' ? 0 : 1)
  }
  await confirm()
  await link('Copy keys into it').click()
  await button('Copy 1 to / (dev)').click()
  await see('In namespace dev of datacenter dc1')
  await confirm()
  await link('View change').click()
  await button('Undo this change').waitFor()
  expect(await sizeIn('dev')).toBe(1)
})

test('an older link means default, and neither drafts nor writes cross over', async () => {
  await open('')
  await page.waitForURL(/\/ui\/\?ns=dev$/)
  await open('kv/app/size')
  await page.waitForURL(/ns=default$/)
  await button('Edit').click()
  await page.locator('textarea').fill('2')
  await choice().selectOption('dev')
  await button('Edit').click()
  expect(await page.locator('textarea').inputValue()).toBe('1')
  await page.locator('textarea').fill('3')
  await button('Save in dev').click()
  await button('Edit').waitFor()
  await choice().selectOption('default')
  await button('Save in default').click()
  await button('Edit').waitFor()
  expect([await sizeIn('default'), await sizeIn('dev')]).toEqual([2, 3])
})

test('commands name the namespace, and exports do not', async () => {
  await open('kv/none/?ns=dev')
  await see('proconsul kv put -namespace=dev')
  await link('Key/Value').first().click()
  const [download] = await Promise.all([page.waitForEvent('download'), button('Export').click()])
  expect(JSON.parse(readFileSync(await download.path(), 'utf8'))).toEqual([
    { key: 'app/size', flags: 0, value: btoa('3') },
  ])
})

test.each([
  ['All is well', { status: 403, body: 'Forbidden' }],
  ['All is well', { contentType: 'text/html', body: '<html>' }],
  ['All is well', { json: { code: 404 } }],
  ['is unknown', { status: 502, body: 'Bad Gateway' }],
  ['is unknown', { status: 500, headers: { 'X-Proconsul-Error': 'raft.no-leader' } }],
])('the overview says "%s" if the list of namespaces gets %j', async (name, response) => {
  await page.route('**/v1/namespaces*', (route) => route.fulfill(response))
  await open('?ns=default')
  await page.getByRole('heading', { name }).waitFor()
})

test('an outage in prod heads the overview of default, and its cause is one click away', async () => {
  await agent.put('/v1/namespace', { Name: 'prod', Meta: { owner: 'ops' } })
  await register('dev', 'passing')
  await register('prod', 'critical')
  await open('alerts?ns=default')
  await see('prod web is down')
  await link('Overview').click()
  await see('Outage in namespace prod')
  await page.locator('.elsewhere .row').click()
  await page.getByRole('heading', { name: 'web is down' }).waitFor()
  await see('output of prod')
})

test('the overview is not green while the other namespaces cannot be read', async () => {
  await page.route('**/v1/internal/ui/namespaces*', (route) => route.fulfill({ status: 500, body: 'busy' }))
  await open('?ns=dev')
  await see('The health of the namespaces cannot be read')
  expect(await page.locator('h1 .mark.warning').count()).toBe(1)
})

test('a token with the block for dev can use every view, and sees nothing of prod', async () => {
  await open('access/policies/new?ns=dev')
  await page.getByLabel('Name', { exact: true }).fill('team')
  await button('Add a namespace block').click()
  await page.locator('button.main').click()
  await eventually('the policy exists', () =>
    agent.put('/v1/acl/token', { SecretID: team, Policies: [{ Name: 'team' }] }),
  )
  const refused: string[] = []
  page.on('response', (each) => each.status() >= 400 && each.status() !== 403 && refused.push(each.url()))
  await open('services', team)
  await page.locator('.no-rights a').click()
  await page.locator('h1 .mark.passing').waitFor()
  const views = {
    services: 'web',
    'services/web': 'host',
    nodes: 'host',
    'nodes/host': 'web',
    timeline: 'app/size',
    'kv/app/size': 'Edit',
    intentions: 'only in the namespace default',
    namespaces: 'No failures seen',
  }
  for (const [view, text] of Object.entries(views)) {
    await open(`${view}?ns=dev`, team)
    await see(text)
    expect(await page.locator('body').textContent(), view).not.toMatch(/prod|Mesh|denied/)
  }
  expect(refused).toEqual([])
  await open('services?ns=prod', team)
  await see('Namespace prod does not exist, or you cannot see it')
})

test('the drain of a node says which namespaces it covers', async () => {
  await open('nodes/solo?ns=default')
  await button('Start maintenance').first().click()
  await see('covers its host in all namespaces')
  await open('nodes/host?ns=dev')
  await button('Start maintenance').first().click()
  await see('covers only namespace dev')
  await confirm()
  await button('End maintenance').waitFor()
  expect(await agent.get('/v1/catalog/overrides?ns=prod')).toEqual([])
})

test("a host's silence shows in dev, but can be ended only in default", async () => {
  await agent.put('/v1/agent/service/register?ns=dev', { Name: 'on-solo' })
  await agent.put('/v1/health/silence?ns=default', { Node: 'solo', Reason: 'kernel', TTL: '1h' })
  await open('nodes/solo?ns=dev')
  await see('Whole host; end it in default')
  expect(await button('End silence').count()).toBe(0)
  await open('nodes/solo?ns=default')
  await button('End silence').click()
  await confirm()
  await button('Silence').waitFor()
  await agent.put('/v1/agent/service/deregister/on-solo?ns=dev')
})

test('a new limit keeps the metadata, and deleting a filled namespace takes its name', async () => {
  await open('namespaces?ns=prod')
  await button('Edit prod').click()
  await page.getByLabel('Size limit in MiB').fill('2')
  await confirm()
  await see('of 2 MiB')
  expect(await agent.get('/v1/namespace/prod')).toMatchObject({ Meta: { owner: 'ops' } })
  await button('Delete prod').click()
  await see('This deletes 1 service, 1 instance, 0 keys')
  for (const name of ['dev', 'prod']) {
    await page.getByLabel('Type prod to confirm').fill(name)
    await confirm()
  }
  await link('prod').waitFor({ state: 'detached' })
  await page.waitForURL(/ns=default$/)
})

test('an open page says that its namespace is gone, and recovers when it returns', async () => {
  await open('kv/app/?ns=dev')
  await see('size')
  await agent.api.request('DELETE', '/v1/namespace/dev', { query: 'force' })
  await page.getByRole('heading', { name: 'Namespace dev does not exist' }).waitFor()
  await agent.put('/v1/namespace', { Name: 'dev' })
  await see('proconsul kv put -namespace=dev')
})
