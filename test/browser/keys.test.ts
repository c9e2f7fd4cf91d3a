/** Keys as configuration and as locks, in a real browser. */
import { readFileSync } from 'node:fs'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest, served } from './browser-page.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 'solo', ['-dev'])
let page: Page

pageForEachTest(served(agent), (opened) => {
  page = opened
})

const open = (view = '') => page.goto(`http://${agent.host}:8500/ui/${view}`)
const button = (name: string) => page.getByRole('button', { name, exact: true })
const inDialog = (name: string) => page.getByRole('dialog').getByRole('button', { name, exact: true })
const value = () => page.getByRole('textbox', { name: 'Value of' })
/** What tidies a text is loaded when it is first needed. */
const shows = (text: string) =>
  eventually(`the editor shows ${JSON.stringify(text)}`, async () => (await value().inputValue()) === text)
const stored = async (key: string) =>
  (await agent.api.request('GET', `/v1/kv/${key}`, { query: 'raw' })).body.toString()

test('a locked key names its holder, warns before changes, and its session can be ended', async () => {
  await eventually('the node is in the catalog', async () => {
    return (await agent.get<object[]>('/v1/health/node/solo')).length > 0
  })
  const { ID } = JSON.parse(await agent.put('/v1/session/create', { Name: 'billing <b>' })) as { ID: string }
  await agent.put(`/v1/kv/jobs/billing?acquire=${ID}`, 'busy')
  await open('kv/jobs/billing')
  await page.getByText('Locked by billing <b> on solo.').waitFor()
  await page.getByText(/ Since today, .*\d:\d\d/).waitFor()
  await button('Edit').click()
  await page.getByText('The lock holder relies on this value').waitFor()
  await button('Cancel').click()
  await button('End session').click()
  await page.getByRole('dialog').getByText('will lose all its locks').waitFor()
  await inDialog('End session').click()
  await page.getByText('Locked by').waitFor({ state: 'detached' })
  expect(await stored('jobs/billing')).toBe('busy')
})

test('an edit shows its changes and syntax errors before it is saved', async () => {
  await agent.put('/v1/kv/shop/prices', '{"apple":1.0,"pear":2}')
  await open('kv/shop/prices')
  await button('Edit').click()
  await value().fill('{"apple":1.0,"pear":3')
  await page.getByText('This is not valid JSON. Line 1').waitFor()
  await button('Save anyway').waitFor()
  await value().fill('{"apple":1.0,"pear":3}')
  await button('Reformat').click()
  await shows('{\n  "apple": 1.0,\n  "pear": 3\n}\n')
  await page.locator('.removed', { hasText: '{"apple":1.0,"pear":2}' }).waitFor()
  await page.locator('.added', { hasText: '"pear": 3' }).waitFor()
  await button('Save').click()
  await button('Edit').waitFor()
  expect(await stored('shop/prices')).toBe('{\n  "apple": 1.0,\n  "pear": 3\n}\n')
})

test('YAML is checked and laid out, and keeps its comments', async () => {
  await agent.put('/v1/kv/shop/config.yaml', 'hosts: [a, b] # both\nport:   80\n')
  await open('kv/shop/config.yaml')
  await button('Edit').click()
  await button('Reformat').click()
  await page.locator('.added', { hasText: 'port: 80' }).waitFor()
  await shows('hosts: [ a, b ] # both\nport: 80\n')
  await value().fill('hosts: [a\nport: 80\n')
  await page.getByText('This is not valid YAML').waitFor()
})

test('TOML and XML are checked, and can be saved despite an error', async () => {
  await open('kv/shop/config.toml')
  await value().fill('a = yes')
  await page.getByText('This is not valid TOML').waitFor()
  await page.getByLabel('Format').selectOption('xml')
  await page.getByText('This is not valid XML').waitFor()
  await button('Save anyway').click()
  await button('Edit').waitFor()
  expect(await stored('shop/config.toml')).toBe('a = yes')
})

test('a failed save keeps the text, and its error ends with the next attempt', async () => {
  await agent.put('/v1/kv/shop/hours', '9 to 5')
  await open('kv/shop/hours')
  await button('Edit').click()
  await value().fill('9 to 6')
  await page.route(/hours\?cas/, (route) => route.abort())
  await button('Save').click()
  const error = page.getByRole('alert').getByText('The agent did not respond')
  await error.waitFor()
  expect(await value().inputValue()).toBe('9 to 6')
  await page.unroute(/hours\?cas/)
  await button('Save').click()
  await button('Edit').waitFor()
  expect([await stored('shop/hours'), await error.count()]).toEqual(['9 to 6', 0])
})

test('a folder is exported, deleted and imported again', async () => {
  await agent.put('/v1/kv/old/a?flags=7', 'first')
  await agent.put('/v1/kv/old/sub/b', 'second')
  await open('kv/old/')
  const saving = page.waitForEvent('download')
  await button('Export').click()
  const file = await (await saving).path()
  expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject([
    { key: 'old/a', flags: 7 },
    { key: 'old/sub/b' },
  ])
  await button('Delete folder').click()
  await page.getByRole('dialog').getByText('old/ and 2 keys in it').waitFor()
  await inDialog('Delete 2 keys').click()
  await page.getByRole('heading', { name: 'Key/Value' }).waitFor()
  expect((await agent.api.request('GET', '/v1/kv/old/a')).status).toBe(404)
  await page.getByLabel('Import').setInputFiles(file)
  await page.getByRole('dialog').getByText('2 to create, 0 to change').waitFor()
  await inDialog('Import').click()
  await page.locator('.rows').getByRole('link', { name: 'old/' }).waitFor()
  expect(await stored('old/sub/b')).toBe('second')
  expect(await agent.get('/v1/kv/old/a')).toMatchObject([{ Flags: 7 }])
})

test('a key with the name of a folder leads there, and lists mark keys with unsaved text', async () => {
  await agent.put('/v1/kv/app/motd', 'hello')
  await open('kv/app')
  await page.getByRole('link', { name: 'app/', exact: true }).click()
  await page.locator('.rows').getByRole('link', { name: 'motd' }).click()
  await button('Edit').click()
  await value().fill('hi')
  await page.getByRole('link', { name: 'Key/Value', exact: true }).first().click()
  await page.locator('.rows').getByRole('link', { name: 'app/' }).getByText('unsaved').waitFor()
})

test('an earlier version is restored after a look at the difference, also of a deleted key', async () => {
  await eventually('versions are kept', async () => {
    await agent.put('/v1/kv/shop/fees', 'apple: 3')
    await agent.put('/v1/kv/shop/fees', `apple: 300, ${Math.random()}`)
    return (await agent.get<{ Time: string | null }[]>('/v1/kv/shop/fees?history')).length > 1
  })
  await open('kv/shop/fees')
  const versions = page.locator('.history li')
  const restorePrevious = async (added: string) => {
    // All of them, so that none is added while one is pressed.
    const all = await agent.get<object[]>('/v1/kv/shop/fees?history')
    await versions.nth(all.length - 1).waitFor()
    await versions.nth(1).getByRole('button', { name: 'Restore' }).click()
    await page.getByRole('dialog').locator('.added', { hasText: added }).waitFor()
    await page.getByRole('dialog').getByRole('button', { name: 'Restore' }).click()
  }
  await restorePrevious('apple: 3')
  await eventually('it is restored', async () => (await stored('shop/fees')) === 'apple: 3')
  await agent.api.request('DELETE', '/v1/kv/shop/fees')
  await page.getByText('This key does not exist yet').waitFor()
  await restorePrevious('apple: 3')
  await eventually('it is back', async () => (await stored('shop/fees')) === 'apple: 3')
  await button('Edit').waitFor()
})

test('behind a proxy that does not pass the API, the page says so, and not that all is well', async () => {
  await open()
  await page.getByRole('heading', { name: 'All is well' }).waitFor()
  await page.route('**/v1/**', (route) => route.fulfill({ status: 404, body: 'Not Found' }))
  await page.getByRole('heading', { name: 'state of the cluster is unknown' }).waitFor()
  await page.reload()
  await page.getByRole('alert').getByText('cannot reach the API').waitFor()
  await page.getByRole('heading', { name: 'state of the cluster is unknown' }).waitFor()
})

test('without access control the page causes no 401, after which browsers forget the password of a proxy', async () => {
  const refused: string[] = []
  page.on('response', (response) => response.status() === 401 && refused.push(response.url()))
  await open('access')
  await page.getByText('Access control is off').waitFor()
  expect(refused).toEqual([])
})
