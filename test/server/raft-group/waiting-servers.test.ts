import { expect, test } from 'vitest'
import { WaitingServers } from '../../../src/server/raft-group/waiting-servers.ts'

test('a server is reported from a minute after the stabilization time, until it votes', () => {
  const waiting = new WaitingServers()
  const [early, late] = [
    { id: '4', node: 's4' },
    { id: '5', node: 's5' },
  ]
  waiting.update([early], 0)
  waiting.update([early, late], 30_000)
  expect(waiting.conditions(70_000, 10_000)).toEqual([])
  expect(waiting.conditions(71_000, 10_000)).toEqual([
    { code: 'server-without-vote', message: expect.stringContaining(': s4;') },
  ])
  waiting.update([late], 72_000)
  expect(waiting.conditions(72_000, 10_000)).toEqual([])
})
