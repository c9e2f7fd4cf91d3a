/** The token in `acl.tokens.initial_management` stays deleted. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, onTestFailed, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const host = `${await claimNet()}.1`
const initial = '11111111-2222-3333-4444-555555555555'
const folder = mkdtempSync(join(tmpdir(), 'proconsul-initial-'))
const server = new AgentProcess(host, 'consul-1', [
  '-server',
  '-bootstrap',
  `-data-dir=${folder}`,
  `-hcl=acl { enabled = true default_policy = "deny" tokens { initial_management = "${initial}" } }`,
])
afterAll(async () => {
  await server.kill()
  rmSync(folder, { recursive: true })
})

const as = (token: string): ApiClient => new ApiClient({ address: `${host}:8500`, token })
const own = (token: string) => as(token).request('GET', '/v1/acl/token/self')
const tokenIn = ({ body }: { readonly body: Buffer }) =>
  JSON.parse(body.toString()) as { readonly AccessorID: string; readonly SecretID: string }

test('a deleted initial token does not return after a reload, a restore and a restart', async () => {
  onTestFailed(() => console.log(server.output))
  await server.start()
  await eventually('the token exists', async () => (await own(initial)).status === 200)
  const path = `/v1/acl/token/${tokenIn(await own(initial)).AccessorID}`
  const admin = as(tokenIn(await as(initial).request('PUT', `${path}/clone`, { body: '{}' })).SecretID)
  expect((await admin.request('DELETE', path)).status).toBe(200)
  expect((await admin.request('PUT', '/v1/agent/reload')).status).toBe(200)
  const { body } = await admin.request('GET', '/v1/snapshot')
  expect((await admin.request('PUT', '/v1/snapshot', { body })).status).toBe(200)
  await server.kill()
  const before = server.output.split('will not be recreated').length
  await server.start()
  await eventually(
    'the leader has decided',
    () => server.output.split('will not be recreated').length > before,
  )
  expect((await own(initial)).status).toBe(403)
})
