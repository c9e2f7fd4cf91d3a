import { expect, test } from 'vitest'
import { NodeCatalog } from '../../../../src/agent/local/sync/node-catalog.ts'
import { jsonReply } from '../../../../src/api/replies.ts'
import { failure } from '../../../../src/base/failure.ts'
import { replyOf } from '../../../../src/ports/request.ts'
import { aNode } from '../../../state/builders.ts'
import { ManualClock } from '../../../support/manual-clock.ts'

test('only the first ticket that a start receives may wait for a storm', async () => {
  const replies = [replyOf(failure('raft.no-leader')), jsonReply({ Ticket: 'a' }), jsonReply({ Ticket: 'b' })]
  const sent: unknown[] = []
  const catalog = new NodeCatalog({
    clock: new ManualClock(),
    catalog: async ({ body }) => replies[sent.push(JSON.parse(body.toString()).IsStart) - 1]!,
    datacenter: 'dc1',
    node: aNode(),
    processSecret: 'secret',
    isStart: true,
  })
  while (sent.length < replies.length) await catalog.fetchTicket()
  expect(sent).toEqual([true, true, false])
})

test.each([
  [false, false],
  [true, true],
  [undefined, true],
])(
  'the read in a ticket is complete only if the leader says so: IsPartial %s',
  async (IsPartial, isPartial) => {
    const catalog = new NodeCatalog({
      clock: new ManualClock(),
      catalog: async () => jsonReply({ Ticket: 'a', Reads: { Services: '{}', Checks: '[]', IsPartial } }),
      datacenter: 'dc1',
      node: aNode(),
      processSecret: 'secret',
    })
    expect(await catalog.fetchTicket()).toMatchObject({ reading: { isPartial } })
  },
)
