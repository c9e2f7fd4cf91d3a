import { expect, test } from 'vitest'
import { Ticket } from '../../../../../src/agent/local/sync/core/ticket.ts'
import { aCheck } from '../../builders.ts'

test.each([true, false])(
  'the first read keeps what an earlier ticket told about a replaced node: %s',
  (isReplaced) => {
    const ticket = new Ticket()
    ticket.receive({ ticket: 'a', standing: 'serving', isReplaced })
    ticket.receive({ ticket: 'b', standing: 'serving' })
    expect(ticket.firstRead(undefined, 'id').isReplaced).toBe(isReplaced)
  },
)

test.each([
  ['nothing', {}, true],
  ["only the leader's check", { checkIds: ['serfHealth'] }, true],
  ['a check of its own', { checkIds: ['disk'] }, false],
  ['entries that the token cannot see', { isPartial: true }, false],
  ['had another node ID', { isReplaced: true }, false],
])('whether a node without instances is spared the inventory, if it has %s', (_, differences, isBare) => {
  const { checkIds, isPartial, isReplaced } = {
    checkIds: [],
    isPartial: false,
    isReplaced: false,
    ...differences,
  }
  const ticket = new Ticket()
  ticket.receive({ ticket: 'a', standing: 'unlisted', isReplaced })
  const checks = new Map(checkIds.map((id) => [id, aCheck(id)]))
  expect(ticket.isBare({ contents: { node: undefined, services: new Map(), checks }, isPartial })).toBe(
    isBare,
  )
})
