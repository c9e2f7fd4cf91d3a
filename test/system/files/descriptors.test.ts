import { EventEmitter } from 'node:events'
import { expect, test } from 'vitest'
import { DescriptorBudget, lacksDescriptor, type SocketKind } from '../../../src/system/files/descriptors.ts'

function aProcess(limit: number, files = 30) {
  const system = { limit, files, nowMs: 0 }
  const sockets = new Set<EventEmitter>()
  const budget = new DescriptorBudget({
    nowMs: () => system.nowMs,
    count: () => ({ limit: system.limit, open: system.files + sockets.size }),
  })
  /** Returns how many were admitted before the first refusal. */
  const fill = (kind: SocketKind): number => {
    for (let count = 0; ; count++) {
      const socket = new EventEmitter()
      if (!budget.admit(socket, kind)) return count
      sockets.add(socket)
    }
  }
  const closeAll = (): void => {
    for (const socket of sockets) socket.emit('close')
    sockets.clear()
  }
  return { system, budget, fill, closeAll, free: () => system.limit - system.files - sockets.size }
}

test.each([
  [256, 64],
  [1_024, 128],
  [65_536, 2_048],
])(
  'of %i descriptors, programs leave %i to agents, agents half of that to servers, and servers a quarter to files',
  (limit, reserve) => {
    const { fill, free } = aProcess(limit)
    const left = (['http', 'agent', 'server'] as const).map((kind) => fill(kind) && free())
    expect(left).toEqual([reserve, reserve / 2, reserve / 4])
  },
)

test('agents that take all they can do not lock out the operator, DNS or gossip', () => {
  const { fill } = aProcess(256)
  fill('agent')
  expect([fill('http'), fill('dns'), fill('gossip')]).toEqual([4, 4, 4])
})

test('refused connections that wait for their clients leave room for agents', () => {
  const { fill } = aProcess(256)
  fill('http')
  expect([fill('refusal'), fill('agent')]).toEqual([16, 16])
})

test('a shortage ends by itself after the connections have closed', () => {
  const { system, budget, fill, closeAll } = aProcess(256)
  expect(budget.shortage()).toBeUndefined()
  const admitted = fill('http')
  system.nowMs += 60_000
  expect(budget.shortage()).toEqual({ limit: 256, refused: 1 })
  closeAll()
  expect(budget.shortage()).toBeUndefined()
  expect(fill('http')).toBe(admitted)
})

test('files that were opened later and a raised limit are noticed', () => {
  const { system, fill, closeAll } = aProcess(256)
  const admitted = fill('http')
  closeAll()
  Object.assign(system, { files: 130, nowMs: 5_000 })
  expect(fill('http')).toBe(admitted - 100)
  Object.assign(system, { limit: 356, nowMs: 10_000 })
  expect(fill('http')).toBe(100)
})

test('a lack of descriptors is recognised for names with several addresses too', () => {
  const error = (code: string): Error => Object.assign(new Error(code), { code })
  const errors = [error('EMFILE'), new AggregateError([error('ENFILE')]), error('ECONNREFUSED'), undefined]
  expect(errors.map(lacksDescriptor)).toEqual([true, true, false, false])
})
