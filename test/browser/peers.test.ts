/** The views of peers, in a cluster that imports from another. The tests build on each other. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { claimNet } from '../support/loopback-net.ts'
import { eventually } from '../support/eventually.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const [here, there] = [1, 2].map((at) => new AgentProcess(`${net}.${at}`, `server-${at}`, ['-dev'])) as [
  AgentProcess,
  AgentProcess,
]
const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
const markup = '<img src=x>'
let page: Page

pageForEachTest(
  {
    start: () => Promise.all([here.start(), there.start()]),
    stop: () => Promise.all([here.kill(), there.kill()]),
    output: () => here.output + there.output,
  },
  (opened) => (page = opened),
)

const open = (view: string) => page.goto(`http://${here.host}:8500/ui/${view}`)
const tab = () => page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: 'Peers' })
const register = (agent: AgentProcess, Service: object) =>
  agent.put('/v1/catalog/register', { Node: 'app-1', Address: agent.host, Service })

async function post(agent: AgentProcess, verb: string, body: object): Promise<object | undefined> {
  const reply = await agent.api.request('POST', `/v1/peering/${verb}`, { body: JSON.stringify(body) })
  return reply.status === 200 ? (JSON.parse(reply.body.toString()) as object) : undefined
}

test('the tab appears with the first peering', async () => {
  const answered = page.waitForResponse('**/v1/internal/ui/peers*')
  await open('services')
  expect(await (await answered).json()).toEqual([])
  expect(await tab().count()).toBe(0)
  await register(there, { Service: 'mail', Port: 25, Tags: [markup] })
  const token = await eventually('a token is issued', () => post(there, 'token', { PeerName: 'dev' }))
  await there.put('/v1/peering/dev', { Exports: ['mail'] })
  await eventually('it is used', () => post(here, 'establish', { PeerName: 'prod', ...token }))
  await tab().click()
  await page.getByRole('link', { name: /prod.*1 import.*1 of 1 healthy.*Active/ }).click()
  await page.getByRole('link', { name: /mail/ }).click()
  await page.getByText(markup).waitFor()
})

test('many tags of an imported instance are summarized, and their labels have the full text', async () => {
  const rules = Array.from({ length: 40 }, (_, at) => `traefik.http.routers.mail-${at}.rule=Host(\`mail\`)`)
  await register(there, { Service: 'mail', Port: 25, Tags: rules })
  await open('peers/prod/mail')
  const labels = page.locator('.imported-instance .tags > span')
  await labels.filter({ hasText: 'traefik' }).first().waitFor()
  expect(await labels.count()).toBe(1)
  expect(await labels.getAttribute('title')).toBe(rules.join('\n'))
})

test('a shared name replaces its local instances, and offers no action', async () => {
  await here.put('/v1/peering/prod', { SharedNames: ['mail'] })
  await register(here, { Service: 'mail', Port: 2525 })
  await open('services')
  const row = page.getByRole('link', { name: /mail.*Shared from prod.*1 local instance is hidden/ })
  await row.waitFor()
  expect(await page.getByRole('link', { name: /mail/ }).count()).toBe(1)
  await row.click()
  await page.getByText(`${there.host}:25`).waitFor()
  await page.locator('.hidden-locals').getByRole('link', { name: 'app-1' }).waitFor()
  expect(await page.locator('.rows :is(a, button), .heading button').count()).toBe(0)
})

test('the imports of a lost peer are marked as last known', async () => {
  await there.kill()
  await page.setViewportSize({ width: 360, height: 800 })
  for (const view of ['peers', 'peers/prod', 'services', 'services/mail']) {
    await open(view)
    await page
      .getByText(/last known/i)
      .first()
      .waitFor()
    await page.evaluate(axe)
    const seen = await page.evaluate(`(async () => ({
      overflows: document.documentElement.scrollWidth > innerWidth,
      green: document.querySelectorAll(':is(.peer, .imported, .imported-instance) .passing').length,
      faults: (await axe.run()).violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + html)),
    }))()`)
    expect(seen, view).toEqual({ overflows: false, green: 0, faults: [] })
  }
})
