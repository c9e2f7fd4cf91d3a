/** The promises of "Audit log" in docs/access-control.md that involve several agents, real endpoints or files. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { routes as routeTable } from '../support/routes.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-audit-'))
const [management, secret] = [crypto.randomUUID(), crypto.randomUUID()]

const sink = (name: string, path = join(folder, 'logs', name)): string =>
  `sink "${name}" { path = "${path}" }`
const agent = (at: number, name: string, sinks: string, ...flags: string[]): AgentProcess =>
  new AgentProcess(`${net}.${at}`, name, [
    `-data-dir=${join(folder, name)}`,
    '-log-level=debug',
    `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${management}", agent = "${management}" } }`,
    `-hcl=audit { enabled = true\n${sinks} }`,
    ...flags,
  ])
const server = agent(
  1,
  'server',
  `${sink('server')}\n${sink('full', '/dev/full')}`,
  '-server',
  '-bootstrap-expect=1',
)
const client = agent(2, 'client', `${sink('client')}\n${sink('copy')}`, `-retry-join=${server.host}`)
const recorded = (name: string): string => readFileSync(join(folder, 'logs', name), 'utf8')
const ask = (to: AgentProcess, method: string, path: string, query = '') =>
  to.api.request(method, path, {
    query: `token=${management}${query}`,
    ...(method !== 'GET' && method !== 'DELETE' && method !== 'OPTIONS' && { body: '{}' }),
  })

/** Events are written in order, so all earlier ones are in the file when this one is. */
async function flushed(to: AgentProcess, name: string): Promise<string> {
  const mark = `/v1/kv/mark-${Math.random()}`
  await ask(to, 'GET', mark)
  await eventually(`${name} has ${mark}`, () => recorded(name).includes(mark))
  return recorded(name)
}

beforeAll(async () => {
  await server.start()
  await client.start()
  await eventually(
    'the client can write',
    async () => (await ask(client, 'PUT', '/v1/kv/first')).status === 200,
  )
})
afterAll(async () => {
  await Promise.all([server.kill(), client.kill()])
  rmSync(folder, { recursive: true })
})

test('a forwarded request is recorded once, by the first agent, in each of its files', async () => {
  await ask(client, 'PUT', '/v1/kv/forwarded')
  for (const name of ['client', 'copy'])
    expect((await flushed(client, name)).split('/v1/kv/forwarded')).toHaveLength(2)
  expect(await flushed(server, 'server')).not.toContain('/v1/kv/forwarded')
})

test('with a full disk, requests are answered and the log says that events are missing', async () => {
  expect((await ask(server, 'GET', '/v1/kv/first')).status).toBe(200)
  await eventually('it says so', () => server.output.includes('requests are missing in the audit log'))
})

test('a secret in place of an ID reaches no log, at any endpoint for tokens', async () => {
  const { AccessorID } = JSON.parse(
    await server.put(`/v1/acl/token?token=${management}`, { SecretID: secret }),
  ) as { AccessorID: string }
  const routes = routeTable.all.filter(({ pattern }) => /\/(acl|token)\/(.*\/)?$/.test(pattern))
  expect(routes.length).toBeGreaterThan(15)
  for (const { method, pattern } of routes) {
    for (const each of [method, 'OPTIONS']) await ask(client, each, `${pattern}${secret}`)
  }
  await ask(client, 'GET', '/v1/kv/a', `&dc=dc1?token=${secret}`)
  await ask(client, 'GET', `/v1/acl/token/${AccessorID}`)
  const texts = [
    await flushed(client, 'client'),
    await flushed(server, 'server'),
    client.output,
    server.output,
  ]
  expect(texts[0]).toContain(`/v1/acl/token/${AccessorID}`)
  expect(client.output).toContain('Request finished')
  expect(
    texts
      .flatMap((text) => text.split('\n'))
      .filter((line) => line.includes(secret) || line.includes(management)),
  ).toEqual([])
})

test('a purge is recorded with its prefix', async () => {
  expect((await ask(client, 'DELETE', '/v1/kv-purge/leaked/', '&recurse')).status).toBe(200)
  expect(await flushed(client, 'client')).toMatch(
    /"DELETE","endpoint":"\/v1\/kv-purge\/leaked\/\?[^"]*recurse/,
  )
})
