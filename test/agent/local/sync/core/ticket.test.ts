import { expect, test } from 'vitest'
import { Ticket } from '../../../../../src/agent/local/sync/core/ticket.ts'

test.each([true, false])(
  'the first read keeps what an earlier ticket told about a replaced node: %s',
  (isReplaced) => {
    const ticket = new Ticket()
    ticket.receive({ ticket: 'a', standing: 'serving', isReplaced })
    ticket.receive({ ticket: 'b', standing: 'serving' })
    expect(ticket.firstRead(undefined, 'id').isReplaced).toBe(isReplaced)
  },
)
