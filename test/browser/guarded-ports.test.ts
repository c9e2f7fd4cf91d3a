/** The page at a port that needs a namespace (8500), and at dev's listener (8510). */
import { randomUUID } from 'node:crypto'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { create } from '../e2e/namespaces/world.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest, served } from './browser-page.ts'

const [host, token] = [`${await claimNet()}.1`, randomUUID()]
const agent = new AgentProcess(host, 'solo', [
  '-dev',
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${token}", default = "${token}" } }`,
  `-hcl=strict_namespaces = true namespace_listeners = [{ namespace = "dev", http = "${host}:8510" }]`,
])
let page: Page

async function start(): Promise<void> {
  await agent.start()
  await create(agent, 'dev', 'prod')
  for (const name of ['default', 'dev', 'prod']) await agent.put(`/ns/${name}/v1/kv/app/db`, `db-of-${name}`)
}

pageForEachTest({ ...served(agent), start }, (opened) => (page = opened))

const open = (port: number, view: string) => page.goto(`http://${host}:${port}/ui/${view}`)
const headline = (name: string) => page.getByRole('heading', { name, level: 1 }).waitFor()

test('at a listener, an old bookmark opens its namespace, and no other is offered', async () => {
  await open(8510, 'dc1/kv/app/db/edit')
  await page.getByRole('button', { name: 'Edit', exact: true }).click()
  await page.getByRole('button', { name: 'Save in dev' }).waitFor()
  expect(await page.locator('textarea').inputValue()).toBe('db-of-dev')
  expect(await page.locator('#namespace option').allTextContents()).toEqual(['dev'])
})

test.each(['kv/app/db?ns=prod', 'namespaces'])('a listener does not show %s', async (view) => {
  await open(8510, view)
  await headline('This address serves only dev')
})

test('a listener offers no change of ACLs', async () => {
  await open(8510, 'access/policies')
  await page.getByText('global-management').first().waitFor()
  expect(await page.getByRole('link', { name: 'New policy' }).count()).toBe(0)
  await open(8500, 'access/policies')
  await page.getByRole('link', { name: 'New policy' }).waitFor()
})

test.each(['prod', 'default'])(
  'a naming port asks first, and then opens the bookmark in %s',
  async (name) => {
    await open(8500, 'kv/app/db')
    await headline('Choose a namespace')
    await page.locator('main').getByRole('link', { name }).click()
    await page.getByRole('button', { name: 'Edit', exact: true }).click()
    await page.getByRole('button', { name: `Save in ${name}` }).waitFor()
    expect(await page.locator('textarea').inputValue()).toBe(`db-of-${name}`)
  },
)

test.each([8500, 8510])(
  'the overview at port %d opens, and the page counts as no refused caller',
  async (port) => {
    await open(port, '?ns=dev')
    await page.locator('.namespace-bar').waitFor()
    await page.getByText('solo').first().waitFor()
    expect(agent.output).not.toContain('namespace guard refused')
  },
)
