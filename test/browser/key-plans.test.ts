/** Undoing, comparing, copying and searching keys in a real browser. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest, served } from './browser-page.ts'

const management = '11111111-2222-3333-4444-555555555555'
const settings = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "${management}", default = "${management}" } }`
const agent = new AgentProcess(`${await claimNet()}.1`, 'solo', ['-dev', `-hcl=${settings}`])
const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
const markup = '<img src=x><u>text</u>'
const phone = { width: 360, height: 740 }
let page: Page

async function start(): Promise<void> {
  await agent.start()
  await eventually('the history has begun', () => agent.get('/v1/health/history'))
  await eventually('changes are kept', async () => {
    await agent.put('/v1/kv/first', crypto.randomUUID())
    return (await agent.get<object[]>('/v1/kv-changes/')).length > 0
  })
}

pageForEachTest({ ...served(agent), start }, (opened) => (page = opened))

const open = (view = '') => page.goto(`http://${agent.host}:8500/ui/${view}`)
const logIn = (token = management) =>
  page.addInitScript(`sessionStorage.setItem('proconsul-token', '${token}')`)
const button = (name: string | RegExp) => page.locator('main').getByRole('button', { name, exact: true })
const dialog = () => page.getByRole('dialog')
const confirm = (name: string) => dialog().getByRole('button', { name, exact: true }).click()
const sees = (text: string | RegExp) => page.getByText(text).last().waitFor()
const rowsIn = (within: string) => page.locator(`${within} .edits summary`).allTextContents()

/** One change, in which null deletes. Resolves with its number. */
async function write(folder: string, values: Record<string, string | null>): Promise<number> {
  const operations = Object.entries(values).map(([name, value]) => ({
    KV: {
      Key: folder + name,
      ...(value === null ? { Verb: 'delete' } : { Verb: 'set', Value: btoa(value) }),
    },
  }))
  return JSON.parse(await agent.put('/v1/txn', operations)).Results[0].KV.ModifyIndex
}

async function stored(folder: string): Promise<Record<string, string>> {
  const rows = await agent.get<{ Key: string; Value: string }[]>(`/v1/kv/${folder}?recurse`)
  return Object.fromEntries(rows.map(({ Key, Value }) => [Key.slice(folder.length), atob(Value)]))
}

async function tokenFor(Rules: string): Promise<string> {
  const { ID } = JSON.parse(await agent.put('/v1/acl/policy', { Name: crypto.randomUUID(), Rules }))
  return JSON.parse(await agent.put('/v1/acl/token', { Policies: [{ ID }] })).SecretID
}

async function searchFor(text: string): Promise<void> {
  await page.getByRole('link', { name: 'Search values' }).click()
  await page.getByLabel('Text to find').fill(text)
  await button('Search').click()
}

/** The view is accessible, fits a phone, and has made no element of markup. */
async function expectSound(): Promise<void> {
  await page.setViewportSize(phone)
  expect(await page.locator('main :is(img, u)').count()).toBe(0)
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(phone.width)
  expect(
    await page.evaluate(`if (!window.axe) { ${axe} }; axe.run('main').then((result) => result.violations)`),
  ).toEqual([])
}

test('three clicks lead from an incident to the undone change, and the service recovers', async () => {
  const good = { 'db/pool': '40', legacy: 'yes' }
  const checkShop = async (): Promise<void> => {
    const Status = (await stored('config/shop/'))['db/pool'] === '40' ? 'passing' : 'critical'
    const Check = { CheckID: 'shop', ServiceID: 'shop', Name: 'pool', Status }
    await agent.put('/v1/catalog/register', {
      Node: 'app',
      Address: '10.0.0.1',
      Service: { Service: 'shop' },
      Check,
    })
  }
  await write('config/shop/', good)
  await checkShop()
  await write('config/shop/', { 'db/pool': '4', legacy: null, 'web/banner': markup })
  await checkShop()
  await logIn()
  await open()
  await page.getByRole('heading', { name: 'shop is down' }).waitFor()

  await page.locator('.incidents').getByRole('link', { name: 'View change' }).click()
  await page.locator('.added', { hasText: markup }).waitFor()
  await expectSound()
  await button('Undo this change').click()
  await sees('1 to create, 1 to change, 1 to delete')
  expect((await rowsIn('dialog'))[0]).toBe('−config/shop/web/banner will be deleted')
  await expectSound()
  await button('Restore 2, delete 1').click()

  await sees('Done. 3 keys')
  expect(await stored('config/shop/')).toEqual(good)
  await page.goBack()
  await checkShop()
  await page.getByRole('heading', { name: 'All is well' }).waitFor()
})

test('an undo keeps exact flags, and overwrites no later edit', async () => {
  const flags = '3304740253564472344'
  await agent.put(`/v1/kv/undo/a?flags=${flags}`, 'old')
  await write('undo/', { a: 'new', b: 'new' })
  await logIn()
  await open('kv/undo/?view=changes')
  const row = page.getByRole('link', { name: /Changed a · Created b.*by Initial Management Token/ })
  await row.waitFor()
  await expectSound()
  await row.click()
  await button('Undo this change').click()
  await dialog().waitFor()
  await write('undo/', { b: 'theirs' })
  await button('Restore 1, delete 1').click()
  await sees('Nothing was written.Somebody changed undo/b')
  expect(await stored('undo/')).toEqual({ a: 'new', b: 'theirs' })
  await button('Review again').click()
  await sees('undo/b · changed again later')
  // The second half of a double click on “Review again”.
  await button('Undo only this key').dispatchEvent('click', { detail: 2 })
  expect(await button('Undo only this key').count()).toBe(1)
  await button('Undo only this key').click()
  await sees('Done. 1 key')
  expect(await stored('undo/')).toEqual({ a: 'old', b: 'theirs' })
  expect((await agent.api.request('GET', '/v1/kv/undo/a')).body.toString()).toContain(flags)
})

test('only the chosen differences are copied, and a lost reply is not called a failure', async () => {
  await write('test/', { db: 'test', limit: markup, more: '1', same: '1' })
  await write('prod/', { db: 'prod', limit: '5', old: '1', own: '1', same: '1' })
  await logIn()
  await open('kv/prod/?view=compare&from=test')
  await sees('5 differences · 1 equal key')
  await page.locator('summary', { hasText: 'limit' }).click()
  await page.locator('.added', { hasText: markup }).waitFor()
  await expectSound()
  await page.getByLabel('Copy to prod/db').uncheck()
  await page.getByLabel('Delete prod/old').check()
  await write('', { 'test/late': '1', 'prod/late': '1' })
  await button('Compare').click()
  await sees('5 differences · 2 equal keys')
  expect(await page.getByLabel('Copy to prod/db').isChecked()).toBe(false)
  await button('Copy 2, delete 1').click()
  await page.route('**/v1/txn', (route) => route.abort())
  await confirm('Copy 2, delete 1')
  await sees('may or may not have been saved')
  expect(await dialog().textContent()).not.toContain('Nothing was written')
  await button('Review again').click()
  await page.route('**/v1/txn', (route) => route.fetch().then(() => route.abort()))
  await confirm('Copy 2, delete 1')
  await sees('Done. 3 keys')
  await button('Copy 0 to prod/').waitFor()
  expect(await stored('prod/')).toEqual({
    db: 'prod',
    late: '1',
    limit: markup,
    more: '1',
    own: '1',
    same: '1',
  })
})

test('an interrupted copy says how far it got, also after going back, and a new review writes the rest', async () => {
  const large = 'x'.repeat(200_000)
  for (const name of ['a', 'b']) await write('whole/', { [name]: large })
  await logIn()
  await open('kv/part/')
  await page.getByRole('link', { name: 'Compare' }).click()
  await page.getByLabel('Source folder').fill('whole')
  await button('Compare').click()
  const left = Promise.withResolvers<void>()
  await page.route('**/v1/txn', async (route) => {
    await left.promise
    const response = await route.fetch()
    // Trial runs never succeed.
    if (response.ok() && route.request().postData()?.includes('part/a')) await write('part/', { b: 'theirs' })
    await route.fulfill({ response })
  })
  await button('Copy 2 to part/').click()
  await confirm('Copy 2 keys')
  await page.goBack()
  await page.getByLabel('Source folder').waitFor({ state: 'detached' })
  left.resolve()
  expect(await dialog().count()).toBe(1)
  expect(await dialog().getByRole('alert').textContent()).toContain(
    'Stopped after 1 of 2 keys.Somebody changed part/b',
  )
  expect(await stored('part/')).toEqual({ a: large, b: 'theirs' })
  await button('Review again').click()
  await sees('0 to create, 1 to change')
  await confirm('Copy 1 key')
  await sees('Done. 1 key')
  expect(await stored('part/')).toEqual({ a: large, b: large })
})

test('a copy reads its source again, and names the datacenter', async () => {
  await write('', { 'from/host': 'typo', 'to/host': 'old', 'to/late': '1' })
  await logIn()
  await open('kv/to/?view=compare&from=from')
  await button('Select all').click()
  await write('from/', { host: 'right', late: '2' })
  await button('Copy 1, delete 1').click()
  await sees('Changed since you compared: to/host, to/late')
  await sees('In datacenter dc1')
  await confirm('Copy 1 key')
  await sees('Done. 1 key')
  expect(await stored('to/')).toEqual({ host: 'right', late: '1' })
})

test('an undo warns before it restores a key that a session has deleted', async () => {
  const { ID } = JSON.parse(await agent.put('/v1/session/create', { Behavior: 'delete', NodeChecks: [] }))
  await agent.put(`/v1/kv/members/db-1?acquire=${ID}`, 'primary')
  await agent.put(`/v1/session/destroy/${ID}`)
  await open('kv/members/?view=changes')
  await page.getByRole('link', { name: 'Deleted db-1' }).click()
  await button('Undo this change').click()
  await sees('members/db-1 may have belonged to a lock')
  await button('Restore anyway').waitFor()
})

test('a folder is searched up to the size limit, and refused above it', async () => {
  await open('kv/huge/')
  // The reply is made in the page, because sending it there would take seconds.
  await page.evaluate(`{
    const original = fetch
    const padding = new Uint8Array(2 ** 20).fill(32)
    const sizes = [43, 49]
    window.fetch = async (url, options) =>
      url.startsWith('/v1/kv/huge/?recurse')
        ? new Response(new Blob(['[]', ...Array(sizes.shift()).fill(padding)]))
        : original(url, options)
  }; undefined`)
  await searchFor('a')
  await sees('Found in 0 of 0 keys')
  await button('Search').click()
  await sees('loads about 32 MiB. Choose a subfolder')
})

test('a search shows the matching lines, and its text stays in the page', async () => {
  await write('find/', { 'sub/a': `one\nurl: Hunter2 ${markup}\nthree`, b: 'other' })
  const urls: string[] = []
  page.on('request', (request) => urls.push(request.url()))
  await logIn()
  await open('kv/find/')
  await searchFor('hunter2')
  await sees('Found in 1 of 2 keys')
  expect(await page.locator('[data-line="2"], mark').allTextContents()).toEqual([
    `url: Hunter2 ${markup}\n`,
    'Hunter2',
  ])
  await expectSound()
  await page.getByLabel('Match case').check()
  await button('Search').click()
  await sees('Found in 0 of 2 keys')
  expect([...urls, page.url()].join()).not.toContain('hunter2')
})

test('a token that can only read sees the plan, and learns why nothing was written', async () => {
  const index = await write('read/', { a: '1' })
  await logIn(await tokenFor('key_prefix "read" { policy = "read" }'))
  await open(`kv/read/?view=changes&change=${index}`)
  await sees(/Seeing or undoing a change needs key:write.*Log in with another token/)
  await open('kv/read2/?view=compare&from=read')
  await button(/^Copy 1/).click()
  await confirm('Copy 1 key')
  await sees(/Nothing was written.*Permission denied.*Log in with another token/)
})

test('with a token for half of a folder, each view says so, and no hidden key is called missing', async () => {
  const index = await write('', {
    'half/open/a': '1',
    'half/secret': '1',
    'full/open/a': '1',
    'full/secret': '1',
  })
  await logIn(
    await tokenFor('key_prefix "half/open/" { policy = "write" } key_prefix "full/" { policy = "write" }'),
  )
  await open('kv/full/?view=compare&from=half')
  await sees('Keys in half/ may be hidden from you, so')
  expect(await rowsIn('main')).toEqual(['?secret not visible in half/'])
  expect(await page.getByRole('checkbox').isDisabled()).toBe(true)
  await page.getByRole('link', { name: 'Swap sides' }).click()
  await button('Copy 1 to half/').click()
  await sees('will be created, unless it is only hidden')
  await button('Cancel').click()
  await searchFor('1')
  await sees('Only the keys that you can read were searched')
  await page.getByRole('link', { name: 'Changes' }).click()
  await sees('you need permission to read the whole folder')
  await open(`kv/half/open/?view=changes&change=${index}`)
  await sees('also wrote keys in other folders')
  await button('Undo this change').click()
  await button('Delete 1 key').waitFor()
})

test('a forgotten change is reported as such', async () => {
  await open('kv/?view=changes&change=1')
  await sees('The servers have no change 1')
})

test('10,000 keys are compared and searched, and only the first are drawn', async () => {
  for (let batch = 0; batch < 80; batch++)
    await write(
      `large/${batch}/`,
      Object.fromEntries(Array.from({ length: 125 }, (_, at) => [at, `host: db-${at}`])),
    )
  await logIn()
  await open('kv/small/?view=compare&from=large')
  await button('Copy 10,000 to small/').click()
  await sees('This takes 79 separate writes')
  expect(await rowsIn('main')).toHaveLength(100)
  await button('Cancel').click()
  await page.getByRole('link', { name: 'Swap sides' }).click()
  await sees('small/ has no values to copy')
  await searchFor('db-')
  await sees('Found in 10,000 of 10,000 keys')
  expect(await page.locator('mark').count()).toBe(50)
  await page.getByRole('link', { name: 'Keys', exact: true }).click()
  await button('Delete folder').click()
  await sees('This cannot be undone')
  await button('Delete 10,000 keys').waitFor()
})

test('an ACL form keeps its text through another view and a new login', async () => {
  const token = await tokenFor('acl = "write"')
  const { AccessorID } = await agent.get<{ AccessorID: string }>(`/v1/acl/token/self?token=${token}`)
  await logIn(token)
  await open('access/policies/new')
  await page.getByLabel('Rules').fill('# long work')
  await agent.api.request('DELETE', `/v1/acl/token/${AccessorID}`)
  await page.locator('.renewal').getByRole('link').click()
  await page.getByLabel('Secret ID').fill(management)
  await button('Log in').click()
  await button('Restore draft').click()
  expect(await page.getByLabel('Rules').inputValue()).toBe('# long work')
  await button('Discard my edits').click()
  expect(await page.getByLabel('Rules').inputValue()).toBe('')
})

test('an abandoned grant does not look saved, and the next edit does not apply it', async () => {
  const { AccessorID } = JSON.parse(await agent.put('/v1/acl/token', { Description: 'contractor' }))
  await logIn()
  await open(`access/tokens/${AccessorID}`)
  await page.getByRole('option', { name: 'global-management' }).dblclick()
  expect(await page.locator('.attached summary').allTextContents()).toEqual([
    expect.stringMatching(/^global-management.*will be added/),
  ])
  await expectSound()
  await page.getByRole('link', { name: 'Tokens' }).click()
  await page.getByRole('link', { name: 'contractor' }).click()
  await button('Restore draft').waitFor()
  await sees('None attached')
  await page.getByLabel('Description').fill('renamed')
  await page.keyboard.press('Enter')
  await page.getByRole('heading', { name: 'renamed' }).waitFor()
  expect(JSON.stringify(await agent.get(`/v1/acl/token/${AccessorID}`))).not.toContain('global-management')
})

test('a logout in another tab takes the token and the searched text from a tab with unsaved edits', async () => {
  await logIn()
  await open('kv/empty/')
  await searchFor('hunter2')
  await page.evaluate(
    `history.pushState(null, '', '/ui/access/policies/new'); dispatchEvent(new Event('popstate'))`,
  )
  await page.getByLabel('Rules').fill('# long work')
  await Promise.all([
    page.waitForEvent('dialog').then((question) => question.dismiss()),
    page.evaluate(`new BroadcastChannel('proconsul-token').postMessage({ token: '', at: Date.now() })`),
  ])
  await page.evaluate('history.back()')
  expect(await page.getByLabel('Text to find').inputValue()).toBe('')
  const [read] = await Promise.all([page.waitForRequest(/recurse/), searchFor('other')])
  expect(read.headers()).not.toHaveProperty('x-consul-token')
})

test('a double click creates one token, with its service and node identities', async () => {
  await logIn()
  await open('access/tokens/new')
  await page.getByLabel('Description').fill('twice')
  await button('Add service identity').click()
  await page.keyboard.type('shop')
  await page.getByLabel('Datacenters, separated').pressSequentially('dc1, dc2')
  await button('Add node identity').click()
  await page.keyboard.type('app')
  await page.getByRole('textbox', { name: 'Datacenter', exact: true }).fill('dc1')
  await expectSound()
  const clicked = Promise.withResolvers<void>()
  let requests = 0
  await page.route('**/v1/acl/token', (route) => {
    requests++
    return clicked.promise.then(() => route.continue())
  })
  await button('Create').dblclick()
  clicked.resolve()
  await page.getByRole('heading', { name: 'twice' }).waitFor()
  expect(requests).toBe(1)
  expect(await agent.get(`/v1/acl/token/${page.url().split('/').at(-1)}`)).toMatchObject({
    ServiceIdentities: [{ ServiceName: 'shop', Datacenters: ['dc1', 'dc2'] }],
    NodeIdentities: [{ NodeName: 'app', Datacenter: 'dc1' }],
  })
})
