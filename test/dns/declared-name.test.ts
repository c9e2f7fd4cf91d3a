import { expect, test } from 'vitest'
import type { DeclaredName } from '../../src/dns/declared-name.ts'
import { decodeReply, encodeQuestion, type Reply } from '../support/dns-client.ts'
import { addressesIn, dnsWorld } from './dns-world.ts'

const anyHealth: DeclaredName = {
  label: 'all',
  path: (name) => `/v1/health/service/${name}`,
  decode: (rows) => ({
    rows,
    ttl: 9,
    datacenter: 'dc1',
    isForeign: false,
    isOrdered: true,
    isForCaller: false,
  }),
}

async function answer(name: string, declaredNames: readonly DeclaredName[]): Promise<Reply> {
  const world = dnsWorld({}, { declaredNames })
  const Check = { Name: 'alive', ServiceID: 'web', Status: 'critical' }
  await world.register({ Node: 'n1', Address: '10.0.0.1', Service: { Service: 'web' }, Check })
  return decodeReply(await world.responder.answerLater(encodeQuestion({ name, type: 'A' }), false))
}

test.each(['web.all', 'web.all.dc1', '_web._tcp.all'])(
  '%s.consul has the rows that its feature finds',
  async (name) => {
    const reply = await answer(`${name}.consul`, [anyHealth])
    expect(addressesIn(reply)).toEqual(['10.0.0.1'])
    expect(reply.answers[0]?.ttl).toBe(9)
  },
)

test('a label exists only if a feature declares it', async () => {
  expect((await answer('all.consul', [anyHealth])).code).toBe(0)
  expect((await answer('absent.all.consul', [anyHealth])).code).toBe(3)
  expect((await answer('web.all.consul', [])).code).toBe(3)
})
