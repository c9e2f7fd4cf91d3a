import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { silentLogger } from '../../../src/base/logger.ts'
import { Saver } from '../../../src/features/cache/client/saver.ts'
import { tokens } from '../../support/access-control.ts'
import { nodesIn, TestHost, wallStartMs } from './world.ts'

const web = '/v1/health/service/web?cached'

function newFile(): string {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-cache-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return join(folder, 'cache.jsonl')
}

async function start(file: string, { laterMs = 0, scope = 'dc1', settings = {} } = {}) {
  const host = new TestHost(settings)
  const warnings: unknown[] = []
  const log = { ...silentLogger, warn: (_: string, fields = {}) => void warnings.push(fields) }
  const wallNowMs = (): number => host.wallNowMs() + laterMs
  const saver = new Saver({ cache: host.cache, file, scope, clock: host.clock, wallNowMs, log })
  await saver.start()
  onTestFinished(() => saver.stop())
  return { host, saver, warnings }
}

async function savedFile(): Promise<string> {
  const file = newFile()
  const { host, saver } = await start(file)
  host.reached.register('web')
  host.reached.setKey('password', 'hunter2')
  for (const target of [web, '/v1/kv/password?cached', '/v1/kv/?cached&recurse'])
    await host.get(target, 'secret')
  await saver.stop()
  return file
}

test('the file has the catalog for the same token, with its age, and neither keys nor secrets', async () => {
  const file = await savedFile()
  expect(readFileSync(file, 'utf8')).not.toMatch(/password|secret/)
  const { host } = await start(file, { laterMs: 90_000 })
  host.connect(undefined)
  const reply = await host.get(web, 'secret')
  expect([nodesIn(reply), reply.headers['Age'], (await host.get(web, 'other')).status]).toEqual([
    ['n1'],
    '91',
    500,
  ])
})

test('with a clock that is behind, the age is unknown and exceeds every limit', async () => {
  const { host } = await start(await savedFile(), { laterMs: -3_600_000 })
  host.connect(undefined)
  const reply = await host.get(web, 'secret')
  const limited = await host.get(`${web}&max_stale=24h`, 'secret')
  expect([nodesIn(reply), reply.headers['Age'], limited.status]).toEqual([
    ['n1'],
    String(365 * 86_400 + 1),
    500,
  ])
})

test.each([
  ['has expired', { expiresAtMs: wallStartMs + 60_000 }, 'extend-cache'],
  ['down_policy has stopped', {}, 'deny'],
])('a clock that is behind does not revive a token that %s', async (_, more, downPolicy) => {
  const all = tokens({ secret: 'service "web" { policy = "read" } node "n1" { policy = "read" }' }).access
  const of = async (secret: string) => ({ ...(await all.callers.of(secret)), ...more })
  const [file, settings] = [newFile(), { access: { ...all, callers: { of } }, downPolicy }]
  const first = await start(file, { settings })
  first.host.reached.register('web')
  await first.host.get(web, 'secret')
  await first.saver.stop()
  const statuses = []
  for (const laterMs of [1_000, -3_600_000]) {
    const { host } = await start(file, { settings, laterMs })
    host.connect(undefined)
    statuses.push((await host.get(web, 'secret')).status)
  }
  expect(statuses).toEqual([200, 500])
})

test.each([
  [1_500, ['n1', 'n2']],
  [30_000, ['n1']],
])('the first reader after a restart waits a while for a join that takes %i ms', async (joinMs, nodes) => {
  const { host } = await start(await savedFile())
  for (const node of ['n1', 'n2']) host.reached.register('web', node)
  const server = host.reached
  host.connect(undefined)
  host.clock.after(3_000 + joinMs, () => host.connect(server))
  host.cache.unlock('secret')
  await host.pass(3_000)
  expect([nodesIn(await host.get(web, 'secret')), host.forwarded]).toEqual([nodes, []])
  expect(host.clock.nowMs()).toBeLessThan(3_000 + 2_500)
})

test('entries wait for a program that needs long to come back with its token', async () => {
  const { host } = await start(await savedFile())
  host.connect(undefined)
  host.clock.advance(3_600_000)
  expect(nodesIn(await host.get(web, 'secret'))).toEqual(['n1'])
})

test('with servers, the first read after a restart is current, and an unchanged entry is not sent again', async () => {
  const file = await savedFile()
  for (const nodes of [['n1'], ['n1', 'n2']]) {
    const { host } = await start(file)
    for (const node of nodes) host.reached.register('web', node)
    expect(nodesIn(await host.get(web, 'secret'))).toEqual(nodes)
    expect([host.received.includes('"change"'), host.forwarded]).toEqual([nodes.length > 1, []])
  }
})

test('a file that is cut, changed or meant for another configuration is ignored with a warning', async () => {
  const file = await savedFile()
  const text = readFileSync(file, 'utf8')
  for (const [damaged, scope] of [
    [text.slice(0, -70), 'dc1'],
    ['', 'dc1'],
    [text.replace('n1', 'n2'), 'dc1'],
    [text, 'dc2'],
  ] as const) {
    writeFileSync(file, damaged)
    const { host, warnings } = await start(file, { scope })
    expect([host.cache.size, warnings]).toEqual([0, [{ file, reason: expect.any(String) as string }]])
  }
})

test('if the file cannot be written, the old one goes, the agent says so, and it tries again', async () => {
  const file = await savedFile()
  const { host, saver } = await start(file)
  mkdirSync(`${file}.new`)
  host.reached.register('web', 'n2')
  expect(nodesIn(await host.get(web, 'secret'))).toEqual(['n2'])
  await host.clock.advanceUntil(() => saver.conditions().length > 0 && !existsSync(file))
  expect(saver.conditions()).toMatchObject([{ code: 'cache-not-saved' }])
  rmSync(`${file}.new`, { recursive: true })
  await host.clock.advanceUntil(() => saver.conditions().length === 0)
  await saver.stop()
  expect(readFileSync(file, 'utf8')).toContain('"n2"')
})
