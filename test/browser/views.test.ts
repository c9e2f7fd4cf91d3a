/** How the page behaves for whoever works with it, in a real browser with one agent behind it. */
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
const heading = (name: string) => page.getByRole('heading', { name, level: 1 })
const value = () => page.getByRole('textbox', { name: 'Value of' })
const stored = async (key: string) =>
  (await agent.api.request('GET', `/v1/kv/${key}`, { query: 'raw' })).body.toString()
const hasFocus = (element: ReturnType<Page['locator']>) =>
  element.and(page.locator(':focus')).waitFor({ state: 'attached' })

test("addresses of Consul's page that people have kept lead to the same views", async () => {
  await agent.put('/v1/kv/app/motd', 'hello')
  await open('dc1/services')
  await page.waitForURL('**/ui/services')
  await page.locator('.rows').getByRole('link', { name: 'consul' }).waitFor()
  await open('dc1/nodes/solo/health-checks')
  await heading('solo').waitFor()
  await page.getByText('Serf Health Status').waitFor()
  await open('dc1/services/consul/instances')
  await page.getByText(`${agent.host}:8300`).waitFor()
  await open('dc1/kv/app/')
  await page.locator('.rows').getByRole('link', { name: 'motd' }).waitFor()
  await open('dc1/kv/app/motd/edit')
  await page.locator('pre', { hasText: 'hello' }).waitFor()
  await page.waitForURL('**/ui/kv/app/motd')
})

test('the page works below another path, and reports requests that the agent rejects', async () => {
  const settings = [
    '-ui-content-path=/tools/consul/',
    '-hcl=http_config{block_endpoints=["/v1/catalog/nodes"]}',
  ]
  const other = new AgentProcess(`${net}.2`, 'elsewhere', ['-dev', ...settings])
  try {
    await other.start()
    await page.goto(`http://${other.host}:8500/`)
    await page.getByRole('link', { name: 'Services', exact: true }).click()
    await page.locator('.rows').getByRole('link', { name: 'consul' }).click()
    await heading('consul').waitFor()
    expect(page.url()).toBe(`http://${other.host}:8500/tools/consul/services/consul`)
    await page.getByRole('link', { name: 'Nodes', exact: true }).click()
    await page.getByRole('alert').getByText('part of this view is missing').waitFor()
  } finally {
    await other.kill()
  }
})

test('the way back leads to the row that was opened, with the same search', async () => {
  for (let number = 100; number < 160; number++)
    await agent.put('/v1/agent/service/register', { Name: `shop-${number}` })
  await open('services')
  await page.getByRole('searchbox').fill('shop')
  const row = page.getByRole('link', { name: 'shop-150' })
  await row.click()
  await heading('shop-150').waitFor()
  await page.goBack()
  await hasFocus(row)
  await eventually('the list is where it was', () => page.evaluate<boolean>('scrollY > 500'))
  expect(await page.getByRole('searchbox').inputValue()).toBe('shop')
  await page.reload()
  await row.waitFor()
  await page.getByRole('link', { name: 'Skip to content' }).press('Enter')
  await hasFocus(heading('Services'))
  expect(await page.getByRole('searchbox').inputValue()).toBe('shop')
})

test('the way back to a folder shows the key that was opened', async () => {
  for (let number = 100; number < 160; number++) await agent.put(`/v1/kv/many/key-${number}`, 'x')
  await open('kv/many/')
  const row = page.locator('.rows').getByRole('link', { name: 'key-150' })
  await row.click()
  await heading('key-150').waitFor()
  await page.goBack()
  await hasFocus(row)
  expect(await page.evaluate<number>('scrollY')).toBeGreaterThan(500)
})

test('failed services come first, and the overview lists a failed node', async () => {
  const check = { TTL: '24h', Status: 'critical' }
  await agent.put('/v1/agent/service/register', { Name: 'zebra', Check: check })
  await agent.put('/v1/agent/check/fail/service:zebra?note=lame')
  await agent.put('/v1/catalog/register', {
    Node: 'printer',
    Address: '10.0.0.9',
    Check: { CheckID: 'paper', Name: 'paper', Status: 'warning' },
  })
  await open('services')
  await page.locator('.rows > :first-child', { hasText: 'zebra' }).waitFor()
  await open()
  await heading('zebra is down').waitFor()
  await page.locator('.headline').getByText('1 other incident').waitFor()
  await page.locator('.rows').getByRole('link', { name: 'printer' }).waitFor()
})

test('the focus stays on its row when rows change places', async () => {
  const check = { TTL: '24h', Status: 'warning' }
  for (const Name of ['moving-1', 'moving-2'])
    await agent.put('/v1/agent/service/register', { Name, Check: check })
  await open('services?search=moving')
  const row = page.getByRole('link', { name: 'moving-2' })
  await row.getByText('Warning on 1 of 1').waitFor()
  await row.focus()
  await agent.put('/v1/agent/check/pass/service:moving-1')
  await page.locator('.rows > :first-child', { hasText: 'moving-2' }).waitFor()
  await hasFocus(row)
  await agent.put('/v1/agent/check/pass/service:moving-2')
})

test('a value keeps the ends of its lines, and is written once however often the keys are pressed', async () => {
  await agent.put('/v1/kv/windows.ini', 'a=1\r\nb=2\r\n')
  await open('kv/windows.ini')
  await button('Edit').click()
  await value().press('Control+End')
  const writes: string[] = []
  page.on('request', (request) => request.method() === 'PUT' && writes.push(request.url()))
  await page.keyboard.type('c=3')
  await page.evaluate(`{
    const press = () => new KeyboardEvent('keydown', { key: 'Enter', ctrlKey: true, bubbles: true })
    for (const event of [press(), press(), press()]) document.querySelector('textarea').dispatchEvent(event)
  }`)
  await hasFocus(button('Edit'))
  expect(await stored('windows.ini')).toBe('a=1\r\nb=2\r\nc=3')
  expect(writes).toHaveLength(1)
})

test('unsaved text is still there after visiting other views', async () => {
  await agent.put('/v1/kv/essay', 'first')
  await open('kv/essay')
  await button('Edit').click()
  await value().fill('a long text')
  await page.getByRole('link', { name: 'Services', exact: true }).click()
  await heading('Services').waitFor()
  await page.goBack()
  await value().waitFor()
  expect(await value().inputValue()).toBe('a long text')
  await button('Cancel').click()
  await button('Discard draft').click()
  await page.locator('pre', { hasText: 'first' }).waitFor()
})

test('leaving a key right after saving causes no warning about unsaved changes', async () => {
  const isAsked = `!dispatchEvent(new Event('beforeunload', { cancelable: true }))`
  await agent.put('/v1/kv/note', 'first')
  // The page hears of no change to the key, as if it had left before.
  await page.route(/note\?stale&index/, () => {})
  await open('kv/note')
  await button('Edit').click()
  await value().fill('second')
  expect(await page.evaluate(isAsked)).toBe(true)
  await button('Save').click()
  await page.getByRole('link', { name: 'Services', exact: true }).click()
  await heading('Services').waitFor()
  await eventually('nobody is asked', async () => !(await page.evaluate(isAsked)))
  expect(await stored('note')).toBe('second')
})

test('a key that changes while its deletion is being confirmed stays', async () => {
  await agent.put('/v1/kv/plan', 'old')
  await open('kv/plan')
  await button('Delete').click()
  await button('Cancel').click()
  await hasFocus(button('Delete'))
  await button('Delete').click()
  await agent.put('/v1/kv/plan', 'new')
  await page.getByLabel('Value', { exact: true }).filter({ hasText: 'new' }).waitFor()
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
  await page.getByRole('alert').getByText('Not deleted').waitFor()
  expect(await stored('plan')).toBe('new')
})

test('leaving a key during its deletion stays at the new view', async () => {
  await agent.put('/v1/kv/old/plan', 'x')
  const left = Promise.withResolvers<void>()
  await page.route(/plan\?cas/, async (route) => {
    await left.promise
    await route.continue()
  })
  await open('kv/old/plan')
  await button('Delete').click()
  const deletion = page.waitForResponse(/plan\?cas/)
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
  await page.getByRole('link', { name: 'Services', exact: true }).click()
  await heading('Services').waitFor()
  left.resolve()
  expect(await (await deletion).text()).toBe('true')
  // By its next answer the page has read this one.
  const later = `fetch('/v1/status/leader').then(() => location.pathname)`
  expect(await page.evaluate(later)).toBe('/ui/services')
})

test('names are text for the page and for the shell, whatever is in them', async () => {
  const name = `<img src=x onerror="document.title='caught'">`
  await agent.put('/v1/agent/service/register', { Name: name, Tags: [name], Meta: { note: name } })
  await open('services')
  await page.getByRole('link', { name }).click()
  await heading(name).waitFor()
  await page.getByRole('button', { name: 'Details of' }).click()
  await page.locator('dd', { hasText: name }).waitFor()
  expect(await page.title()).toBe(`${name} · Proconsul`)
  await open(`services/${encodeURIComponent("it's; reboot")}`)
  await page.locator('pre', { hasText: `'-name=it'\\''s; reboot'` }).waitFor()
})

test('a service whose name has unprintable characters cannot be opened, and the page says why', async () => {
  await agent.put('/v1/agent/service/register', { Name: 'bell\u0007' })
  await open('services')
  await page.locator('.rows').getByRole('link', { name: 'bell' }).click()
  const reason = page.getByRole('alert').getByText('disable_http_unprintable_char_filter')
  await reason.waitFor()
  await page.reload()
  await reason.waitFor()
})

test('every view opens again after a reload, whatever the name in its URL', async () => {
  const other = new AgentProcess(`${net}.3`, 'any-name', [
    '-dev',
    '-hcl=disable_http_unprintable_char_filter = true',
  ])
  try {
    await other.start()
    for (const name of ['50% a+b#c?d&e%2Ff;"<b>"', 'line\nbreak\ttab', '/a//../b', 'שלום \u202Eabc', '...']) {
      const Service = { Service: name, Address: '10.9.9.9' }
      await other.put('/v1/catalog/register', { Node: name, Address: '10.9.9.9', Service })
      await other.put('/v1/txn', [{ KV: { Verb: 'set', Key: name, Value: btoa('stored text') } }])
      for (const view of ['services', 'nodes', 'kv']) {
        await page.goto(`http://${other.host}:8500/ui/${view}/${encodeURIComponent(name)}`)
        const seen = page.locator('main').getByText(view === 'kv' ? 'stored text' : '10.9.9.9')
        await seen.first().waitFor()
      }
    }
  } finally {
    await other.kill()
  }
})

test('a URL that is not valid UTF-8 leads to no view', async () => {
  for (const path of ['kv/%FF', 'services/%E0%A4', 'access/tokens/%', '%FF/kv']) {
    await open(path)
    await heading('Page not found').waitFor()
  }
})

test('a downloaded file has a name that suits it, whatever the key is called', async () => {
  await agent.put(`/v1/kv/bills/${encodeURIComponent('May: paid?.txt')}`, 'x')
  await open(`kv/bills/${encodeURIComponent('May: paid?.txt')}`)
  const saving = page.waitForEvent('download')
  await button('Download').click()
  expect((await saving).suggestedFilename()).toBe('May- paid-.txt')
})

test('keys with empty parts can be opened and reloaded, and none is created', async () => {
  const sets = ['odd//key', '..'].map((Key) => ({ KV: { Verb: 'set', Key, Value: btoa('strange') } }))
  await agent.put('/v1/txn', sets)
  await open('kv')
  // Browsers cannot ask for it.
  await page.getByText('Cannot be opened here').waitFor()
  await page.locator('.rows').getByRole('link', { name: 'odd/' }).click()
  await page.locator('.rows').getByRole('link', { name: '/' }).click()
  await page.locator('.rows').getByRole('link', { name: 'key' }).click()
  await page.locator('pre', { hasText: 'strange' }).waitFor()
  await page.reload()
  await page.locator('pre', { hasText: 'strange' }).waitFor()
  await open('kv/odd/')
  await button('New key').click()
  const name = page.getByRole('textbox', { name: 'Name of the new key' })
  await name.fill('/a//../b')
  await name.press('Enter')
  await value().fill('x')
  await button('Create').click()
  await button('Edit').waitFor()
  expect(await stored('odd/a/b')).toBe('x')
})
