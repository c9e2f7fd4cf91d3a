import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { loadUiFiles } from '../../../src/api/index.ts'
import { uiReply } from '../../../src/api/http/ui-files.ts'

const files = await loadUiFiles()
const textOf = (path: string): string => files.get(path)?.body.toString() ?? ''
const referencesIn = (text: string): string[] =>
  [...text.matchAll(/["`](?:\.|\/ui)\/([\w.-]+\.(?:js|css|svg))["`]/g)].map(([, name]) => `/ui/${name}`)

test('every file that the page refers to is served', () => {
  const wanted = new Set([...files.keys()].map(textOf).flatMap(referencesIn))
  expect(new Set([...wanted, '/ui/', '/robots.txt', '/ui/layout-worker.js'])).toEqual(new Set(files.keys()))
})

test.each(['en', 'zh'])('the first view needs few and small files: %s', (language) => {
  const loaded = new Set(['/ui/', ...files.keys().filter((path) => path.startsWith(`/ui/${language}-`))])
  expect(loaded.size).toBe(2)
  for (const path of loaded)
    for (const next of referencesIn(textOf(path).replaceAll(/import\(./g, ''))) loaded.add(next)
  expect(loaded.size).toBeGreaterThan(5)
  expect(loaded.size).toBeLessThanOrEqual(10)
  expect(loaded.values().reduce((sum, path) => sum + gzipSync(textOf(path)).length, 0)).toBeLessThan(100_000)
})

test('every path below /ui/ is the page, which may load nothing from elsewhere', () => {
  for (const path of ['/ui/', '/ui/services/shop', '/ui/kv/app/config.js']) {
    const { status, headers, body } = uiReply(files, path)
    expect(status).toBe(200)
    expect(headers['Content-Type']).toBe('text/html; charset=utf-8')
    expect(headers['Content-Security-Policy']).toContain(
      "default-src 'none'; script-src 'self'; style-src 'self'",
    )
    expect(body.toString()).not.toMatch(/<script>| style=|https?:/)
  }
})

test('robots.txt excludes robots at its standard path, wherever the page is', async () => {
  for (const path of ['/ui/', '/tools/consul/']) {
    const { status, body } = uiReply(await loadUiFiles({ path }), '/robots.txt', path)
    expect({ status, text: body.toString() }).toEqual({
      status: 200,
      text: expect.stringContaining('Disallow: /\n'),
    })
  }
  expect(uiReply(undefined, '/robots.txt').status).toBe(404)
})

test('a custom page can replace everything except the API', async () => {
  const files = await loadUiFiles({ path: '/' })
  for (const path of ['/', '/services/shop']) {
    expect(uiReply(files, path, '/')).toMatchObject({ status: 200, body: files.get('/')?.body })
  }
  expect(uiReply(files, '/', '/').body.toString()).toContain('src="/main.js"')
})

test('a bundler that cannot start does not stop the agent', async () => {
  vi.stubEnv('NAPI_RS_NATIVE_LIBRARY_PATH', '/missing.node')
  onTestFinished(() => void vi.unstubAllEnvs())
  const errors: string[] = []
  const files = await loadUiFiles({ log: { error: (message) => void errors.push(message) } })
  expect(errors).toEqual([expect.stringContaining('--omit=optional')])
  expect(uiReply(files, '/ui/services').body.toString()).toContain('could not build the web UI')
})
