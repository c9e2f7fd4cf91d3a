import { expect, test } from 'vitest'
import { loggableUrl } from '../../src/api/loggable-url.ts'
import { apiRequest } from '../../src/ports/request.ts'

const id = '08f04787-3609-2001-65d9-bce9a6c7ae4d'
const start = '08f04787-<hidden>'

test.each([
  ['/v1/kv/a?dc=x&token=hush&raw', '/v1/kv/a?dc=x&token=<hidden>&raw'],
  ['/v1/kv/a?t%6Fken=hush', '/v1/kv/a?t%6Fken=<hidden>'],
  ['/v1/kv/a?to%ZZken=hush', '/v1/kv/a?to%ZZken=<hidden>'],
  ['/v1/kv/a?dc=dc1?token=hush&raw', '/v1/kv/a?dc=dc1?token=<hidden>&raw'],
  ['/v1/kv/a?dc=dc1;token=hush', '/v1/kv/a?dc=dc1;token=<hidden>'],
  ['/v1/kv/a?raw&amp;token=hush', '/v1/kv/a?raw&amp;token=<hidden>'],
  ['/v1/kv/a?X-Consul-Token=hush', '/v1/kv/a?X-Consul-Token=<hidden>'],
  ['/v1/kv/a&token=hush', '/v1/kv/a&token=<hidden>'],
  ['/v1/kv/a%3Ftoken%3Dhush', '/v1/kv/a%3Ftoken%3D<hidden>'],
  ['/v1/acl/login?BearerToken=hush', '/v1/acl/login?BearerToken=<hidden>'],
  ['/v1/acl/bootstrap?BootstrapSecret=hush', '/v1/acl/bootstrap?BootstrapSecret=<hidden>'],
  ['/v1/acl/tokens?filter=SecretID=="hush"', '/v1/acl/tokens?filter=SecretID=<hidden>'],
  [`/v1/acl/tokens?filter=SecretID+==+"${id}"`, `/v1/acl/tokens?filter=SecretID+==+"${start}"`],
  ['/v1/operator/keyring?key=hush', '/v1/operator/keyring?key=<hidden>'],
  ['/v1/operator/keyring/hush', '/v1/operator/keyring/<hidden>'],
  [`/v1/acl/info/${id}`, '/v1/acl/info/<hidden>'],
  ['/v1/acl/token/hush', '/v1/acl/token/<hidden>'],
  ['//v1/acl//token/hush', '/v1/acl/token/<hidden>'],
  ['/v1/agent/token/hush', '/v1/agent/token/<hidden>'],
  [`/v1/acl/token/${id}/clone`, `/v1/acl/token/${start}/clone`],
  [`/v1/acl/policy/${id}`, `/v1/acl/policy/${start}`],
])('a refused request for %s is logged as %s', (target, url) => {
  const [path = '', query = ''] = target.split(/\?(.*)/)
  expect(loggableUrl({ method: 'GET', path, query, headers: {} }, 403)).toBe(url)
})

test.each([
  [200, `/v1/acl/token/${id}`],
  [200, '/v1/agent/token/default'],
  [403, '/v1/acl/token/self'],
  [403, `/v1/kv/tokens/${id}?acquire=${id}&keys`],
  [404, `/v1/session/renew/${id}`],
])('with status %i, %s is logged in full', (status, target) => {
  expect(loggableUrl(apiRequest('GET', target), status)).toBe(target)
})

test('an answer that did not look for the record proves nothing about its ID', () => {
  expect(loggableUrl(apiRequest('OPTIONS', `/v1/acl/token/${id}`), 200)).toBe(`/v1/acl/token/${start}`)
  expect(loggableUrl(apiRequest('GET', `/v1/internal/acl/usage/${id}`), 200)).toBe(
    `/v1/internal/acl/usage/${start}`,
  )
  expect(loggableUrl(apiRequest('GET', `/ui/access/tokens/${id}`), 200)).toBe(`/ui/access/tokens/${start}`)
})

test("the request's own token is hidden wherever it is repeated", () => {
  const request = { ...apiRequest('GET', `/v1/kv/${id}?note=${id}`), headers: { 'x-consul-token': id } }
  expect(loggableUrl(request, 200)).toBe('/v1/kv/<hidden>?note=<hidden>')
})
