import { expect, test } from 'vitest'
import { refuseLoss, resign } from '../../../src/server/raft-group/departure.ts'
import { ServerDirectory } from '../../../src/agent/membership/server-directory.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { RaftServer } from '../../../src/raft/index.ts'

/** A leader in term 5 whose transfer has no outcome yet. */
function resigningLeader(readBarrier = (): Promise<void> => Promise.resolve()): {
  readonly endsAfter: (change: object) => Promise<boolean>
} {
  const configuration = { servers: ['a', 'b', 'c'].map((id) => ({ id, voter: true })) }
  let status = { id: 'a', role: 'leader', term: 5, configuration }
  const listeners = new Set<() => void>()
  const raft = {
    status: () => status,
    readBarrier,
    transferLeadership: () => new Promise(() => {}),
    onStatus(listener: () => void) {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
  } as unknown as RaftServer
  const ended = resign(raft, new ServerDirectory(), silentLogger).then(() => true)
  return {
    endsAfter(change) {
      status = { ...status, ...change }
      for (const listener of listeners) listener()
      return Promise.race([ended, new Promise<boolean>((resolve) => setImmediate(resolve, false))])
    },
  }
}

test('a server does not leave just after another has died, although gossip lists that one as alive', async () => {
  const configuration = { servers: ['a', 'b', 'c'].map((id) => ({ id, voter: true })) }
  const raft = { status: () => ({ id: 'a', configuration }) } as unknown as RaftServer
  const servers = { byId: (id: string) => ({ status: 'alive', address: id }) } as unknown as ServerDirectory
  const leaveWithout = (dead: string) =>
    refuseLoss({ raft, servers, ask: async (id) => (id === dead ? undefined : {}) })
  await expect(leaveWithout('none')).resolves.toBeUndefined()
  await expect(leaveWithout('c')).rejects.toThrow('only 1 of 3 would remain')
})

test('the last server does not try to transfer leadership', async () => {
  const leader = resigningLeader(() => Promise.reject(new Error('no majority')))
  expect(await leader.endsAfter({})).toBe(true)
})

test('a leader that has lost its majority does not wait for a successor', async () => {
  expect(await resigningLeader().endsAfter({ role: 'follower' })).toBe(true)
})

test('a leader waits while its successor campaigns, which may need its vote', async () => {
  expect(await resigningLeader().endsAfter({ role: 'follower', term: 6 })).toBe(false)
})
