import { expect, test } from 'vitest'
import { NodeCatalog } from '../../../../src/agent/local/sync/node-catalog.ts'
import { failure } from '../../../../src/base/failure.ts'
import { replyOf } from '../../../../src/ports/request.ts'
import { aNode } from '../../../state/builders.ts'
import { ManualClock } from '../../../support/manual-clock.ts'

test('a server without the route for tickets does not count as failed', async () => {
  const catalog = new NodeCatalog({
    clock: new ManualClock(),
    catalog: async () => replyOf(failure('api.not-found', { reason: 'no such path' })),
    datacenter: 'dc1',
    node: aNode(),
    processSecret: 'secret',
  })
  expect(await catalog.fetchTicket()).toMatchObject({ code: 'unsupported' })
})
