/** Maps the URLs of Consul's UI to our views, because runbooks, alerts and bookmarks contain them. */

/** Views below a datacenter. */
const views: Readonly<Record<string, (rest: readonly string[]) => readonly string[]>> = {
  '': () => [],
  overview: () => [],
  services: ([name = '']) => ['services', name],
  nodes: ([name = '']) => ['nodes', name],
  kv: (rest) => ['kv', ...keyOf(rest)],
  acls: ([kind = '', id = '']) => ['access', kind, id === 'create' ? 'new' : id],
  timeline: () => ['timeline'],
  intentions: () => ['intentions'],
  peers: ([name = '']) => ['peers', name],
}
const own = new Set([
  '',
  'timeline',
  'alerts',
  'services',
  'nodes',
  'graph',
  'intentions',
  'entries',
  'kv',
  'access',
  'namespaces',
  'peers',
])

function keyOf(parts: readonly string[]) {
  const last = parts.at(-1)
  return last === 'edit' ? parts.slice(0, -1) : last === 'create' ? [...parts.slice(0, -1), ''] : parts
}

/**
 * Our path and parameters for a URL of Consul's UI: `dc1/kv/app/motd/edit` is `kv/app/motd?dc=dc1`. Undefined if it is
 * not one of them.
 * @param path below the root of the page, still encoded
 */
export function fromConsul(
  path: string,
  given: URLSearchParams,
): { path: string; parameters: Record<string, string> } | undefined {
  if (path === 'settings') return { path: 'access', parameters: {} }
  // Partitions and namespaces, which Consul Enterprise has.
  const parts = path.split('/').filter((part, place) => !(place < 2 && /^[_~]/.test(part)))
  const [datacenter = '', view = '', ...rest] = parts
  if (own.has(datacenter) || !Object.hasOwn(views, view)) return undefined
  const ns = /^(?:_[^/]*\/)?~([^/]+)/.exec(path)?.[1] ?? given.get('ns')
  const found = views[view]?.(rest) ?? []
  return {
    path: (view === 'kv' ? found : found.filter(Boolean)).join('/'),
    parameters: { ...filterOf(view, rest, given), dc: decodeURIComponent(datacenter), ...(ns && { ns }) },
  }
}

function filterOf(view: string, rest: readonly string[], given: URLSearchParams) {
  const search = given.get('filter') ?? given.get('search') ?? instanceIn(view, rest)
  const status = given.get('status')
  return {
    ...(search ? { search } : {}),
    ...(status ? { status } : {}),
    ...(given.get('sort')?.startsWith('Name') ? { sort: 'name' } : {}),
  }
}

/** The ID of an instance: `web/instances/NODE/ID` or `web/NODE/ID`. */
function instanceIn(view: string, rest: readonly string[]) {
  const [, first = '', second = '', third = ''] = rest
  if (view !== 'services' || second === '') return undefined
  return decodeURIComponent(first === 'instances' ? third : second)
}
