/** Replays what Consul 1.22.5 has sent to a dialer. `record-consul.ts` has the steps. */
import { expect, onTestFinished, test } from 'vitest'
import { decodeToken } from '../../../src/features/peering/core/token.ts'
import { decode, resourceTypes } from '../../../src/features/peering/protocol/messages.ts'
import { importTable } from '../../../src/features/peering/state/imports.ts'
import { isAwaited } from '../../../src/features/peering/state/peerings.ts'
import recorded from './testdata/consul-1.22.5.json' with { type: 'json' }
import { Leader } from './world.ts'

const framesOf = (step: keyof typeof recorded.steps) =>
  recorded.steps[step].map((frame) => Buffer.from(frame, 'base64'))

test("Consul's token and stream lead to its services, its route and its deletion", async () => {
  const { peerId, roots, addresses } = decodeToken(recorded.token)
  // The test provides the stream, so the leader must not dial.
  const leader = new Leader('-hcl=peering { enabled = false }')
  leader
    .accept('east', { privateKey: '', activeHash: '', streamSecret: 'secret', peerId, exports: ['ours'] })
    .lead()
  onTestFinished(() => leader.stop())
  const far = leader.connect()

  await far.send(...framesOf('export'))
  await leader.pass(1_000)
  expect([leader.rows(), leader.conditions(), isAwaited(leader.peering())]).toEqual([
    ['db-1', 'web-1', 'web-2'],
    {},
    false,
  ])
  expect(leader.peering()).toMatchObject({
    state: 'ACTIVE',
    addresses,
    roots: [expect.stringContaining(roots[0]?.trim() ?? '-')],
  })
  expect(leader.registry.state.table(importTable).rows().all()[1]).toMatchObject({
    datacenter: 'dc1',
    node: { address: '127.0.0.1' },
    service: {
      address: '10.0.0.7',
      port: 80,
      tags: ['v1'],
      meta: { a: '1', b: '2' },
      weights: { passing: 3, warning: 2 },
    },
  })
  const nonces = framesOf('export').flatMap((bytes) => decode('Frame', bytes).resource?.nonce ?? [])
  expect(far.received.flatMap(({ request }) => request?.nonce ?? [])).toEqual(nonces)
  expect(far.received.flatMap(({ resource }) => resource?.type ?? [])).toEqual([
    resourceTypes.list,
    resourceTypes.service,
  ])

  await far.send(...framesOf('maintenance'))
  expect(leader.rows()).toEqual(['db-1', 'web-1', 'web-2:critical'])
  await far.send(...framesOf('deregister'), ...framesOf('withdraw'))
  expect(leader.rows()).toEqual(['web-2:critical'])
  await far.send(...framesOf('delete'))
  await leader.pass()
  expect([leader.peering().state, leader.rows()]).toEqual(['TERMINATED', []])
})
