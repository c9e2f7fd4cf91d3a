/** URLs of Consul's page lead to the same views here. */
import { join } from 'node:path'
import { expect, test } from 'vitest'

const module = join(import.meta.dirname, '../../ui/parts/consul-urls.ts')
const { fromConsul } = (await import(module)) as {
  fromConsul: (
    path: string,
    given: URLSearchParams,
  ) => { path: string; parameters: Record<string, string> } | undefined
}

function ours(url: string): string | undefined {
  const [path = '', query] = url.split('?')
  const found = fromConsul(path, new URLSearchParams(query))
  if (!found) return undefined
  const { dc, ...others } = found.parameters
  expect(dc).toBe('dc1')
  const rest = new URLSearchParams(others).toString()
  return rest === '' ? found.path : `${found.path}?${rest}`
}

test.each([
  ['dc1', ''],
  ['dc1/overview/server-status', ''],
  ['dc1/services?filter=pay&status=critical', 'services?search=pay&status=critical'],
  ['dc1/services?sort=Name:asc', 'services?sort=name'],
  ['dc1/services/web/instances?filter=v2', 'services/web?search=v2'],
  ['dc1/peers/east/imported-services', 'peers/east'],
  ['dc1/services/web/topology', 'services/web'],
  ['dc1/services/web/instances/host-1/web-1/health-checks', 'services/web?search=web-1'],
  ['dc1/services/web/host-1/web-1', 'services/web?search=web-1'],
  ['~default/dc1/services', 'services?ns=default'],
  ['_default/~dev/dc1/kv/~a/edit', 'kv/~a?ns=dev'],
  ['dc1/services/web?ns=dev', 'services/web?ns=dev'],
  ['dc1/nodes?status=warning', 'nodes?status=warning'],
  ['dc1/nodes/host-1/round-trip-time', 'nodes/host-1'],
  ['dc1/kv', 'kv'],
  ['dc1/kv/app/', 'kv/app/'],
  ['dc1/kv/app/motd/edit', 'kv/app/motd'],
  ['dc1/kv/app/create', 'kv/app/'],
  ['dc1/acls/tokens', 'access/tokens'],
  ['dc1/acls/policies/create', 'access/policies/new'],
  ['dc1/intentions', 'intentions'],
])('%s is %s', (url, expected) => expect(ours(url)).toBe(expected))

test('our own URLs stay as they are', () => {
  for (const path of ['', 'services', 'services/services', 'kv/dc1/services', 'access/tokens', 'dc1/unknown'])
    expect(fromConsul(path, new URLSearchParams())).toBeUndefined()
})
