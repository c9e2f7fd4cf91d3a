/** Export, import and restore in a real browser. */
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
const confirm = () => page.getByRole('dialog').getByRole('button', { name: 'Import' }).click()
const read = async (key: string, query = 'raw') =>
  (await agent.api.request('GET', `/v1/kv/${key}`, { query })).body.toString()
const choose = (content: string | object) =>
  page.getByLabel('Import', { exact: true }).setInputFiles({
    name: 'keys.json',
    mimeType: 'application/json',
    buffer: Buffer.from(typeof content === 'string' ? content : JSON.stringify(content)),
  })
const entry = (key: string, value: string) => ({ key, value: btoa(value) })

test('the flags of a lock survive export, import, editing and restoring', async () => {
  const flags = '3304740253564472344'
  const holds = (value: string) =>
    eventually(`the lock holds ${value}`, async () => {
      const record = await read('jobs/lock', '')
      return record.includes(flags) && record.includes(btoa(value))
    })
  await agent.put(`/v1/kv/jobs/lock?flags=${flags}`, 'one')
  await open('kv/jobs/')
  const saving = page.waitForEvent('download')
  await button('Export').click()
  const exported = readFileSync(await (await saving).path(), 'utf8')
  expect(exported).toContain(`"flags": ${flags},`)
  await agent.put('/v1/kv/jobs/lock', 'other')
  await choose(exported)
  await confirm()
  await holds('one')
  await open('kv/jobs/lock')
  await page.locator('.value').getByText(flags).waitFor()
  await button('Edit').click()
  await page.getByRole('textbox').fill('  two')
  await page.keyboard.press('Enter')
  await button('Save').click()
  await holds('  two\n  ')
  await button('Edit').waitFor()
  await page
    .locator('.history li:nth-child(2)', { hasText: 'one' })
    .getByRole('button', { name: 'Restore' })
    .click()
  await page.getByRole('dialog').getByRole('button', { name: 'Restore' }).click()
  await holds('one')
})

test('an import sets the expiry that an export has written', async () => {
  await open('kv/leases/')
  await choose([{ ...entry('leases/a', '1'), expire: '1h0m0s' }, entry('leases/b', '2')])
  await confirm()
  await eventually('it is imported', async () => (await read('leases/b')) === '2')
  expect(JSON.parse(await read('leases/a', ''))).toMatchObject([{ Value: btoa('1'), Expire: '1h0m0s' }])
})

test('an import stays in the open folder, and lists its keys first', async () => {
  await agent.put('/v1/kv/prod/db/host', 'real')
  await open('kv/staging/')
  await choose([entry('prod/db/host', 'test')])
  await page.getByRole('dialog').getByText('staging/db/host').waitFor()
  await page.getByRole('dialog').getByRole('combobox').selectOption('prod/db/')
  await page.getByRole('dialog').getByText('staging/host').waitFor()
  await confirm()
  await eventually('it is imported', async () => (await read('staging/host')) === 'test')
  expect(await read('prod/db/host')).toBe('real')
})

test('an import writes all keys or none, also if it needs several requests', async () => {
  const many = Array.from({ length: 200 }, (_, place) => entry(`many/${place}`, 'x'))
  await open('kv/many/')
  await choose([...many, { key: 'many/bad', value: 'hello' }])
  await page.getByRole('alert').getByText('Correct entry 201 of the file: many/bad').waitFor()
  await choose([...many, entry('many/huge', 'x'.repeat(600_000))])
  await confirm()
  await page.getByRole('alert').getByText('many/huge').waitFor()
  await button('Close').click()
  await choose(many)
  await page.getByRole('dialog').waitFor()
  await agent.put('/v1/kv/many/199', 'theirs')
  await confirm()
  await page.getByRole('alert').getByText('many/199').waitFor()
  expect(JSON.parse(await read('many/', 'keys'))).toEqual(['many/199'])
  await button('Close').click()
  await choose([...many, entry('many/large', 'x'.repeat(450_000))])
  await confirm()
  await eventually('the last key is there', async () => (await read('many/large')).length === 450_000)
  expect(JSON.parse(await read('many/', 'keys'))).toHaveLength(201)
})

test('an import reports broken syntax, and the undo of its last part points to the first', async () => {
  await open('kv/split/')
  await choose([
    entry('split/app.json', '{"a": }'),
    ...Array.from({ length: 129 }, (_, at) => entry(`split/${at}`, 'x')),
  ])
  await page.getByText('split/app.json · invalid JSON in line 1').waitFor()
  await button('Import despite errors').click()
  await page.locator('.done').getByRole('link').click()
  await page.getByRole('link', { name: /Created.*app.json/ }).click()
  await button('Undo this change').click()
  await page.locator('dialog li', { hasText: '127 keys in split/' }).getByRole('link').click()
  await button('Undo this change').click()
  await button('Delete 127 keys').waitFor()
})

test('an import that is sent twice does not conflict with itself', async () => {
  await open('kv/twice/')
  await page.route('**/v1/txn', (route) => route.fetch().then(() => route.continue()))
  await choose([entry('twice/a', '1')])
  await confirm()
  expect(await page.locator('.done, dialog [role=alert]').textContent()).toContain('Done. 1 key')
  expect(await read('twice/a')).toBe('1')
})
