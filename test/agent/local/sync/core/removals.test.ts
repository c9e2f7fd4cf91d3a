import { expect, test } from 'vitest'
import { Removals } from '../../../../../src/agent/local/sync/core/removals.ts'

test('once ACLs have hidden something, a complete reading does not prove that they hide nothing', () => {
  const removals = new Removals(() => {}, [])
  const contents = { node: undefined, services: new Map(), checks: new Map() }
  const mayHideAfter = (isPartial: boolean): boolean => {
    removals.noteReading({ contents, isPartial } as Parameters<Removals['noteReading']>[0])
    return removals.mayBeHidden('shop')
  }
  expect([false, true, false].map(mayHideAfter)).toEqual([false, true, true])
})
