/** An operator shifts traffic and drains instances with the page alone. DNS and the SDK show the effect. */
import type { Page } from 'playwright-core'
import { afterAll, expect, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const token = '11111111-1111-4111-8111-111111111111'
const agent = new AgentProcess(`${net}.1`, 'solo', [
  '-dev',
  `-hcl=acl { enabled = true, tokens { initial_management = "${token}", default = "${token}" } }`,
])
const dns = new DnsClient(agent.host)
const client = new Client({ address: `${agent.host}:8500` })
const canary = `${net}.13`
let page: Page

const register = (number: number) =>
  agent.put('/v1/catalog/register', {
    Node: `host-${number}`,
    Address: `${net}.1${number}`,
    Service: { ID: `shop-${number}`, Service: 'shop', Port: 80, Tags: [number === 3 ? 'v2' : 'v1'] },
  })

async function start(): Promise<void> {
  await agent.start()
  await eventually('the token works', () => agent.get('/v1/acl/token/self'))
  for (const number of [1, 2, 3]) await register(number)
}

pageForEachTest({ start, stop: () => agent.kill(), output: () => agent.output }, (each) => (page = each))
afterAll(() => client.close())

const button = (name: string) => page.getByRole('button', { name, exact: true })
const confirm = (name: string) => page.getByRole('dialog').getByRole('button', { name }).click()
const open = (path: string) => page.goto(`http://${agent.host}:8500/ui/${path}`)

async function addresses(): Promise<readonly string[]> {
  return (await dns.ask({ name: 'shop.service.consul', type: 'A' })).answers.map(({ data }) => data)
}

/** How often, of `count` times, the canary is picked. */
async function canaryPicks(count: number, pick: () => Promise<string | undefined>): Promise<number> {
  let picks = 0
  for (let at = 0; at < count; at++) if ((await pick()) === canary) picks++
  return picks
}

test('a canary goes from 5 % to 100 % and back', async () => {
  const pool = client.pool('shop')
  const bySdk = () => canaryPicks(1_200, async () => (await pool.next())?.address)
  const byDns = () => canaryPicks(600, async () => (await addresses())[0])
  const shift = async (percent: number): Promise<void> => {
    await button('Shift traffic').click()
    await page.getByLabel('Instances with the tag').selectOption('v2')
    await page.getByLabel('Traffic share in percent').fill(String(percent))
    await page
      .getByRole('dialog')
      .getByText(`${100 - percent}%`, { exact: true })
      .waitFor()
    await page.getByLabel('Reason').fill('release <b>2</b>')
    await confirm('Shift traffic')
    await page.locator('.traffic li', { hasText: `v2${percent}%` }).waitFor()
    await eventually(`the SDK sends ${percent} %`, async () => Math.abs((await bySdk()) - 12 * percent) <= 1)
  }
  await open('services/shop')
  await shift(5)
  await page.getByText(/Set by Initial Management Token, today.* · release <b>2<\/b>/).waitFor()
  // 30 are expected; chance leaves this range less than once in a million runs.
  expect(await byDns()).toSatisfy((picks: number) => picks >= 6 && picks <= 62)
  await shift(100)
  expect(await addresses()).toEqual([canary])
  await shift(0)
  expect((await addresses()).toSorted()).toEqual([`${net}.11`, `${net}.12`])
  await button('Reset weights').click()
  await confirm('Reset weights')
  await eventually('the SDK sends a third', async () => Math.abs((await bySdk()) - 400) <= 1)
  expect(await addresses()).toHaveLength(3)
  pool.close()
})

test('with a splitter, the page shows and changes its shares, and says for whom those of the weights hold', async () => {
  const Subsets = { v1: { Filter: '"v1" in Service.Tags' }, v2: { Filter: '"v2" in Service.Tags' } }
  const Splits = [
    { Weight: 90, ServiceSubset: 'v1' },
    { Weight: 10, ServiceSubset: 'v2' },
  ]
  const entries = [
    { Kind: 'service-defaults', Name: 'shop', Protocol: 'http' },
    { Kind: 'service-resolver', Name: 'shop', Subsets },
    { Kind: 'service-splitter', Name: 'shop', Splits },
  ]
  for (const entry of entries) await agent.put('/v1/config', entry)
  await open('services/shop')
  const weights = async () =>
    (await agent.get<{ Splits: unknown }>('/v1/config/service-splitter/shop')).Splits
  const rollBack = async (): Promise<void> => {
    await button('Shift traffic').click()
    await page.getByLabel('Share of v2 in percent').fill('0')
    await expect.poll(() => page.getByLabel('Share of v1 in percent').inputValue()).toBe('100')
  }
  await page.locator('.split li', { hasText: 'v21 healthy instance10%' }).waitFor()
  await rollBack()
  await agent.put('/v1/config', { ...entries[2], Meta: { by: 'somebody else' } })
  await confirm('Shift traffic')
  await page.getByText('somebody changed the splitter').waitFor()
  expect(await weights()).toEqual(Splits)
  await open('services/shop')
  await page.locator('.split').waitFor()
  await rollBack()
  await confirm('Shift traffic')
  await page.locator('.split li', { hasText: 'v12 healthy instances100%' }).waitFor()
  expect(await weights()).toMatchObject([{ Weight: 100 }, { Weight: 0 }])
  expect(await client.catalog.overrides()).toEqual([])

  await button('Shift traffic').click()
  await button('Shift their traffic with weights').click()
  await page.getByRole('dialog').locator('.notice li', { hasText: 'shop · v1100%' }).waitFor()
  await page.getByLabel('Traffic share in percent').fill('0')
  await confirm('Shift traffic')
  await page.locator('.traffic').getByText('Shares for DNS and the SDK').waitFor()
  await page.locator('.share', { hasText: /^Weight 0$/ }).waitFor()
  await button('Reset weights').click()
  await confirm('Reset weights')
  await eventually('the weights are reset', async () => (await client.catalog.overrides()).length === 0)
  for (const { Kind } of entries.toReversed()) await agent.api.request('DELETE', `/v1/config/${Kind}/shop`)
})

test('an instance keeps its weight while its node is drained, and while it is gone', async () => {
  await open('services/shop')
  await button('Details of shop-3').click()
  await button('Set weight').click()
  await page.getByLabel('Weight', { exact: true }).fill('8')
  await page.getByRole('dialog').getByText('80%').waitFor()
  await confirm('Set weight')
  await page.getByText('80% · weight 8').waitFor()

  await open('nodes/host-3')
  await button('Start maintenance').click()
  await page.getByLabel('Reason').fill('new disks')
  await page.getByLabel('Duration').selectOption('1h')
  await confirm('Start maintenance')
  await page.locator('.overrides li', { hasText: /Maintenance: new disks.*Set by .* · ends / }).waitFor()
  expect(await addresses()).not.toContain(canary)
  await button('End maintenance').click()
  await confirm('End maintenance')
  await button('Start maintenance').waitFor()
  expect(await addresses()).toContain(canary)

  await agent.put('/v1/catalog/deregister', { Node: 'host-3' })
  await open('services/shop')
  await page.locator('.card', { hasText: /shop-3 on host-3.*Weight 8/ }).waitFor()
  await button('Remove override').click()
  await confirm('Remove override')
  await eventually('it is removed', async () => (await client.catalog.overrides()).length === 0)
})
