/** Addresses and timeouts of a sidecar. */
import { expect, test } from 'vitest'
import { envoyResources } from '../../../../src/features/mesh/envoy/resources.ts'
import type { SidecarState } from '../../../../src/features/mesh/watch/proxy-state.ts'
import { encodeResource } from '../../../../src/features/mesh/xds/encode.ts'
import { sidecar } from './states.ts'

const http = { Kind: 'service-defaults', Name: 'db', Protocol: 'http' }
const toDb = { Upstreams: [{ DestinationName: 'db', LocalBindPort: 9191 }] }

function encodable(state: SidecarState): unknown {
  const resources = envoyResources(state)
  for (const each of resources) encodeResource(each)
  return resources
}

function find(json: unknown, field: string): unknown[] {
  if (typeof json !== 'object' || json === null) return []
  return Object.entries(json).flatMap(([key, value]): unknown[] =>
    key === field ? [value] : find(value, field),
  )
}

test('accepts exposed checks from the address of the agent', () => {
  const Paths = [{ Path: '/health', ListenerPort: 21500, LocalPathPort: 8080, ParsedFromCheck: true }]
  const state = sidecar({ Expose: { Paths } })
  const built = encodable({ ...state, registration: { ...state.registration, agentAddress: '10.0.0.2' } })
  expect(find(built, 'address_prefix')).toEqual(['127.0.0.0', '10.0.0.9', '10.0.0.2'])
})

test('listens on IP addresses, also if the registration has host names', () => {
  const state = sidecar({
    Upstreams: [{ DestinationName: 'db', LocalBindAddress: 'localhost', LocalBindPort: 1 }],
  })
  const addresses = (address: string): unknown[] => {
    const all = envoyResources({ ...state, registration: { ...state.registration, address } })
    return find(
      all.filter(({ type }) => type === 'listener'),
      'socket_address',
    )
  }
  expect(addresses('web.example.com')).toMatchObject([{ address: '0.0.0.0' }, { address: '127.0.0.1' }])
  expect(addresses('localhost')).toMatchObject([{ address: '127.0.0.1' }, { address: '127.0.0.1' }])
})

test('waits for endpoints and routes as long as xds_fetch_timeout_ms says', () => {
  const stateWith = (ms?: number): SidecarState =>
    sidecar({ ...toDb, Config: { xds_fetch_timeout_ms: ms } }, [http])
  const timeouts = (ms?: number): unknown[] => find(encodable(stateWith(ms)), 'initial_fetch_timeout')
  expect([timeouts(), timeouts(-1)]).toEqual([[], []])
  expect(timeouts(0)).toEqual(['0s', '0s', '0s'])
  expect(timeouts(1_500)).toEqual(['1.5s', '1.5s', '1.5s'])
  const state = stateWith(1)
  const before = envoyResources(state)
  expect(envoyResources({ ...state }).filter((each) => !before.includes(each))).toEqual([])
})
