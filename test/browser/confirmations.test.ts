/** An action does what its dialog showed, or says why it does not. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { runWith } from '../cli/fake-environment.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest, served } from './browser-page.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 'solo', ['-dev'])
let page: Page

async function start(): Promise<void> {
  await agent.start()
  await eventually('prod exists', () => agent.put('/v1/namespace', { Name: 'prod', Production: true }))
}

pageForEachTest({ ...served(agent), start }, (opened) => (page = opened))

const open = (view: string) => page.goto(`http://${agent.host}:8500/ui/${view}`)
const button = (name: string) => page.getByRole('button', { name, exact: true })
const dialog = (text: string) => page.getByRole('dialog').filter({ hasText: text }).waitFor()
const confirm = () => page.locator('dialog .actions button').last().click()
const alert = (text: string) => page.getByRole('alert').getByText(text).waitFor()
const register = (Node: string, Service: string, more = {}) =>
  agent.put('/v1/catalog/register', { Node, Address: '10.0.0.1', Service: { Service }, ...more })
const maintenanceOn = async (node: string) =>
  (await agent.get<{ Type: string }[]>(`/v1/health/node/${node}`)).some(({ Type }) => Type === 'maintenance')

test('a folder that has grown is counted again, and its page leads to an undo without a false warning', async () => {
  await agent.put('/v1/kv/app/a', '1')
  await open('kv/app/')
  await button('Delete folder').click()
  await dialog('1 key in it')
  for (const key of ['b', 'c']) await agent.put(`/v1/kv/app/${key}`, '1')
  await confirm()
  await dialog('Nothing was deleted')
  await dialog('3 keys in it')
  expect(await agent.get('/v1/kv/app/?keys')).toHaveLength(3)
  await confirm()
  await page.waitForURL(/ui\/kv\/?(\?|$)/)
  await open('kv/app/')
  await page.getByRole('link', { name: 'View or undo that change' }).click()
  await button('Undo this change').click()
  await dialog('3 to create')
  expect(await page.getByText('may have belonged to a lock').count()).toBe(0)
})

test('the forms of a namespace overwrite nothing that they did not show', async () => {
  const limited = { Name: 'dev', Description: 'theirs', MaxBytes: 2 ** 21 }
  await open('namespaces')
  await button('New namespace').click()
  await page.getByLabel('Name', { exact: true }).fill('dev')
  await agent.put('/v1/namespace', limited)
  await page.keyboard.press('Enter')
  await alert('dev already exists')
  await button('Edit dev').click()
  await page.getByLabel('Description').fill('mine')
  await agent.put('/v1/namespace', { ...limited, MaxBytes: 2 ** 22 })
  await confirm()
  await alert('somebody changed dev')
  await button('Edit dev').click()
  await page.getByLabel('Description').fill('mine')
  await confirm()
  await page.getByText('Saved namespace dev').waitFor()
  expect(await agent.get('/v1/namespace/dev')).toMatchObject({ Description: 'mine', MaxBytes: 2 ** 22 })
})

test('the deletion of a namespace names its shares, and who depends on it', async () => {
  for (const Name of ['source', 'taker']) await agent.put('/v1/namespace', { Name })
  await register('n', 'mail', { Namespace: 'source' })
  const environment = { CONSUL_HTTP_ADDR: `${agent.host}:8500` }
  const { code } = await runWith('services share -name=mail -from=source -to=taker'.split(' '), {
    environment,
  })
  expect(code).toBe(0)
  await open('namespaces')
  await button('Delete source').click()
  await dialog('taker takes services from this namespace')
  await page.keyboard.press('Escape')
  await button('Delete taker').click()
  await dialog('Its shares and peerings with source end')
  await page.getByLabel('Type taker').fill('taker')
  await confirm()
  await button('Delete taker').waitFor({ state: 'detached' })
})

test('a dialog names the node of an instance, and warns only of the last healthy one', async () => {
  const askFor = async (name: string): Promise<string> => {
    await button(name).click()
    const text = await page.getByRole('dialog').innerText()
    await page.keyboard.press('Escape')
    return text
  }
  for (const node of ['c5', 'c6']) await register(node, 'api')
  await open('nodes/c5')
  await button('Details of api').click()
  expect(await askFor('Deregister')).toMatch(/^(?![^]*healthy instance)[^]*api on c5 will be removed/)
  await register('c6', 'api', { Check: { Name: 'HTTP', ServiceID: 'api', Status: 'critical' } })
  expect(await askFor('Deregister')).toContain('This leaves api without a healthy instance')
  await page.locator('.inside').getByRole('button', { name: 'Start maintenance' }).click()
  await dialog('This leaves api without a healthy instance')
  await dialog('api on c5 will receive no requests')
})

test('the end of maintenance covers the override and the agent, or names what is left', async () => {
  const end = async (Node: string, ServiceID: string): Promise<void> => {
    await eventually('it is in maintenance', () => maintenanceOn(Node))
    await agent.put('/v1/catalog/override', [{ Node, ServiceID, Maintenance: 'also here' }])
    await open(`services/${ServiceID}`)
    await button(`Details of ${ServiceID}`).click()
    await button('Remove override').waitFor()
    await button('End maintenance').click()
    await confirm()
  }
  await agent.put('/v1/agent/service/register', { Name: 'near' })
  await agent.put('/v1/agent/service/maintenance/near?enable=true')
  await end('solo', 'near')
  await eventually('both have ended', async () => !(await maintenanceOn('solo')))
  const Check = {
    CheckID: '_service_maintenance:far',
    ServiceID: 'far',
    Name: 'm',
    Status: 'critical',
    Type: 'maintenance',
  }
  await register('remote', 'far', { Check })
  await end('remote', 'far')
  await dialog('far on remote is still in maintenance')
  await dialog('-disable -service=far')
})

test('an action without a leader is shown as pending, and its error stays', async () => {
  await agent.put('/v1/catalog/override', [{ Node: 'c5', Maintenance: 'disk' }])
  await open('nodes/c5')
  await page.route('**/v1/catalog/override?*', async (route) => {
    await page.getByRole('status').getByText('Waiting for the agent').waitFor()
    await route.fulfill({
      status: 500,
      headers: { 'X-Proconsul-Error': 'raft.no-leader' },
      body: 'No cluster leader',
    })
  })
  await button('Remove override').waitFor()
  await button('End maintenance').click()
  await confirm()
  await alert('No cluster leader')
  for (let polls = 0; polls < 8; polls++) await page.waitForResponse(/raft\/configuration/)
  await alert('No cluster leader')
})

test('the editor shows an error before it saves, and asks before it discards', async () => {
  const lines = Array.from({ length: 80 }, (_, at) => `name${at}: 1\n`).join('')
  await agent.put('/v1/kv/app.yaml', lines)
  await open('kv/app.yaml')
  await button('Edit').click()
  await page.getByRole('textbox').fill(`a: [\n${lines}`)
  await page.keyboard.press('Control+Enter')
  await dialog('This is not valid YAML')
  await page.keyboard.press('Enter')
  await page.evaluate('scrollTo(0, 0)')
  const { y = Infinity } = (await page.locator('form.editor .fault').boundingBox()) ?? {}
  expect(y).toBeLessThan(page.viewportSize()?.height ?? 0)
  await button('Cancel').click()
  await dialog('Discard your changes?')
  await confirm()
  await button('Edit').waitFor()
  expect(await agent.get('/v1/kv/app.yaml')).toMatchObject([{ Value: btoa(lines) }])
})

test('a long line gets no colours, and a long value no coloured copy', async () => {
  await agent.put('/v1/kv/word.hcl', `a = 1\n${'x'.repeat(60_000)} = 2`)
  await open('kv/word.hcl')
  await page.locator('.code-name').first().waitFor()
  expect(await page.locator('.code-name').allTextContents()).toEqual(['a'])
  await agent.put('/v1/kv/word.hcl', 'a = 1\n'.repeat(20_000))
  await page.getByText('120,000 bytes').waitFor()
  await button('Edit').click()
  await page.getByRole('textbox').waitFor()
  expect(await page.locator('.code-field .code').count()).toBe(0)
})

test('an export names its namespace, and an import into production warns', async () => {
  await agent.put('/v1/kv/shop/db?ns=prod', 'a')
  await open('kv/shop/?ns=prod')
  await page.getByText('Production', { exact: true }).first().waitFor()
  const [download] = await Promise.all([page.waitForEvent('download'), button('Export').click()])
  expect(download.suggestedFilename()).toBe('prod-shop.json')
  const buffer = Buffer.from(JSON.stringify([{ key: 'shop/db', value: btoa('b') }]))
  await page
    .getByLabel('Import', { exact: true })
    .setInputFiles({ name: 'a.json', mimeType: 'application/json', buffer })
  await dialog('prod is production')
})
