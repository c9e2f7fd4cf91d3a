import { gzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { loadUiFiles } from '../../../src/api/index.ts'
import { uiReply } from '../../../src/api/http/ui-files.ts'

/** What the file at `path` refers to: modules by relative paths, everything else by absolute ones. */
function referencesOf(path: string, text: string): string[] {
  const modules = [...text.matchAll(/(?:from |import |import\()['"`](\.[^'"`]+)['"`]/g)].map(
    ([, target = '']) => new URL(target, `http://agent${path}`).pathname,
  )
  const others = [...text.matchAll(/["'](\/ui\/[\w/-]+\.\w+)["']/g)].map(([, target = '']) => target)
  return [...modules, ...others]
}

test('every file that the page refers to is served', async () => {
  const files = await loadUiFiles()
  const own = [...files].filter(([path]) => !/^\/ui\/(yaml|dagre)\//.test(path))
  const wanted = own
    .flatMap(([path, { body }]) => referencesOf(path, body.toString()))
    .flatMap((path) => ['en', 'zh'].map((language) => path.replace(/\$.*\.js$/, `${language}.js`)))
    .filter((path) => !path.endsWith('.ts'))
  expect(files.has('/ui/yaml/index.js')).toBe(true)
  expect(files.has('/ui/dagre/dagre.esm.js')).toBe(true)
  expect(new Set(wanted).size).toBeGreaterThan(10)
  expect(wanted.filter((path) => !files.has(path))).toEqual([])
  expect(
    own.map(([path]) => path).filter((path) => !['/ui/', '/robots.txt', ...wanted].includes(path)),
  ).toEqual([])
})

test('what the page loads at first is small', async () => {
  const files = await loadUiFiles()
  const loaded = new Set(['/ui/texts/en.js', '/ui/texts/health/en.js'])
  const visit = (path: string): void => {
    const text = files.get(path)?.body.toString()
    if (text === undefined || loaded.has(path)) return
    loaded.add(path)
    for (const next of referencesOf(path, text.replaceAll(/import\(|\/\*\*[^]*?\*\//g, ''))) visit(next)
  }
  visit('/ui/')
  expect(loaded.size).toBeGreaterThan(10)
  const sizes = [...loaded].map((path) => gzipSync(files.get(path)?.body ?? '').length)
  expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThan(110_000)
})

test('every path below /ui/ is the page, which may load nothing from elsewhere', async () => {
  const files = await loadUiFiles()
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
  expect(uiReply(files, '/main.js', '/').body.toString()).toContain(`'/`)
})
