/** Finding something in the lists of the page, and seeing why it fails. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 'solo', ['-dev'])
let page: Page

async function startWithServices(): Promise<void> {
  await agent.start()
  for (const [number, Status] of ['passing', 'critical', 'passing'].entries())
    await agent.put('/v1/agent/service/register', {
      ID: `cart-${number}`,
      Name: 'cart',
      Port: 9_000 + number,
      Meta: { owner: `team-${number}` },
      Check: { CheckID: `cart-${number}`, Name: 'health', TTL: '24h', Status },
    })
  await agent.put('/v1/agent/check/fail/cart-1?note=connection+refused')
  const Checks = [{ Node: 'host-7', CheckID: 'disk', Name: 'disk', Status: 'critical', Output: '99 % full' }]
  for (const Service of ['auth', 'search'])
    await agent.put('/v1/catalog/register', {
      Node: 'host-7',
      Address: '10.0.0.7',
      Service: { Service },
      Checks,
    })
}

/** Then only `cart` has a problem. */
const repairDisk = () =>
  agent.put('/v1/catalog/register', {
    Node: 'host-7',
    Address: '10.0.0.7',
    Checks: [{ Node: 'host-7', CheckID: 'disk', Name: 'disk', Status: 'passing' }],
  })

pageForEachTest(
  { start: startWithServices, stop: () => agent.kill(), output: () => agent.output },
  (opened) => {
    page = opened
  },
)

const open = (view = '') => page.goto(`http://${agent.host}:8500/ui/${view}`)
const rows = () => page.locator('.rows > li')
const names = () => rows().locator('b').allTextContents()
const button = (name: string | RegExp) => page.getByRole('button', { name })
/** The page draws what follows from a click in its next frame. */
const onlyRow = (text: string) =>
  eventually(`${text} is the only row`, async () => {
    const shown = await rows().allTextContents()
    return shown.length === 1 && shown[0]?.includes(text)
  })

test('the overview has one row and one line for each cause, and says why', async () => {
  await open()
  await page.getByRole('heading', { name: 'auth and search are down' }).waitFor()
  await page.locator('.headline').getByText('host-7 needs attention').waitFor()
  expect(await rows().count()).toBe(2)
  await rows().nth(0).getByText('disk: 99 % full').waitFor()
  await rows().nth(0).getByText('2 services').waitFor()
  await rows().nth(1).getByText('health: connection refused').waitFor()
  await rows().nth(1).getByText('2 of 3 healthy').waitFor()
  await repairDisk()
  const recoveries = page.locator('.events li', { hasText: 'recovered' })
  await recoveries.getByText('affects auth, search').waitFor()
  expect(await recoveries.count()).toBe(1)
  await page.getByRole('heading', { name: 'cart is degraded' }).waitFor()
})

test('instances can be filtered by status and searched by metadata, and the URL keeps both', async () => {
  await open('services/cart')
  await rows().first().getByText('health: connection refused').waitFor()
  await button('critical 1').click()
  await onlyRow('cart-1')
  await page.reload()
  await onlyRow('cart-1')
  await button('critical 1').click()
  await page.getByRole('searchbox').fill('owner=TEAM-2 9002')
  await onlyRow('cart-2')
  expect(new URL(page.url()).search).toBe('?search=owner%3DTEAM-2+9002')
  await button('Details of cart-2').click()
  await page.locator('dd', { hasText: 'team-2' }).waitFor()
})

test('the list of services finds addresses and metadata of instances, and sorts by name', async () => {
  await repairDisk()
  await open('services?sort=name')
  await rows().nth(3).waitFor()
  expect(await rows().locator('b').allTextContents()).toEqual(['auth', 'cart', 'consul', 'search'])
  await page.getByLabel('Order').selectOption('Worst first')
  await eventually('the worst comes first', async () => (await names())[0] === 'cart')
  await page.getByRole('searchbox').fill('team-1')
  // The agent searches metadata, so the list is empty for a moment.
  await eventually('only cart is found', async () => (await names()).join() === 'cart')
})

test('an instance is taken out of use with a reason, and a node without an agent is removed', async () => {
  await open('services/cart?search=cart-0')
  await button('Details of cart-0').click()
  await button('Start maintenance').click()
  await page.getByLabel('Reason').fill('new <b>disk</b>')
  await page.getByRole('dialog').getByRole('button', { name: 'Start maintenance' }).click()
  await rows().getByText('new <b>disk</b>').first().waitFor()
  await button('End maintenance').click()
  await page.getByRole('dialog').getByRole('button', { name: 'End maintenance' }).click()
  await button('Start maintenance').waitFor()
  await open('nodes/host-7')
  await button('Remove node').click()
  await page.getByRole('dialog').getByRole('button', { name: 'Remove node' }).click()
  await page.getByText('There is no node host-7').waitFor()
})

test('a service without a healthy instance comes first and has no green, and Enter opens the only match', async () => {
  const Checks = [
    { Node: 'host-8', CheckID: 'disk', Status: 'passing' },
    { Node: 'host-8', CheckID: 'pay', ServiceID: 'pay', Status: 'critical' },
  ]
  const node = { Node: 'host-8', Address: '10.0.0.8' }
  await agent.put('/v1/catalog/register', { ...node, Service: { Service: 'pay' }, Checks })
  await open()
  await rows().first().getByText('0 of 1 healthy').waitFor()
  await open('services')
  await rows().first().getByText('0 of 1 healthy').waitFor()
  expect(await rows().first().locator('.passing').count()).toBe(0)
  await page.getByRole('searchbox').fill('pay')
  await page.keyboard.press('Enter')
  await page.getByRole('heading', { name: 'pay' }).waitFor()
  const failing = Checks.map((check) => ({ ...check, Status: check.ServiceID ? 'passing' : 'critical' }))
  await agent.put('/v1/catalog/register', { ...node, Checks: failing })
  await open('nodes/host-8')
  await rows()
    .getByText(/^Critical for/)
    .waitFor()
})
