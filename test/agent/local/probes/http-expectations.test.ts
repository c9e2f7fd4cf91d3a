import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { BodySearch, searchBytesMax } from '../../../../src/agent/local/probes/body-search.ts'
import { checkDefinition, readCheckBody } from '../../../../src/consul-json/check-body.ts'
import { resultOf } from './result-of.ts'

function flood(response: ServerResponse): void {
  while (response.write('x'.repeat(65_536)));
  response.once('drain', () => flood(response))
}

const server = createServer(({ url = '' }, response) => {
  if (url === '/endless') flood(response)
  else if (url === '/late') response.end(`${'x'.repeat(500_000)}größe`)
  else if (url === '/cut') response.write('so far', () => response.destroy())
  else response.writeHead(Number(url.slice(1)), { Location: '/200' }).end('all is well')
})
let base: string

beforeAll(async () => {
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening))
  base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})

afterAll(async () => {
  server.closeAllConnections()
  await new Promise((closed) => server.close(closed))
})

const actionOf = (fields: object) =>
  checkDefinition(readCheckBody({ Interval: '1s', ...fields }, ''), '').action

test.each([
  ['/401', { PassingStatuses: [200, 401] }, 'passing', '401 Unauthorized'],
  ['/204', { passing_statuses: [200, 401] }, 'critical', '204 No Content (expected status 200, 401)'],
  ['/429', { PassingStatuses: [200] }, 'warning', '429 Too Many Requests (expected status 200)'],
  ['/429', { PassingStatuses: [429] }, 'passing', '429 Too Many Requests'],
  ['/302', { PassingStatuses: [302] }, 'passing', '302 Found'],
  ['/302', { PassingStatuses: [200] }, 'passing', '200 OK'],
  ['/200', { body_contains: 'well' }, 'passing', '200 OK'],
  ['/200', { BodyContains: 'Well' }, 'critical', '200 OK (the body does not contain "Well")'],
  ['/500', { BodyContains: 'well' }, 'critical', '500 Internal Server Error'],
  ['/late', { BodyContains: 'größe' }, 'passing', '200 OK'],
  ['/endless', { BodyContains: 'x' }, 'passing', '200 OK'],
  [
    '/endless',
    { BodyContains: 'y' },
    'critical',
    '200 OK (the first 1048576 bytes of the body do not contain "y")',
  ],
  ['/cut', { BodyContains: 'y' }, 'critical', '200 OK (the body was interrupted before it contained "y")'],
])('%s with %j is %s', async (path, fields, status, line) => {
  const result = await resultOf(actionOf({ HTTP: base + path, ...fields }), 16)
  const [head, body = ''] = result.output.split(' Output: ')
  expect([result.status, head]).toEqual([status, `HTTP GET ${base}${path}: ${line}`])
  expect(body.length).toBeLessThanOrEqual(16)
})

test('a search finds its text wherever the chunks end, but not beyond its limit', () => {
  const search = new BodySearch('größe')
  for (const byte of Buffer.from('grögrößer')) search.add(Buffer.of(byte))
  expect(search.fault(true)).toBeUndefined()
  const late = new BodySearch('ab')
  late.add(Buffer.from(`${'a'.repeat(searchBytesMax)}b`))
  expect(late.fault(true)).toContain('the first')
})

test.each([
  [{ TCP: 'db:1', HTTP: '', BodyContains: 'a' }, 'only apply to HTTP checks'],
  [{ PassingStatuses: [200, 2000] }, 'contains 2000'],
  [{ PassingStatuses: Array(101).fill(200) }, 'has 101 entries'],
  [{ BodyContains: 'ä'.repeat(513) }, 'has 1026 bytes'],
  [{ BodyContains: 'a', Method: 'HEAD' }, 'can never match'],
])('invalid expectations are refused: %#', (fields, reason) => {
  expect(() => actionOf({ HTTP: 'http://web/', ...fields })).toThrow(reason)
})
