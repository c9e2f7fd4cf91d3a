import { expect, test } from 'vitest'
import { loadingIn } from '../../../../src/features/mesh/xds/loading.ts'
import { envoyResources } from '../../../../src/features/mesh/envoy/resources.ts'
import type { ProxyState, UpstreamState } from '../../../../src/features/mesh/watch/proxy-state.ts'
import { ingress, sidecar } from '../envoy/states.ts'

const http = { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } }
const upstreams = (...names: string[]): object => ({
  Upstreams: names.map((DestinationName, at) => ({ DestinationName, LocalBindPort: 9001 + at })),
})

/** What an Envoy that got the first state keeps when it gets the second. */
function kept(before: ProxyState, partial: ProxyState): string[] {
  const isLoading = loadingIn(partial)
  return envoyResources(before)
    .filter(({ type, name }) => isLoading(type, name))
    .map(({ type, name }) => `${type} ${name.replace(/\.default\..*/, '')}`)
}

/** The instances of `far` cannot be read, and `gone` is known to have none. */
function unread(state: UpstreamState): UpstreamState {
  if (state.name === 'db') return state
  const isUnknown = state.name === 'far'
  return {
    ...state,
    targets: new Map([...state.targets].map(([id, each]) => [id, { ...each, endpoints: [], isUnknown }])),
  }
}

test('instances that cannot be read hold back only their own cluster', () => {
  const whole = sidecar(upstreams('db', 'far', 'gone'), [http])
  const partial = {
    ...whole,
    upstreams: whole.upstreams.map((each) => ({ ...each, state: unread(each.state) })),
  }
  expect(kept(sidecar(upstreams('db', 'far', 'gone', 'removed'), [http]), partial)).toEqual([
    'cluster far',
    'endpoints far',
  ])
})

test('an upstream that is left out keeps all that it had, and one that was removed loses its port', () => {
  const whole = sidecar(upstreams('db', 'far'), [http])
  const partial = { ...whole, upstreams: whole.upstreams.slice(0, 1), lacksServices: true }
  expect(kept(sidecar(upstreams('db', 'far', 'removed'), [http]), partial)).toEqual([
    'cluster far',
    'endpoints far',
    'listener far:127.0.0.1:9002',
    'route far',
    'cluster removed',
    'endpoints removed',
  ])
})

test('a gateway keeps its listeners and routes only while a service is left out', () => {
  const Services = [{ Name: 'db' }, { Name: 'far' }]
  const whole = ingress({ Listeners: [{ Port: 80, Protocol: 'http', Services }] }, [http])
  const partial = {
    ...whole,
    upstreams: new Map([...whole.upstreams].map(([name, each]) => [name, unread(each)])),
  }
  expect(kept(whole, partial)).toEqual(['cluster far', 'endpoints far'])
  const types = kept(whole, { ...whole, lacksServices: true }).map((each) => each.split(' ')[0])
  expect(types.toSorted((a = '', b = '') => a.localeCompare(b))).toEqual(['listener', 'route'])
})
