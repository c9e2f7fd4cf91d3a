/** The web page in a real browser, with a real cluster behind it. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()

// Elections are only held where a test wants one: any other may cut off a write, which nobody here sends again.
const cluster = new TestCluster(net, ['-raft-multiplier=10'])
const [first, second] = cluster.servers as [AgentProcess, AgentProcess, AgentProcess]
let page: Page

pageForEachTest(
  { start: () => cluster.start(), stop: () => cluster.stop(), output: () => cluster.output() },
  (opened) => {
    page = opened
  },
)

const open = (agent: AgentProcess, view = '') => page.goto(`http://${agent.host}:8500/ui/${view}`)
/** A row also has the reason of a failure, so that of `shop` can name the node `consul-2`. */
const row = (name: string) =>
  page
    .locator('.rows')
    .getByRole('link')
    .filter({ has: page.getByText(name, { exact: true }) })
const button = (name: string) => page.getByRole('button', { name, exact: true })

/** Leadership may move at any time, so page and API are compared until they agree. */
function showsLeader(among: readonly AgentProcess[]): Promise<AgentProcess> {
  return eventually('the page names the leader', async () => {
    const leader = await cluster.leader(among)
    return (await page.getByRole('status').textContent()) === `Leader: ${leader.name}` && leader
  })
}

test('the overview shows the three servers and the leader', async () => {
  await open(first)
  await showsLeader(cluster.servers)
  const servers = page.locator('.servers')
  for (const { name } of cluster.servers) await servers.getByRole('link', { name }).waitFor()
  await servers.getByText('Leader', { exact: true }).waitFor()
})

test('a service appears, fails and recovers without a reload', async () => {
  await open(first, 'services')
  await row('consul').waitFor()
  await page.evaluate('window.loadedOnce = true')
  const check = { TTL: '24h', Status: 'passing' }
  await second.put('/v1/agent/service/register', { Name: 'shop', Port: 8080, Tags: ['v2'], Check: check })
  await row('shop').getByText('1 of 1 healthy').waitFor()
  await row('shop').click()
  await page.getByText(`${second.host}:8080`).waitFor()
  await second.put('/v1/agent/check/fail/service:shop?note=no+goods+left')
  await page.locator('.rows').getByText('no goods left').waitFor()
  await page.goBack()
  await row('shop').getByText('0 of 1 healthy').waitFor()
  await second.put('/v1/agent/check/pass/service:shop')
  await row('shop').getByText('1 of 1 healthy').waitFor()
  expect(await page.evaluate('window.loadedOnce')).toBe(true)
})

test('a key is created, edited and deleted, and concurrent changes are not overwritten unnoticed', async () => {
  const path = '/v1/kv/app/motd%20%3Cb%3E'
  const stored = async () => (await second.api.request('GET', path, { query: 'raw' })).body.toString()
  const value = page.getByRole('textbox', { name: 'Value of' })

  await open(first, 'kv')
  await button('New key').click()
  await page.getByRole('textbox', { name: 'Name of the new key' }).fill('app/motd <b>')
  await page.keyboard.press('Enter')
  await value.fill('hello')
  await button('Create').click()
  await button('Edit').click()
  expect(await stored()).toBe('hello')

  await value.fill('mine')
  await second.put(path, 'theirs')
  await page.getByText('This key was changed').waitFor()
  expect(await button('Save').isDisabled()).toBe(true)
  expect(await stored()).toBe('theirs')
  await button('Keep my version').click()
  await page.locator('.changes .removed', { hasText: 'theirs' }).waitFor()
  await button('Save').click()
  // The preview of the change shows the new text too, but before it is saved.
  await button('Edit').waitFor()
  expect(await stored()).toBe('mine')

  await button('Delete').click()
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
  await page.getByText('This folder is empty').waitFor()
  expect((await second.api.request('GET', '/v1/kv/app/', { query: 'keys' })).status).toBe(404)
})

test('the overview shows the failure of the leader, and the new leader', async () => {
  const leader = await cluster.leader()
  const others = cluster.servers.filter((server) => server !== leader)
  await open(others[0] as AgentProcess)
  await page.locator('.servers').getByRole('link', { name: leader.name }).waitFor()
  await leader.kill()
  await showsLeader(others)
  await page.getByRole('heading', { name: 'A server is down' }).waitFor()
  const reigns = (server: AgentProcess) =>
    page.locator('.timeline > li', { hasText: server.name }).getByTitle('Term')
  await reigns(leader).and(page.getByTitle(' to ')).first().waitFor()
  await eventually('the timeline names the leader', async () => {
    const heir = await showsLeader(others)
    return (await reigns(heir).and(page.getByTitle('since')).count()) === 1
  })
  await leader.start()
  await page.getByText('3 of 3 servers are up').waitFor()
})

test('the page reports that its agent is unreachable, and continues when it is back', async () => {
  await open(first, 'services')
  await row('consul').waitFor()
  await first.kill()
  await page.getByRole('alert').getByText('has not responded').waitFor()
  await first.start()
  await page.getByRole('alert').waitFor({ state: 'detached' })
  await cluster.leader()
  await second.put('/v1/agent/service/register', { Name: 'after-the-storm' })
  await row('after-the-storm').waitFor()
})

test('another datacenter has the same views, with its name in the URL', async () => {
  const other = new AgentProcess(cluster.host(9), 'far-1', ['-dev', '-datacenter=dc2'])
  try {
    await other.start()
    await other.put('/v1/agent/service/register', { Name: 'far-away' })
    await other.put(`/v1/agent/join/${first.host}?wan=1`)
    await open(first, 'services')
    await page.getByRole('combobox', { name: 'Datacenter' }).selectOption('dc2')
    await row('far-away').click()
    await page.getByRole('heading', { name: 'far-away' }).waitFor()
    expect(page.url()).toMatch(/\/ui\/services\/far-away\?dc=dc2$/)
    await page.getByRole('status').getByText('Leader: far-1').waitFor()
    const registration = page.locator('pre', { hasText: 'services register' })
    await open(first, 'services/absent')
    expect(await registration.textContent()).toContain(`-http-addr=${first.host}:8500`)
    // The agent that shows the page would register it in its own datacenter.
    await open(first, 'services/absent?dc=dc2')
    expect(await registration.textContent()).toBe('proconsul services register -name=absent -port=8080')
    await page.getByRole('link', { name: 'Overview' }).click()
    await page.getByText('There is only one server').waitFor()

    await second.put('/v1/kv/promoted/limit', '20')
    await open(first, 'kv/promoted/?dc=dc2&view=compare')
    await page.getByLabel('Source datacenter').selectOption('dc1')
    await button('Compare').click()
    await button('Copy 1 to promoted/ (dc2)').click()
    await page.getByRole('dialog').getByRole('button', { name: 'Copy 1 key', exact: true }).click()
    await page.getByText('0 differences · 1 equal key').waitFor()
    expect(await other.get('/v1/kv/promoted/limit?raw')).toBe(20)
  } finally {
    await other.kill()
  }
})
