import { expect, test } from 'vitest'
import { endpointsOf } from '../../../../src/features/mesh/watch/endpoints.ts'
import { rowJson } from './fake-agent.ts'

test('health and weight of an endpoint follow its checks', () => {
  const rows = [
    rowJson(1),
    rowJson(2, 'warning', { Address: '10.0.0.2' }),
    rowJson(3, 'critical'),
    rowJson(4, 'warning', { Weights: { Passing: 1, Warning: 0 } }),
  ]
  const endpoints = endpointsOf(rows, { onlyPassing: false, isRemote: false })
  expect(endpoints.map(({ address, isHealthy, weight }) => [address, isHealthy, weight])).toEqual([
    ['10.0.0.1', true, 3],
    ['10.0.0.2', true, 1],
    ['10.0.0.1', false, 1],
    ['10.0.0.1', false, 1],
  ])
})

test('an endpoint has the plain notation of its address, or Envoy would take it for a name', () => {
  const rows = ['[fd00::4]', '::ffff:10.42.0.60', 'db.example'].map((Address, at) =>
    rowJson(at + 1, 'passing', { Address }),
  )
  const endpoints = endpointsOf(rows, { onlyPassing: false, isRemote: false })
  expect(endpoints.map(({ address }) => address).toSorted()).toEqual(['10.42.0.60', 'db.example', 'fd00::4'])
})
