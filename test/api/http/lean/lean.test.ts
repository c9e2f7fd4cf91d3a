/** The lean path must be indistinguishable from the standard one. `npm run fuzz -- --target=lean` tries more scripts. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { responseHead } from '../../../../src/api/http/lean/heads.ts'
import { canInterceptParser } from '../../../../src/base/node-internals/parser-events-check.ts'
import { startAgent } from '../../../../src/index.ts'
import { isFull } from '../../../support/full.ts'
import { Comparison } from './comparison.ts'
import { randomScript, request, type Script } from './scripts.ts'

const comparison = new Comparison()
afterAll(() => comparison.close())

const [get, waiting, put] = [
  request('GET /v1/kv/a'),
  request('GET /v1/kv/a?wait'),
  request('PUT /v1/kv/a', [], 'value'),
]
const sent = (...texts: string[]): Script => texts.map((send) => ({ send }))

/** Counts the requests for which Node.js creates its objects. */
function standardRequests(): { count: number } {
  const seen = { count: 0 }
  // The self-check sends requests too.
  const note = (event: unknown): void => {
    if ((event as { request: { url: string } }).request.url.startsWith('/v1/')) seen.count++
  }
  subscribe('http.server.request.start', note)
  onTestFinished(() => void unsubscribe('http.server.request.start', note))
  return seen
}

test.each([
  ['ordinary requests', sent(get, put, request('GET /v1/kv/a?status=404'), waiting), true, 0],
  ['those, with the setting off', sent(get, put), false, 2],
  ['a split head', sent(get.slice(0, 9), get.slice(9)), true, 0],
  ['a split body, then an ordinary request', sent(put.slice(0, -1), 'e', get), true, 1],
  ['pipelined requests', sent(get + get), true, 2],
  ['a repeated header', sent(request('GET /v1/kv/a', ['Host: other'])), true, 1],
])('only unusual requests reach Node.js: %s', async (_, script, isLean, count) => {
  const seen = standardRequests()
  expect(JSON.stringify(await comparison.play(script, isLean))).toContain('200 OK')
  expect(seen.count).toBe(count)
})

test('the paths agree wherever a stream is split', async () => {
  const text = put + waiting + put
  await comparison.check(sent(...text.split('')), 'single bytes')
  for (let at = 1; at < text.length; at++)
    await comparison.check(sent(text.slice(0, at), text.slice(at)), `offset ${at}`)
})

const large = Array.from({ length: 8 }, () => request('GET /v1/kv/a?size=60000'))
const manyFields = request('GET /v1/kv/b', [
  'X-Consul-Token: a',
  ...Array.from({ length: 40 }, () => 'X-A: a'),
])

test.each<[string, Script, string]>([
  ['an idle connection', sent(get), '181000'],
  ['a slow handler', [...sent(get, waiting), 'timeout'], '181000'],
  ['a stalled body', [...sent(get, put.slice(0, -1)), 'timeout'], '60000'],
  ['a stalled reader', ['stall', ...sent(...large), 'timeout'], '60000'],
  ['a pipelined head of many fields', sent(waiting, manyFields), '181000'],
])('the paths agree on the timeout after %s', async (name, script, timeoutMs) => {
  await comparison.check(script, name)
  expect(/closed after\W+(\d+)/.exec(JSON.stringify(await comparison.play(script, true)))?.[1]).toBe(
    timeoutMs,
  )
})

const longHead = request('GET /v1/kv/a', [`X-A: ${'a'.repeat(5_000)}`])

test.each<[string, Script]>([
  ['a shutdown during a request', [...sent(waiting), 'stop']],
  ['a shutdown with a stalled reader', ['stall', ...sent(...large), 'stop']],
  [
    'a request behind a stalled response',
    ['stall', ...sent(...large.slice(0, 5), request('GET /v1/kv/a?size=65536'), get)],
  ],
  ['a half-close during a request', [...sent(waiting), 'half-close']],
  ['invalid bytes during a request', sent(waiting, 'invalid')],
  ['the memory of many long heads', sent(...Array.from({ length: 10 }, () => longHead))],
])('the paths agree on %s', async (name, script) => {
  await expect(comparison.check(script, name)).resolves.toBeUndefined()
})

test.each([
  ['X-A', 'a\r\nX-B: b'],
  ['X-A', '\0'],
  ['X-A: a\r\nX-B', 'b'],
])('the header %j: %j is left to Node.js, which refuses it', (name, value) => {
  expect(responseHead(200, [name, value], 1_000)).toBeUndefined()
})

test('the paths agree on generated scripts', { timeout: 300_000 }, async () => {
  for (let seed = 0; seed < (isFull ? 5_000 : 400); seed++)
    await comparison.check(randomScript(seed), `seed ${seed}`)
})

test('only the tested major version of Node.js passes the self-check', () => {
  expect([undefined, '24.9.0', '27.0.0'].map((version) => canInterceptParser(version))).toEqual([
    true,
    false,
    false,
  ])
})

test('an embedded agent leaves the parsers alone', async () => {
  const agent = await startAgent({ http_config: { enable_lean_path: true } })
  onTestFinished(() => agent.stop())
  const seen = standardRequests()
  await (await fetch(`${agent.address}/v1/status/leader`)).text()
  expect(seen.count).toBe(1)
})
