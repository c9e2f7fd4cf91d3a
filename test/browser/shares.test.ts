/** Both sides of a share between namespaces. The tests build on each other. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import type { Peering } from '../../sdk/src/index.ts'
import { runWith } from '../cli/fake-environment.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest, served } from './browser-page.ts'

const net = await claimNet()
const listener = `${net}.2`
const agent = new AgentProcess(`${net}.1`, 'server', [
  '-dev',
  `-hcl=namespace_listeners = [{ namespace = "dev", http = "${listener}:8500" }]`,
])
const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
let page: Page

pageForEachTest(served(agent), (opened) => (page = opened))

const open = (view: string, host = agent.host) => page.goto(`http://${host}:8500/ui/${view}`)
const source = (text: RegExp) => page.locator('.source').filter({ hasText: text })
const hueIn = (selector: string) => page.locator(`${selector} .namespace-label`).first().getAttribute('style')

async function command(line: string): Promise<string> {
  const environment = { CONSUL_HTTP_ADDR: `${agent.host}:8500` }
  const { code, stdout, stderr } = await runWith(line.split(' '), { environment })
  expect(code, `${line}: ${stderr}`).toBe(0)
  return stdout + stderr
}

test('a share names its source as a namespace, with the colour and mark of that one', async () => {
  await eventually('the cluster accepts writes', () => command('namespace create -name=prod -production'))
  await command('namespace create -name=dev')
  await agent.put('/ns/prod/v1/catalog/register', {
    Node: 'n',
    Address: '10.0.0.1',
    Service: { Service: 'mail' },
  })
  await command('services share -name=mail -from=prod -to=dev')
  await open('services?ns=dev')
  await page.getByRole('link', { name: /mail.*from the namespace prod production/i }).click()
  await source(/Shared from the namespace prod production/i).waitFor()
  expect(await page.locator('main').textContent()).not.toContain('ns-prod')
  const hue = await hueIn('.source')
  await source(/Shared from/)
    .getByRole('link', { name: 'prod' })
    .click()
  await source(/Shared with the namespace dev/).waitFor()
  expect(await hueIn('.path')).toBe(hue)
  await page.getByRole('row', { name: /dev.*a shared name/ }).waitFor()
  await open('services/consul?ns=default')
  await page.getByText('No consumers were recorded').waitFor()
})

test("at dev's listener, the source has its mark, but is no link", async () => {
  await open('services/mail', listener)
  await source(/Shared from the namespace prod production/i).waitFor()
  expect(await page.locator('.source a').count()).toBe(0)
})

test('an idle link shows its last heartbeat', async () => {
  await page.route('**/v1/peerings*', async (route) => {
    const response = await route.fetch()
    const times = { LastReceive: '2020-06-01T00:00:00.000Z', LastHeartbeat: '2021-06-01T00:00:00.000Z' }
    const all = (await response.json()) as Peering[]
    const json = all.map((each) => ({ ...each, StreamStatus: { ...each.StreamStatus, ...times } }))
    await route.fulfill({ response, json })
  })
  await open('peers/ns-dev?ns=prod')
  await source(/This peer is the namespace dev/).waitFor()
  await page.locator('.peer-state').getByText('2021').waitFor()
  await page.unrouteAll({ behavior: 'ignoreErrors' })
})

test('a shared name without instances is an outage, also as seen from other namespaces', async () => {
  await agent.put('/ns/prod/v1/peering/ns-dev', { SharedNames: ['ledger'] })
  await open('?ns=prod')
  await page
    .getByRole('heading', { name: /ledger is down/ })
    .locator('.critical, .down')
    .waitFor()
  await page
    .locator('.shared-outages')
    .getByRole('link', { name: /ledger.*from the namespace dev/ })
    .waitFor()
  expect(await page.getByText('No node or service is failing').count()).toBe(0)
  await open('?ns=dev')
  await page.getByRole('heading', { level: 1, name: /prod/ }).locator('.critical, .down').waitFor()
  expect(await command('health services -namespace=dev')).toContain('the shared name ledger is down')
})

test("a listed name has one row, and the source's checks are not those of a local node", async () => {
  const register = (namespace: string, Status: string) =>
    agent.put(`/ns/${namespace}/v1/catalog/register`, {
      Node: 'n',
      Address: '10.0.0.1',
      Service: { Service: 'mail' },
      Check: { Name: `disk of ${namespace}`, Status },
    })
  await command('services share -name=mail -from=prod -to=dev -listed')
  await register('prod', 'warning')
  await register('dev', 'passing')
  await eventually(
    'the list has the imported check',
    async () => (await agent.get<object[]>('/ns/dev/v1/health/state/warning')).length,
  )
  await open('services?ns=dev')
  await page.getByRole('link', { name: /mail.*1 local instance is hidden/ }).waitFor()
  expect(await page.getByRole('link', { name: /mail/ }).count()).toBe(1)
  await open('?ns=dev')
  await page.getByRole('link', { name: /^Nodes 1.*1 passing/ }).waitFor()
  await open('nodes/n?ns=dev')
  await page.getByRole('link', { name: 'mail' }).first().waitFor()
})

test('these views fit a phone, and are accessible', async () => {
  await page.setViewportSize({ width: 360, height: 800 })
  for (const view of [
    '?ns=prod',
    'services?ns=dev',
    'services/mail?ns=dev',
    'services/mail?ns=prod',
    'peers?ns=dev',
  ]) {
    await open(view)
    await page.locator(':is(.source, .origin) .namespace-label').first().waitFor()
    await page.evaluate(axe)
    const seen = await page.evaluate(`(async () => ({
      overflows: document.documentElement.scrollWidth > innerWidth,
      faults: (await axe.run()).violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + html)),
    }))()`)
    expect(seen, view).toEqual({ overflows: false, faults: [] })
  }
})
