/** Running a check, named ports, the origin of instances and keys that expire, in a real browser. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest, served } from './browser-page.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 'solo', ['-dev'])
const base = `http://${agent.host}:8500`
let page: Page

pageForEachTest(served(agent), (opened) => {
  page = opened
})

const button = (name: string) => page.getByRole('button', { name, exact: true })

test('an instance shows its named ports, and a button runs its check', async () => {
  await agent.put('/v1/kv/health', 'starting')
  const Ports = [
    { Name: 'http', Port: 8080, Default: true },
    { Name: '<b>grpc', Port: 9090 },
  ]
  const Check = { HTTP: `${base}/v1/kv/health?raw`, Interval: '24h', BodyContains: 'ready' }
  await agent.put('/v1/agent/service/register', JSON.stringify({ Name: 'api', Ports, Check }))
  await page.goto(`${base}/ui/services/api`)
  await page.locator('button.fold').click()
  await page.getByText('8080 (default)').waitFor()
  await page.getByText('Port <b>grpc').waitFor()
  // The scheduled first run may show the same output earlier.
  await Promise.all([page.waitForResponse('**/v1/agent/check/run/*'), button('Run now').click()])
  await page.locator('pre', { hasText: 'the body does not contain "ready"' }).waitFor()
  await agent.put('/v1/kv/health', 'ready')
  await button('Run now').click()
  await page.locator('pre', { hasText: 'Output: ready' }).waitFor({ state: 'attached' })
})

test('an instance says where it comes from', async () => {
  const inShop = { 'external-source': 'kubernetes', 'external-k8s-ns': 'shop' }
  const pod = { ...inShop, 'external-k8s-ref-kind': 'Pod', 'external-k8s-ref-name': 'web-7d4b9-x2' }
  for (const [at, Meta] of [pod, inShop, { 'external-source': 'nomad' }, {}].entries()) {
    const Service = { ID: `web-${at}`, Service: 'web', Address: `10.1.0.${at}`, Port: 80, Meta }
    await agent.put('/v1/catalog/register', { Node: 'k8s', Address: '127.0.0.1', Service })
  }
  await page.goto(`${base}/ui/services/web`)
  await page.getByText('10.1.0.3:80').waitFor()
  const origins = await page.locator('.origin').allTextContents()
  expect(origins).toEqual([
    'From Kubernetes: pod web-7d4b9-x2 in shop',
    'From Kubernetes: namespace shop',
    'From nomad',
  ])
})

test('a key shows that it expires, and still does after an edit', async () => {
  await agent.api.request('PUT', '/v1/kv/lease', { query: 'expire=1h', body: 'old' })
  await page.goto(`${base}/ui/kv/lease`)
  await page.getByText('This key expires').waitFor()
  await button('Edit').click()
  await page.getByRole('textbox', { name: 'Value of' }).fill('new')
  await button('Save').click()
  await button('Edit').waitFor()
  const { body } = await agent.api.request('GET', '/v1/kv/lease')
  expect(JSON.parse(body.toString())).toMatchObject([{ Value: btoa('new'), Expire: '1h0m0s' }])
})
