import { expect, test } from 'vitest'
import { siteLink } from '../scripts/site/pages.ts'

test.each([
  ['../dns.md#haproxy', undefined, '/docs/dns.md#haproxy'],
  ['../../sdk/README.md', undefined, '/sdk/index.md'],
  ['https://example.com/a', undefined, 'https://example.com/a'],
  ['../../LICENSE', undefined, undefined],
  ['../../LICENSE', 'https://example.com/main', 'https://example.com/main/LICENSE'],
])('on the site, %s with the source URL %s leads to %s', (href, sourceUrl, link) => {
  expect(siteLink('docs/mesh/envoy.md', href, sourceUrl)).toBe(link)
})

test.each(['absent.md', 'dns.md#absent', '#absent', '../src/absent.ts'])(
  'the dead link %s fails the build',
  (href) => {
    expect(() => siteLink('docs/dns.md', href, undefined)).toThrow(`docs/dns.md has a dead link to ${href}`)
  },
)
