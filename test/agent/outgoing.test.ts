/** What the senders of requests get from the HTTP client. */
import { afterEach, expect, test, vi } from 'vitest'
import { askEngine, engineAddress } from '../../src/agent/local/docker-engine.ts'
import { runHandler } from '../../src/agent/programs/watch-handlers.ts'
import { fetchJson } from '../../src/features/acl/login/fetch-json.ts'
import { aServer, hostA, hostB, redirecting } from '../net/http/servers.ts'
import { runWith } from '../cli/fake-environment.ts'
import { httpCheck, resultOf } from './local/probes/result-of.ts'

afterEach(() => void vi.unstubAllEnvs())

const watch = (url: string, headers = {}): Promise<string> =>
  runHandler(
    { kind: 'http', url, method: 'POST', headers, timeoutMs: 60_000, tlsSkipVerify: false },
    { index: '7', payload: '[1]' },
  )
const put = (url: string, ...flags: string[]) =>
  runWith(['kv', 'put', `-http-addr=${url}`, ...flags, 'a', 'b'])
const accepting = (host: string) => aServer((response) => response.end('true'), host)

test('watches, auth methods and commands name the program, as web firewalls demand', async () => {
  const { url, heard } = await accepting(hostA)
  await Promise.all([watch(url), fetchJson({ url }), put(url)])
  const named = expect.stringMatching(/^proconsul\/\d+\.\d+\.\d+/)
  expect(heard.map(({ headers }) => headers['user-agent'])).toEqual([named, named, named])
})

test('a watch follows a redirect with its data, and leaves its credentials behind', async () => {
  const to = await accepting(hostB)
  await watch((await redirecting(308, `${to.url}/new`)).url, { Authorization: ['Bearer a'] })
  expect(to.heard).toMatchObject([{ line: 'POST /new', body: '[1]', headers: { 'x-consul-index': '7' } }])
  expect(to.heard[0]?.headers).not.toHaveProperty('authorization')
})

test('a command follows a redirect on the same host with its token', async () => {
  const to = await accepting(hostA)
  expect((await put((await redirecting(308, `${to.url}/v1/kv/a`)).url, '-token=t')).code).toBe(0)
  expect(to.heard).toMatchObject([{ line: 'PUT /v1/kv/a', body: 'b', headers: { 'x-consul-token': 't' } }])
})

test.each([
  ['its body', 301, hostA],
  ['its token', 308, hostB],
])('a command that would lose %s names the redirect instead', async (_what, status, host) => {
  const to = await accepting(host)
  const { code, stderr } = await put((await redirecting(status, to.url)).url, '-token=t')
  expect([code, to.heard]).toEqual([1, []])
  expect(stderr).toContain(`the server redirects to ${to.url}; if you trust it, use that in -http-addr`)
})

test('the guard of a check holds after a redirect, and no proxy leads around it', async () => {
  const [proxy, hidden] = [await aServer(), await aServer(undefined, hostB)]
  vi.stubEnv('HTTP_PROXY', proxy.url)
  vi.stubEnv('NO_PROXY', '')
  vi.stubEnv('no_proxy', '')
  // In this form, the address of the hidden server does not count as local.
  const mapped = hidden.url.replace(hostB, `[::ffff:${hostB}]`)
  const guard = (address: string): boolean => address === hostA
  for (const target of [hidden.url, mapped]) {
    for (const url of [target, (await redirecting(302, target)).url]) {
      const output = expect.stringContaining('is outside the allowed networks')
      expect(await resultOf(httpCheck(url, { guard }))).toEqual({ status: 'critical', output })
    }
  }
  expect([proxy.heard, hidden.heard]).toEqual([[], []])
  expect((await resultOf(httpCheck(mapped))).status).toBe('passing')
  expect(proxy.heard).toHaveLength(1)
})

test('the container engine is asked directly, whatever the proxy', async () => {
  const [proxy, engine] = [await aServer(), await aServer(undefined, hostB)]
  vi.stubEnv('HTTP_PROXY', proxy.url)
  vi.stubEnv('NO_PROXY', '')
  vi.stubEnv('no_proxy', '')
  const address = engineAddress({ DOCKER_HOST: engine.url.replace(hostB, `[::ffff:${hostB}]`) })
  await askEngine(address, { path: '/info', signal: new AbortController().signal })
  expect([proxy.heard, engine.heard.map(({ line }) => line)]).toEqual([[], ['GET /_ping', 'GET /info']])
})
