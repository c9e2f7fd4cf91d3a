import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { Writable } from 'node:stream'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { blockBytes, BlockPool, BlockWriter } from '../../../../src/features/mesh/proxy/block-writer.ts'
import { readShared } from '../../../../src/system/node-internals/shared-reads.ts'
import { eventually } from '../../../support/eventually.ts'

/** Like a socket, it looks at the bytes of a write only when that completes. */
class SlowReader extends Writable {
  readonly taken: Buffer[] = []
  readonly #waiting: (() => void)[] = []

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#waiting.push(() => {
      this.taken.push(Buffer.from(chunk))
      done()
    })
  }

  async takeAll(): Promise<Buffer> {
    await nextTurn()
    while (this.#waiting.length > 0) this.#waiting.shift()?.()
    await nextTurn()
    return Buffer.concat(this.taken)
  }
}

describe('a writer of blocks', () => {
  test('makes one write of the records of a turn', async () => {
    const reader = new SlowReader()
    const writer = new BlockWriter(reader, new BlockPool(4))
    for (const length of [16_384, 16_384, 5]) writer.write(Buffer.alloc(length))
    await reader.takeAll()
    expect(reader.taken.map(({ length }) => length)).toEqual([32_773])
  })

  test.each([0, 1, 3, 100])(
    'keeps the bytes in order with a pool of %i, though the caller overwrites them',
    async (blocks) => {
      const reader = new SlowReader()
      const writer = new BlockWriter(reader, new BlockPool(blocks))
      const lengths = [1, 65_536, 9_000, 3, 65_536, 56_533, 8_191, 60_000, 8_192, 16_384]
      const pieces = [...lengths, ...lengths, ...lengths].map((length) => randomBytes(length))
      for (const [at, piece] of pieces.entries()) {
        const borrowed = Buffer.from(piece)
        writer.write(borrowed)
        borrowed.fill(0)
        if (at % 7 === 3) await nextTurn()
        if (at % 11 === 10) await reader.takeAll()
      }
      expect((await reader.takeAll()).equals(Buffer.concat(pieces))).toBe(true)
    },
  )

  test('takes no block for a few bytes, and returns a block when its write has completed', async () => {
    const [reader, pool] = [new SlowReader(), new BlockPool(1)]
    const block = pool.take() as Buffer
    pool.giveBack(block, false)
    const writer = new BlockWriter(reader, pool)
    writer.write(Buffer.from('a'))
    expect(pool.take()).toBe(block)
    pool.giveBack(block, false)
    writer.write(Buffer.alloc(blockBytes))
    expect(pool.take()).toBeUndefined()
    await reader.takeAll()
    expect(pool.take()).toBe(block)
  })

  test('replaces the block of a failed write', async () => {
    const pool = new BlockPool(1)
    const block = pool.take() as Buffer
    pool.giveBack(block, false)
    new BlockWriter(new SlowReader().destroy(), pool).write(Buffer.alloc(blockBytes))
    await nextTurn()
    expect([pool.take() === block, pool.take()]).toEqual([false, undefined])
  })
})

describe('shared reads', () => {
  async function pair() {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    const sender = connect((server.address() as AddressInfo).port, '127.0.0.1')
    const [socket] = (await once(server, 'connection')) as [Socket]
    onTestFinished(() => {
      for (const each of [sender, socket]) each.destroy()
      server.close()
    })
    const seen: string[] = []
    socket.on('data', (chunk: Buffer) => seen.push(`data ${String(chunk)}`))
    const share = (): void => readShared(socket, (bytes) => void seen.push(`shared ${String(bytes)}`))
    return { sender, socket, seen, share }
  }

  test('work with this release of Node.js, after the bytes that a paused socket already has', async () => {
    const { sender, socket, seen, share } = await pair()
    socket.pause()
    sender.write('first')
    await eventually('it has read them', () => socket.readableLength > 0)
    share()
    sender.end('second')
    await once(socket.resume(), 'end')
    expect(seen).toEqual(['data first', 'shared second'])
  })

  test('leave a socket as it is if Node.js lacks the internals', async () => {
    const { sender, socket, seen, share } = await pair()
    Object.defineProperty(Reflect.get(socket, '_handle'), 'useUserBuffer', { value: undefined })
    share()
    sender.end('all')
    await once(socket, 'end')
    expect(seen).toEqual(['data all'])
  })
})
