/** A local token is anonymous in another datacenter, so the servers there hide keys from it. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const management = '11111111-2222-3333-4444-555555555555'
const local = '11111111-2222-3333-4444-666666666666'
const flagsFor = (token: string): string[] => [
  '-dev',
  '-hcl=primary_datacenter = "dc1"',
  `-hcl=acl { enabled = true, default_policy = "deny", enable_token_replication = true, tokens { ${token} = "${management}" } }`,
]
const here = new AgentProcess(`${net}.1`, 'here', flagsFor('initial_management'))
const there = new AgentProcess(`${net}.2`, 'there', [
  ...flagsFor('replication'),
  '-datacenter=dc2',
  `-retry-join-wan=${here.host}`,
])
let page: Page

async function start(): Promise<void> {
  const put = (path: string, body: object | string, agent = here) =>
    eventually(`${path} is written`, () => agent.put(`/v1/${path}?token=${management}`, body))
  await here.start()
  await put('acl/policy', { Name: 'public', Rules: 'key "app/theme" { policy = "read" }' })
  await put('acl/token/00000000-0000-0000-0000-000000000002', { Policies: [{ Name: 'public' }] })
  await put('acl/token', { SecretID: local, Local: true, Policies: [{ Name: 'global-management' }] })
  await there.start()
  for (const agent of [here, there])
    for (const key of ['theme', 'db/password']) await put(`kv/app/${key}`, agent.name, agent)
  await put('kv/app/extra', '1')
  await eventually('the policy is replicated', () => here.get('/v1/kv/app/theme?dc=dc2'))
}

pageForEachTest(
  { start, stop: () => Promise.all([here.kill(), there.kill()]), output: () => here.output + there.output },
  (opened) => (page = opened),
)

async function open(token: string, view: string): Promise<void> {
  await page.addInitScript(`sessionStorage.setItem('proconsul-token', '${token}')`)
  await page.goto(`http://${here.host}:8500/ui/${view}`)
}

test.each([
  ['local', local, 'Copy 1 to app/ (dc1)', 2],
  ['global', management, 'Copy 2, delete 1', 0],
])('a copy with a %s token deletes only what the source is known to lack', async (_, token, name, hidden) => {
  await open(token, 'kv/app/?view=compare&from=app&from-dc=dc2')
  await page.getByRole('button', { name: 'Select all' }).click()
  expect(await page.locator('.selection button').last().textContent()).toBe(name)
  expect(await page.getByText('not visible in app/ (dc2)').count()).toBe(hidden)
})

test('a hidden folder is not called empty, nor a hidden datacenter healthy', async () => {
  await open(local, 'kv/app/db/?dc=dc2')
  await page.getByText('may not have permission').waitFor()
  await page.getByRole('link', { name: 'Overview' }).click()
  await page.getByRole('heading', { name: 'You cannot see this cluster' }).waitFor()
})
