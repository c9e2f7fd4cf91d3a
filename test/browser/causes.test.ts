/** Among 150 services, the first screen of a phone names what is down, and the cause. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { incidents, startCompany } from '../screenshots/incidents.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest, served } from './browser-page.ts'

const agent = new AgentProcess(`${await claimNet()}.1`, 'server', ['-dev'])
const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
const phone = { width: 360, height: 740 }
let page: Page

pageForEachTest({ ...served(agent), start: () => startCompany(agent) }, (opened) => (page = opened))

test.each([
  [
    'zone',
    /export.* are downLikely cause: Zone eu-west-1b is down/,
    '10 of its 10 nodes are critical',
    'worker-29',
  ],
  [
    'database',
    /^payment-db, .* and 5 more are downLikely cause: payment-db is down/,
    'config/payment-db/max-connections was created',
    'checkout-web',
  ],
  ['intention', /^An intention denies calls to identity-api/, /Just before.*identity-api/, 'support-sync'],
] as const)('%s: %s', async (kind, headline, detail, victim) => {
  const repair = await incidents[kind](agent)
  await page.setViewportSize(phone)
  await page.goto(`http://${agent.host}:8500/ui/`)
  await page.locator('.headline', { hasText: headline }).waitFor()
  const incident = page.locator('.incidents > li')
  await incident.getByText(detail).waitFor()
  await incident.getByText(/for .*min/i).waitFor()
  expect(await incident.count()).toBe(1)
  expect((await incident.boundingBox())?.y).toBeLessThan(phone.height - 60)

  await incident.locator('summary').press('Enter')
  await incident.locator('details').getByRole('link', { name: victim }).waitFor()
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(phone.width)
  expect(await page.evaluate(`${axe}; axe.run('.incidents').then((result) => result.violations)`)).toEqual([])
  await repair()
  await page.getByRole('heading', { name: 'All is well' }).waitFor()
})

test('without access control, an incident names a key that a person has deleted', async () => {
  await agent.put('/v1/agent/service/register', { Name: 'till', Check: { TTL: '1h', Status: 'passing' } })
  await agent.put('/v1/kv/till/password', 'secret')
  await agent.put('/v1/txn', [{ KV: { Verb: 'delete', Key: 'till/password' } }])
  await agent.put('/v1/agent/check/fail/service:till')
  await page.goto(`http://${agent.host}:8500/ui/`)
  await page.locator('.before', { hasText: /till\/password was deleted.*View/ }).waitFor()
  expect(await page.getByText('Only a symptom').count()).toBe(0)
})

test('a view that throws is replaced by its error, and the other views still work', async () => {
  page.removeAllListeners('pageerror')
  await page.route('**/v1/internal/raft/timeline*', (route) => route.fulfill({ json: [null] }))
  await page.goto(`http://${agent.host}:8500/ui/`)
  await page.getByRole('alert').getByText('TypeError').waitFor()
  await page.getByRole('link', { name: 'Nodes' }).click()
  await page.getByRole('link', { name: 'worker-30' }).waitFor()
})
