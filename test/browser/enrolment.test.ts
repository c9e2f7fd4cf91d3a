/** A node's page in a cluster that has a cluster key. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { newClusterKey } from '../../src/features/enrolment/cluster-key.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-enrolment-'))
const server = new AgentProcess(`${net}.1`, 'server', [
  '-server',
  '-ui',
  '-bootstrap-expect=1',
  `-data-dir=${folder}/server`,
])
const host = new AgentProcess(`${net}.2`, 'web-1', [`-data-dir=${folder}/host`])
let operator = ''
let invitation = { ID: '', Secret: '' }
let page: Page

async function start(): Promise<void> {
  server.environment = { PROCONSUL_CLUSTER_KEY: newClusterKey() }
  await server.start()
  invitation = await eventually('an invitation is created', async () => {
    operator = readFileSync(join(server.dataDir, 'operator.token'), 'utf8').trim()
    return JSON.parse(await server.put(`/v1/invitation?token=${operator}`, { Ephemeral: true }))
  })
  host.environment = { PROCONSUL_INVITE: invitation.Secret }
  await host.start()
  await eventually('the host is in the catalog', () => server.get('/v1/catalog/node/web-1'))
}

async function stop(): Promise<void> {
  await Promise.all([server.kill(), host.kill()])
  rmSync(folder, { recursive: true })
}

pageForEachTest({ start, stop, output: () => server.output + host.output }, (opened) => (page = opened))

/** Resolves with the status of the page's request for the enrolment. */
async function open(node: string, token: string): Promise<number> {
  if (token) await page.addInitScript(`sessionStorage.setItem('proconsul-token', '${token}')`)
  const response = page.waitForResponse(new RegExp(`/v1/host/${node}`))
  await page.goto(`http://${server.host}:8500/ui/nodes/${node}`)
  return (await response).status()
}

test('an enrolled host shows when and how it enrolled', async () => {
  await open('web-1', operator)
  const labels = page.locator('.labels', { hasText: 'Enrolled' })
  expect(await labels.textContent()).toMatch(
    new RegExp(`^Enrolled.*\\d:\\d\\d.*Invitation${invitation.ID} · ephemeral`),
  )
})

test.each([
  ['a server', 'server', true, 404],
  ['a user without acl:read', 'web-1', false, 403],
])('%s gets neither that line nor an error', async (_, node, isOperator, status) => {
  expect(await open(node, isOperator ? operator : '')).toBe(status)
  await page.getByText('Serf Health Status').first().waitFor()
  expect(await page.getByText('Enrolled').count()).toBe(0)
  expect(await page.getByRole('alert').allTextContents()).toEqual([])
})
