/** What a broken rule closes, and who learns of it or of a certificate that expires. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { Bindings } from '../../../../src/features/mesh/api-gateway/binding.ts'
import { GatewayConditions } from '../../../../src/features/mesh/api-gateway/conditions.ts'
import { rulesByHost } from '../../../../src/features/mesh/api-gateway/rules.ts'
import { validitiesIn } from '../../../../src/features/mesh/ca/validity.ts'
import { entriesOf } from '../../../../src/features/mesh/entries/table.ts'
import { OpensslAuthority } from '../../../support/openssl.ts'
import { defaults, entryWorld } from '../entries/entry-world.ts'
import { gateway, httpRoute, inline, rule, secure, web } from './written.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-gateway-faults-'))
afterAll(() => rmSync(folder, { recursive: true }))
const certificate = inline('shop', new OpensslAuthority(folder).issue('shop', { days: 100 }))

async function world() {
  const created = entryWorld()
  const { state } = created.registry
  const route = httpRoute('shop', { Rules: [rule('/cart', 'cart'), rule('/', 'shop')] })
  await created.put(defaults('cart'), defaults('shop'), certificate, gateway(web(), secure('shop')), route)
  const source = new GatewayConditions(state)
  const served = (): string[] =>
    new Bindings(entriesOf(state))
      .bound('edge')
      .ports.slice(0, 1)
      .flatMap((port) => rulesByHost(port).get('*') ?? [])
      .map(({ match, shares }) => `${match.pathPrefix} ${shares[0]?.service ?? 503}`)
  return { ...created, served, conditions: (nowMs = Date.now()) => source.conditions(nowMs) }
}

test('a service with another protocol closes only its rule, and the status and a condition say so', async () => {
  const { send, put, served, conditions } = await world()
  expect(conditions()).toEqual([])
  await send('DELETE /v1/config/service-defaults/cart')
  expect(served()).toEqual(['/cart 503', '/ shop'])
  expect((await send('GET /v1/config/http-route/shop')).json).toMatchObject({
    Status: {
      Conditions: [
        { Type: 'Accepted', Status: 'True' },
        { Type: 'Bound', Status: 'True' },
        { Type: 'ResolvedRefs', Status: 'False', Reason: 'InvalidDiscoveryChain' },
      ],
    },
  })
  expect(conditions()).toEqual([
    {
      code: 'mesh-route-unserved',
      message: expect.stringContaining('a part of http-route/shop: the service "cart"'),
    },
  ])
  await put(defaults('cart'))
  expect([served(), conditions()]).toEqual([['/cart cart', '/ shop'], []])
})

test('a route without a working rule leaves its requests to other routes', async () => {
  const { put, served } = await world()
  await put(httpRoute('new', { Rules: [rule('/new', 'new')] }))
  expect(served()).toEqual(['/cart cart', '/ shop'])
})

test.each([
  ['DELETE /v1/config/service-defaults/cart', '', 'does not fit its http-route'],
  ['DELETE /v1/config/inline-certificate/shop', '', 'a listener still names it'],
  ['DELETE /v1/config/api-gateway/edge', '', 'is NOT served'],
  ['PUT /v1/config', gateway(web({ Protocol: 'tcp' })), 'is NOT served'],
  ['DELETE /v1/config/http-route/shop', '', undefined],
  ['DELETE /v1/config/service-defaults/other', '', undefined],
])('%s warns of what it breaks', async (line, body, words) => {
  const { headers } = await (await world()).send(line, body)
  expect(headers['X-Proconsul-Warnings']).toEqual(words && expect.stringContaining(words))
})

test('an inline certificate raises a condition before it expires, while a listener uses it', async () => {
  const { put, conditions } = await world()
  const lateMs = (validitiesIn(certificate.Certificate)[0]?.notAfterMs ?? 0) - 3_600_000
  expect(conditions(lateMs)).toEqual([
    {
      code: 'mesh-certificate-expiring',
      message: expect.stringContaining('inline-certificate/shop expires at'),
    },
  ])
  await put(gateway(web()))
  expect(conditions(lateMs)).toEqual([])
})
