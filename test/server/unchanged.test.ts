import { expect, test } from 'vitest'
import { unchangedAt } from '../../src/server/unchanged.ts'
import type { RaftStatus } from '../../src/raft/index.ts'
import { aNode, aService } from '../state/builders.ts'
import { newStore } from '../support/new-store.ts'

const registered = {
  type: 'register',
  node: aNode(),
  skipNodeUpdate: false,
  service: aService(),
  checks: [],
} as const
const elsewhere = { ...registered, service: aService({ port: 81 }) }

type Status = Pick<RaftStatus, 'role' | 'applied' | 'lastIndex' | 'term'>
const leading: Status = { role: 'leader', applied: 5, lastIndex: 5, term: 2 }

/** Registers again at a server with this status, which `afterwards` it has when a majority has answered. */
async function again(
  command: Parameters<typeof unchangedAt>[1],
  status: Partial<Status> = {},
  afterwards: Partial<Status> = {},
): Promise<number | undefined> {
  const state = newStore()
  state.apply(5, registered)
  let now = { ...leading, ...status }
  const raft = {
    status: () => now as RaftStatus,
    readBarrier: async () => void (now = { ...now, ...afterwards }),
  }
  return unchangedAt({ raft, state }, command, 1_000)
}

test('a registration that changes nothing needs no log entry', async () => {
  expect(await again(registered)).toBe(5)
  expect(await again({ ...registered, service: undefined })).toBe(5)
})

test('a registration is written if it changes something', async () => {
  expect(await again(elsewhere)).toBeUndefined()
  expect(await again({ ...registered, node: aNode({ address: '10.0.0.99' }) })).toBeUndefined()
})

test('a registration is written after other writes that are on their way, because they may undo it', async () => {
  expect(await again(registered, { lastIndex: 6 })).toBeUndefined()
})

test('a server that no longer leads cannot tell that a registration changes nothing', async () => {
  expect(await again(registered, { role: 'follower' })).toBeUndefined()
  expect(await again(registered, {}, { role: 'follower' })).toBeUndefined()
  expect(await again(registered, {}, { term: 3 })).toBeUndefined()
})
