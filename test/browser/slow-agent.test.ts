/** What the reader does while the agent takes its time. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest, served } from './browser-page.ts'

const net = await claimNet()
const management = '11111111-2222-3333-4444-555555555555'
const settings = `acl { enabled = true, default_policy = "allow", tokens { initial_management = "${management}" } }`
const agent = new AgentProcess(`${net}.1`, 'solo', ['-dev', `-hcl=${settings}`])
let page: Page

pageForEachTest(served(agent), (opened) => {
  page = opened
})

const open = (view = '') => page.goto(`http://${agent.host}:8500/ui/${view}`)
const button = (name: string) => page.getByRole('button', { name, exact: true })

/** Keeps responses back until the result is called. */
async function hold(address: RegExp): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  await page.route(address, async (route) => {
    await promise
    await route.continue()
  })
  return resolve
}

test('a node can only be removed once its checks show that it has no agent', async () => {
  await eventually('the node is in the catalog', async () => {
    return (await agent.get<object[]>('/v1/health/node/solo')).length > 0
  })
  const releaseChecks = await hold(/health\/node\/solo/)
  const releaseSelf = await hold(/agent\/self/)
  const isListed = page.waitForResponse(/catalog\/node\/solo/)
  await open('nodes/solo')
  await (await isListed).finished()
  expect(await button('Remove node').count()).toBe(0)
  releaseChecks()
  await button('Start maintenance').click()
  await page.getByLabel('Reason').waitFor()
  releaseSelf()
})

test('text typed while an earlier version of it is being tidied stays', async () => {
  await agent.put('/v1/kv/shop.yaml', 'port:   80\n')
  const releaseParser = await hold(/\/yaml-.*\.js/)
  await open('kv/shop.yaml')
  await button('Edit').click()
  await button('Reformat').click()
  const value = page.getByRole('textbox', { name: 'Value of' })
  await value.fill('port: [')
  releaseParser()
  await page.getByText('This is not valid YAML').waitFor()
  expect(await value.inputValue()).toBe('port: [')
})

test('text typed while an earlier version of it is being saved stays', async () => {
  const api = new ApiClient({ address: `${agent.host}:8500`, token: management })
  const rules = (service: string) => `service "${service}" { policy = "read" }`
  const { body } = await api.request('PUT', '/v1/acl/policy', {
    body: JSON.stringify({ Name: 'shop', Rules: rules('a') }),
  })
  const { ID } = JSON.parse(body.toString()) as { readonly ID: string }
  await open()
  await page.evaluate(`sessionStorage.setItem('proconsul-token', '${management}')`)
  await open(`access/policies/${ID}`)
  const field = page.getByLabel('Rules')
  await field.fill(rules('b'))
  const releasePolicy = await hold(/acl\/policy\//)
  const saved = page.waitForResponse((response) => response.request().method() === 'PUT')
  await button('Save').click()
  await field.fill(rules('c'))
  releasePolicy()
  await (await saved).finished()
  // By its next answer the page has read this one.
  await page.evaluate(`fetch('/v1/status/leader')`)
  expect(await field.inputValue()).toBe(rules('c'))
})

test('the heading has the focus after a login, even if the agent is slow to describe itself', async () => {
  await open('access')
  await page.getByLabel('Secret ID').fill(management)
  const releaseSelf = await hold(/agent\/self/)
  await page.keyboard.press('Enter')
  await button('Log out').waitFor()
  releaseSelf()
  expect(await page.evaluate('document.activeElement.tagName')).toBe('H1')
})
