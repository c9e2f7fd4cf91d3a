/** All views agree on the state of a service whose own checks pass. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually, timeoutMs } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 'solo', ['-dev'])
let page: Page

async function inMesh(
  name: string,
  { calls = 'fine', sidecar = 'passing', Node = 'host' } = {},
): Promise<void> {
  const register = (Service: string, Status: string, more = {}) =>
    agent.put('/v1/catalog/register', {
      Node,
      Address: `${net}.2`,
      Service: { Service, Port: 80, ...more },
      Check: { CheckID: Service, ServiceID: Service, Name: 'Listening', Status, Output: 'refused' },
    })
  const Upstreams = calls === name ? [] : [{ DestinationName: calls, LocalBindPort: 9_000 }]
  await register(name, 'passing')
  await register(`${name}-sidecar-proxy`, sidecar, {
    Kind: 'connect-proxy',
    Proxy: { DestinationServiceName: name, DestinationServiceID: name, Upstreams },
  })
}

async function start(): Promise<void> {
  await agent.start()
  await eventually('the cluster has its format level', () => agent.output.includes('raised the format level'))
  await inMesh('fine')
  await inMesh('cart', { sidecar: 'critical' })
  await inMesh('shop')
  await inMesh('billing', { calls: 'ledger' })
  await inMesh('stock', { Node: 'frozen' })
  await inMesh('mail', { sidecar: 'critical' })
  await agent.put('/v1/catalog/override', { Node: 'host', ServiceID: 'mail', Maintenance: 'upgrade' })
  await agent.put('/v1/config', {
    Kind: 'service-intentions',
    Name: 'fine',
    Sources: [{ Name: 'shop', Action: 'deny' }],
  })
}

pageForEachTest({ start, stop: () => agent.kill(), output: () => agent.output }, (each) => (page = each))

const services = [
  { name: 'cart', tone: 'critical', says: /Down for/, why: /Listening: refused/ },
  { name: 'shop', tone: 'warning', says: /Its calls fail/, why: /fine.*denied/i },
  { name: 'billing', tone: 'warning', says: /Its calls fail/, why: /ledger.*no instance/i },
  { name: 'stock', tone: 'warning', says: /Unknown, was passing/ },
  { name: 'mail', tone: 'maintenance', says: /In maintenance for/ },
  { name: 'fine', tone: 'passing', says: /Passing for/ },
]

async function open(path: string): Promise<void> {
  const json = [{ Node: 'solo', Code: 'health-outdated', Message: 'old', Affected: ['frozen'] }]
  await page.route('**/v1/internal/conditions*', (route) => route.fulfill({ json }))
  await page.goto(`http://${agent.host}:8500/ui/${path}`)
}

const rowOf = (selector: string, name: string) => `${selector}:has(b :text-is("${name}"))`
const shows = (selector: string, text: RegExp) =>
  expect
    .poll(async () => (await page.locator(selector).allTextContents()).join(' '), { timeout: timeoutMs })
    .toMatch(text)
const isMarked = (selector: string, tone: string) =>
  expect
    .poll(() => page.locator(`${selector} .mark`).first().getAttribute('class'), {
      timeout: timeoutMs,
      message: selector,
    })
    .toContain(tone)

test('the list and the page of each service give the same state and reason', async () => {
  await open('services')
  for (const { name, tone, says, why } of services) {
    const row = rowOf('.row', name)
    await isMarked(row, tone)
    await shows(row, says)
    if (why) await shows(row, why)
    await page.locator(row).click()
    await shows('.last-day', says)
    await isMarked('.foldable', tone)
    if (why) await shows('.ways, .foldable', why)
    await page.goBack()
  }
})

test('the graph, the search and the page of a node give that state too', async () => {
  await open('graph')
  for (const { name, tone } of services) await isMarked(rowOf('.vertex', name), tone)
  await page.keyboard.press('Control+k')
  for (const { name, tone } of services) {
    await page.locator('dialog input').fill(name)
    await isMarked(`dialog a[href$="/services/${name}"]`, tone)
  }
  await open('nodes/host')
  for (const { name, tone } of services) if (name !== 'stock') await isMarked(rowOf('.row', name), tone)
  await shows(rowOf('.row', 'cart'), /Sidecar cart-sidecar-proxy: Listening: refused/)
  await isMarked(rowOf('.row', 'mail-sidecar-proxy'), 'maintenance')
})

test('the overview counts the same states, and names the failures', async () => {
  await open('')
  await isMarked('h1', 'critical')
  // The servers are the other passing service.
  for (const count of [
    /1 down/,
    /2 with failing calls/,
    /1 Unknown, was passing/,
    /1 in maintenance/,
    /2 passing/,
  ])
    await shows('.tile:first-child .legend', count)
  for (const name of [/cart/, /shop/, /ledger/]) await shows('.incidents', name)
})
