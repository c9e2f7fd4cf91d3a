import { Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { HandshakeQueue, type HandshakeLimits } from '../../src/rpc/handshake-queue.ts'
import { eventually } from '../support/eventually.ts'

function aQueue(changes: Partial<HandshakeLimits>) {
  const steps: string[] = []
  const limits = { activeMax: 1_000, activeMs: 600_000, waitingMax: 1_000, ...changes }
  const queue = new HandshakeQueue((socket) => socket.destroy(), limits)
  const add = (name: string, isServer = false): Socket => {
    const socket = new Socket()
    queue.add({ socket, isServer, start: () => void steps.push(name) })
    return socket
  }
  const seen = (count: number) => eventually(`${count} steps`, () => steps.length >= count)
  return { queue, steps, add, seen }
}

test('a turn of the event loop does little, however many connect or finish at once', async () => {
  const { queue, steps, add } = aQueue({})
  const mostPerTurn = async (until: number): Promise<number> => {
    let most = 0
    for (let before = steps.length; before < until; before = steps.length) {
      await nextTurn()
      most = Math.max(most, steps.length - before)
    }
    return most
  }
  const sockets = Array.from({ length: 500 }, () => add('start'))
  expect(await mostPerTurn(500)).toBe(1)
  for (const socket of sockets) queue.finish(socket, () => void steps.push('serve'))
  expect(await mostPerTurn(1_000)).toBe(1)
})

test('a server starts at once, although others hold all places and many wait', async () => {
  const { steps, add, seen } = aQueue({ activeMax: 2 })
  for (let count = 0; count < 100; count++) add('client')
  await seen(2)
  add('server', true)
  await seen(3)
  expect(steps).toEqual(['client', 'client', 'server'])
})

test('the newest starts first, when an earlier one has finished or closed', async () => {
  const { queue, steps, add, seen } = aQueue({ activeMax: 1 })
  const [, second, gone, fourth] = ['a', 'b', 'c', 'd'].map((name) => add(name)) as [
    Socket,
    Socket,
    Socket,
    Socket,
  ]
  gone.destroy()
  await seen(1)
  queue.finish(fourth, () => void steps.push('serve d'))
  await seen(3)
  second.destroy()
  await seen(4)
  expect(steps).toEqual(['d', 'serve d', 'b', 'a'])
})

test('peers that never finish do not block the port', async () => {
  const { steps, add, seen } = aQueue({ activeMax: 1, activeMs: 5 })
  const sockets = ['a', 'b', 'c'].map((name) => add(name))
  await seen(3)
  expect(steps).toEqual(['c', 'b', 'a'])
  // Nobody needs the place of the last one.
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, true, true])
})

test('a connection whose handshake is not reported frees its place without being closed', async () => {
  const { queue, add, seen } = aQueue({ activeMax: 1 })
  const [, second] = ['a', 'b'].map((name) => add(name)) as [Socket, Socket]
  await seen(1)
  queue.assumeFinished(second, 5)
  await seen(2)
  expect(second.destroyed).toBe(false)
})

test('beyond the limit, the connections that have waited longest are closed', () => {
  const { add } = aQueue({ waitingMax: 2 })
  expect(['a', 'b', 'c'].map((name) => add(name)).map(({ destroyed }) => destroyed)).toEqual([
    true,
    false,
    false,
  ])
})

test('connections that end together are released over several turns, and all of them in the end', async () => {
  const { queue } = aQueue({})
  let closed = 0
  const sockets = Array.from({ length: 500 }, () => new Socket().on('close', () => (closed += 1)))
  for (const socket of sockets) queue.finish(socket, () => {})
  for (const socket of sockets) socket.destroy()
  expect(sockets.every(({ destroyed }) => destroyed)).toBe(true)
  await nextTurn()
  expect(closed).toBeLessThan(100)
  await eventually('all are released', () => closed === 500)
})
