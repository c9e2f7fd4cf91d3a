import { expect, test } from 'vitest'
import { apiRequest } from '../../src/ports/request.ts'
import { elsewhere } from '../../src/api/index.ts'
import { classify } from '../support/routes.ts'

test.each<[string, string | undefined, unknown?]>([
  ['GET /v1/kv/a', undefined],
  ['GET /v1/kv/a?dc=', undefined],
  ['GET /v1/kv/a?dc=dc1', undefined],
  ['GET /v1/kv/a?raw&dc=dc2', 'dc2'],
  ['GET /v1/kv/a?dc=dc%32&dc=dc3', 'dc2'],
  ['GET /v1/kv/a?dc=%', undefined],
  ['PUT /v1/kv/a', undefined, { Datacenter: 'dc2' }],
  ['GET /v1/catalog/datacenters?dc=dc2', undefined],
  ['PUT /v1/catalog/register', undefined, { Datacenter: 'dc1', Node: 'a' }],
  ['PUT /v1/catalog/register', 'dc2', { Node: 'a', datacenter: 'dc2' }],
  ['PUT /v1/catalog/register', undefined, { NodeMeta: { datacenter: 'dc2' } }],
  ['PUT /v1/catalog/register', 'dc2', { NodeMeta: { datacenter: 'dc1' }, Datacenter: 'dc2' }],
  ['PUT /v1/catalog/deregister?dc=dc2', 'dc2', { Node: 'a' }],
  ['PUT /v1/catalog/register?dc=dc2', 'dc2', { NodeMeta: { datacenter: 'dc1' } }],
  ['PUT /v1/catalog/register?dc=dc2', undefined, { Datacenter: 'dc1' }],
])('%s is meant for %s', (line, expected, body) => {
  const [method = '', target = ''] = line.split(' ')
  expect(elsewhere(classify(apiRequest(method, target, body)), 'dc1')).toBe(expected)
})
