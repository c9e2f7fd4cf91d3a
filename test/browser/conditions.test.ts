/** What the web UI says about a server in trouble. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-conditions-'))
const server = new AgentProcess(`${net}.1`, 'small', ['-dev', '-hcl=limits { state_max_size = 2097152 }'])
const client = new AgentProcess(`${net}.2`, 'client', [
  '-ui',
  `-data-dir=${folder}/client`,
  `-join=${server.host}`,
])
const empty = new AgentProcess(`${net}.3`, 'empty', [
  '-ui',
  '-server',
  `-data-dir=${folder}/empty`,
  '-hcl=performance { rpc_hold_timeout = "1s" }',
])
const agents = [server, client, empty]
let page: Page

pageForEachTest(
  {
    async start() {
      for (const agent of agents) await agent.start()
      await eventually('the client reaches the server', () => client.put('/v1/kv/ready'))
    },
    async stop() {
      await Promise.all(agents.map((agent) => agent.kill()))
      rmSync(folder, { recursive: true })
    },
    output: () => agents.map(({ output }) => output).join('\n'),
  },
  (opened) => {
    page = opened
  },
)

test('the trouble of a server is shown by every agent, and in its info, for as long as it lasts', async () => {
  await page.goto(`http://${client.host}:8500/ui/`)
  await page.getByRole('heading', { name: 'All is well' }).waitFor()
  for (let at = 0; at < 3; at++) await client.put(`/v1/kv/big/${at}`, 'x'.repeat(300_000))
  await page.getByRole('heading', { name: 'A server needs attention' }).waitFor()
  await page
    .getByRole('alert')
    .filter({ hasText: /small.*quota-near/ })
    .waitFor()
  const { stdout } = await run(['info', `-http-addr=${server.host}:8500`])
  expect(stdout).toMatch(/^conditions:\n\tquota-near = .*\n[^]*^quota:\n\tlimit_bytes = 2097152\n/m)
  await client.api.request('DELETE', '/v1/kv/big', { query: 'recurse' })
  await page.getByRole('heading', { name: 'All is well' }).waitFor()
})

test('an empty server says that it has no state, not that there are no keys', async () => {
  await page.goto(`http://${empty.host}:8500/ui/`)
  await page.getByRole('status').getByText('has not received the state').waitFor()
  const refused = page.waitForResponse((response) => response.url().includes('/v1/kv/'))
  await page.goto(`http://${empty.host}:8500/ui/kv/`)
  expect((await refused).status()).toBe(500)
  expect(await page.locator('p.empty').allTextContents()).toEqual([])
})
