import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { laidOut } from '../scripts/site/layout.ts'
import { read, siteLink } from '../scripts/site/pages.ts'
import { writeSource } from '../scripts/site/sources.ts'

test.each([
  ['../dns.md#haproxy', undefined, '/docs/dns.md#haproxy'],
  ['../../sdk/README.md', undefined, '/sdk/index.md'],
  ['https://example.com/a', undefined, 'https://example.com/a'],
  ['../../LICENSE', undefined, { source: 'LICENSE' }],
  ['../../LICENSE', 'https://example.com/main', 'https://example.com/main/LICENSE'],
])('on the site, %s with the source URL %s leads to %s', (href, sourceUrl, link) => {
  expect(siteLink('docs/mesh/transparent.md', href, sourceUrl)).toEqual(link)
})

test.each(['absent.md', 'dns.md#absent', '#absent', '../src/absent.ts'])(
  'the dead link %s fails the build',
  (href) => {
    expect(() => siteLink('docs/dns.md', href, undefined)).toThrow(`docs/dns.md has a dead link to ${href}`)
  },
)

const tableOf = (...rows: readonly (readonly string[])[]): string =>
  `<table>${rows.map((cells) => `<tr><td>${cells.join('</td><td>')}</td></tr>`).join('')}</table>`

test.each(['configuration', 'conditions', 'errors'])(
  'each row of %s.md gets an anchor that no section has',
  (page) => {
    const head =
      /<!-- begin (?:settings|conditions|errors) -->[^|]*\| (.*) \|/.exec(read(`docs/${page}.md`))?.[1] ?? ''
    const html = laidOut(`<h2 id="b">B</h2>${tableOf(head.split(' | '), ['<code>a.x</code>'], ['b'])}`)
    expect(html.match(/(?<= id=")[^"]+/g)).toEqual(['b', 'a.x', 'b-entry'])
  },
)

test('a linked folder lists its files, which are shown as text', () => {
  const site = mkdtempSync(join(tmpdir(), 'proconsul-site-'))
  onTestFinished(() => rmSync(site, { recursive: true }))
  writeSource('.ci', site, '/base/')
  expect(readFileSync(join(site, 'source/_ci.html'), 'utf8')).toContain('href="/base/source/_ci/run.html"')
  expect(readFileSync(join(site, 'source/_ci/run.html'), 'utf8')).toContain('&#62;')
})
