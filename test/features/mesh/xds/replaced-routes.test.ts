import { expect, test } from 'vitest'
import type { Resource } from '../../../../src/features/mesh/envoy/resource.ts'
import { envoyResources } from '../../../../src/features/mesh/envoy/resources.ts'
import { ReplacedRoutes } from '../../../../src/features/mesh/xds/replaced-routes.ts'
import { allHttp, speaksTcp } from '../api-gateway/written.ts'
import { sidecar } from '../envoy/states.ts'

const request = { type: 'route', nonce: '', subscribe: [], unsubscribe: [], initialVersions: {} } as const

/** Each upstream is written as `NAME@PORT` or `NAME@PATH`. */
function resourcesOf(upstreams: string): readonly Resource[] {
  const Upstreams = [...upstreams.matchAll(/(\w+)@(\S+)/g)].map(([, name, at]) => ({
    DestinationName: name,
    ...(Number(at) ? { LocalBindPort: Number(at) } : { LocalBindSocketPath: at }),
    ...(name === 'query' && { DestinationType: 'prepared_query', Config: { protocol: 'http' } }),
  }))
  return envoyResources(sidecar({ Upstreams }, [allHttp, speaksTcp('db')]))
}

/** An Envoy whose old listeners are all still draining. */
function draining() {
  const subscribed = new Set<string>()
  const replaced = new ReplacedRoutes({ namesOf: () => subscribed })
  /** Returns each route with its destination. */
  function change(upstreams: string, isLoading = false): string {
    const routes = replaced
      .addTo(resourcesOf(upstreams), () => isLoading)
      .filter(({ type }) => type === 'route')
    for (const { name } of routes) subscribed.add(name)
    replaced.noteRequest(request)
    return routes
      .map(({ name, json }) => `${name}>${/"cluster":"(\w+)/.exec(JSON.stringify(json))?.[1]}`)
      .join(' ')
  }
  return { subscribed, replaced, change }
}

test.each([
  ['is replaced', ['a@1', 'b@1'], 'b>b a>b'],
  ['is replaced on a socket', ['a@/s', 'b@/s'], 'b>b a>b'],
  ['is replaced twice', ['a@1', 'b@1', 'c@1'], 'c>c a>c b>c'],
  ['is replaced and returns', ['a@1', 'b@1', 'a@1'], 'a>a b>a'],
  ['is replaced by one with tcp', ['a@1', 'db@1'], 'a>db'],
  ['is a replaced query', ['query@1', 'b@1'], 'b>b prepared_query:query>b'],
  ['had tcp', ['db@1', 'b@1'], 'b>b'],
  ['is removed', ['a@1 b@2', 'b@2'], 'b>b'],
  ['is replaced and then removed', ['a@1', 'b@1', ''], ''],
  ['gives way to one at another port', ['a@1', 'b@2'], 'b>b'],
  ['swaps ports', ['a@1 b@2', 'a@2 b@1'], 'a>a b>b'],
  ['is replaced at only one of its ports', ['a@1', 'a@2', 'b@2'], 'b>b'],
])('the routes of an upstream that %s', (_, steps, routes) => {
  const { change } = draining()
  expect(steps.map((each) => change(each)).at(-1)).toBe(routes)
})

test('a replaced route ends with its drain, because one that is never sent would hold back all removals', () => {
  const { subscribed, replaced, change } = draining()
  for (const each of ['a@1', 'b@1']) change(each)
  expect(replaced.noteRequest(request)).toBe(false)
  subscribed.delete('a')
  expect([replaced.noteRequest(request), change('b@1')]).toEqual([true, 'b>b'])
})

test('after a restart of the agent, Envoy tells what was replaced, and keeps a route that is only loading', () => {
  const { subscribed, replaced, change } = draining()
  change('b@1')
  subscribed.add('a')
  const initialVersions = { 'a:127.0.0.1:1': 'old' }
  expect(replaced.noteRequest({ ...request, type: 'listener', initialVersions })).toBe(true)
  expect([change('b@1', true), change('b@1')]).toEqual(['b>b', 'b>b a>b'])
})

test.each(['has', 'had before the agent started'])(
  'an Envoy that %s a transparent listener gets no replaced routes, because virtual IPs use them too',
  (when) => {
    const { replaced, change } = draining()
    const name = 'transparent_listener:127.0.0.1:15001'
    if (when === 'has') replaced.addTo([{ type: 'listener', name, json: {} }], undefined)
    else replaced.noteRequest({ ...request, type: 'listener', initialVersions: { [name]: '1' } })
    expect(['a@1', 'b@1'].map((each) => change(each))).toEqual(['a>a', 'b>b'])
  },
)
