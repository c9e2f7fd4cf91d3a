import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { expect, test } from 'vitest'
import { fsPromises } from '../disk/fs.ts'
import { SampleProcess, simulated } from '../sample-process.ts'
import type { Machine, World } from '../world.ts'
import { lookupAsPromise } from './resolver.ts'

const port = 80

/** A process on a machine of its own, with a listener, a UDP echo, and at most one connection. */
class Peer {
  readonly machine: Machine
  readonly process: SampleProcess
  /** What its connection has got. */
  readonly events: string[] = []
  datagrams = 0
  #socket: Socket | undefined

  constructor(world: World, address: string) {
    this.machine = world.addMachine(address)
    this.process = new SampleProcess(this.machine)
    void this.process.run(() => {
      createServer((socket) => this.#watch(socket)).listen(port)
      const udp = createSocket('udp4').bind(port)
      udp.on('message', (bytes, from) => {
        this.datagrams++
        udp.send(bytes, from.port, from.address)
      })
    })
  }

  dial(
    { machine }: Peer,
    options: { keepAlive?: boolean; keepAliveInitialDelay?: number } = {},
  ): Promise<unknown> {
    return this.process.run(() =>
      once(this.#watch(connect({ host: machine.address, port, ...options })), 'connect'),
    )
  }

  write(text: string): Promise<unknown> {
    return this.process.run(() => this.#socket?.write(text))
  }

  #watch(socket: Socket): Socket {
    this.#socket = socket
    socket.on('data', (bytes) => this.events.push(String(bytes))).on('end', () => this.events.push('end'))
    return socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => this.events.push(code))
  }
}

function between(scenario: (world: World, a: Peer, b: Peer) => Promise<void>): () => Promise<void> {
  return () => simulated((world) => scenario(world, new Peer(world, '10.0.0.1'), new Peer(world, '10.0.0.2')))
}

async function isEchoed(world: World, from: Peer, to: Peer, bytes = 1): Promise<boolean> {
  const answer = await world.exchange(
    from.machine,
    { host: to.machine.address, port },
    Buffer.alloc(bytes),
    100,
  )
  return answer !== undefined
}

const large = 'x'.repeat(1_401)

test(
  'a cut in one direction lets datagrams pass in the other',
  between(async (world, a, b) => {
    const heal = world.network.cut(a.machine, b.machine)
    expect([await isEchoed(world, a, b), await isEchoed(world, b, a)]).toEqual([false, false])
    expect([a.datagrams, b.datagrams]).toEqual([1, 0])
    heal()
    expect(await isEchoed(world, a, b)).toBe(true)
  }),
)

test(
  'a connection outlasts a cut in one direction, and delivers everything once and in order',
  between(async (world, a, b) => {
    await a.dial(b)
    const heal = world.network.cut(a.machine, b.machine)
    for (const text of ['1', '2']) await Promise.all([a.write(text), b.write(text)])
    await world.sleep(10_000)
    expect([a.events, b.events]).toEqual([['1'], []])
    heal()
    await world.sleep(10_000)
    expect([a.events, b.events]).toEqual([
      ['1', '2'],
      ['1', '2'],
    ])
  }),
)

test(
  'overlapping cuts end with the last',
  between(async (world, a, b) => {
    const [first, second] = [world.network.cut(a.machine, b.machine), world.network.cut(a.machine, b.machine)]
    first()
    first()
    expect(await isEchoed(world, a, b)).toBe(false)
    second()
    expect(await isEchoed(world, a, b)).toBe(true)
  }),
)

test(
  'a handshake across a cut times out after 127 s',
  between(async (world, a, b) => {
    world.network.cut(b.machine, a.machine)
    await expect(a.dial(b)).rejects.toMatchObject({ code: 'ETIMEDOUT', syscall: 'connect' })
    expect(Math.round(world.nowMs / 1_000)).toBe(127)
  }),
)

test(
  'across a cut, data times out after a quarter of an hour, and an idle connection never',
  between(async (world, a, b) => {
    await a.dial(b)
    world.network.cut(a.machine, b.machine)
    await a.write('lost')
    await world.sleep(15 * 60_000)
    expect(a.events).toEqual([])
    await world.sleep(60_000)
    expect([a.events, b.events]).toEqual([['ETIMEDOUT'], []])
  }),
)

test(
  'keep-alive finds a cut after its delay and ten probes',
  between(async (world, a, b) => {
    await a.dial(b, { keepAlive: true, keepAliveInitialDelay: 5_000 })
    world.network.cut(a.machine, b.machine)
    await world.sleep(14_900)
    expect(a.events).toEqual([])
    await world.sleep(200)
    expect(a.events).toEqual(['ETIMEDOUT'])
  }),
)

test(
  'a lost large packet stalls all behind it, until large packets pass again',
  between(async (world, a, b) => {
    const heal = world.network.dropLargePackets(b.machine)
    await a.dial(b)
    for (const text of ['before', large, 'after']) await a.write(text)
    await b.write(large)
    await world.sleep(10_000)
    expect([a.events, b.events]).toEqual([[large], ['before']])
    expect([await isEchoed(world, a, b, 1_400), await isEchoed(world, a, b, 1_401)]).toEqual([true, false])
    heal()
    await world.sleep(10_000)
    expect(b.events).toEqual(['before', large, 'after'])
  }),
)

test(
  'a killed process closes its connections and its ports',
  between(async (world, a, b) => {
    await a.dial(b)
    b.process.kill()
    await world.sleep(10)
    expect(a.events).toEqual(['end'])
    await expect(a.dial(b)).rejects.toMatchObject({ code: 'ECONNREFUSED', address: '10.0.0.2', port })
  }),
)

test(
  'after a loss of power, the peer notices nothing until it writes and gets a reset',
  between(async (world, a, b) => {
    await a.dial(b)
    b.machine.powerOff()
    await world.sleep(10_000)
    b.machine.powerOn()
    await world.sleep(10_000)
    expect(a.events).toEqual([])
    await a.write('still there?')
    await world.sleep(10)
    expect([a.events, b.events]).toEqual([['ECONNRESET'], []])
  }),
)

test(
  'the machine of a paused process accepts connections, and keeps their data for it',
  between(async (world, a, b) => {
    await world.sleep(1)
    const resume = b.process.pause()
    await a.dial(b)
    await a.write('waiting')
    await world.sleep(10_000)
    expect(b.events).toEqual([])
    resume()
    await world.sleep(1)
    expect(b.events).toEqual(['waiting'])
  }),
)

test(
  'about the given share of datagrams is lost, but none within a machine',
  between(async (world, a, b) => {
    world.network.dropDatagrams(0.3)
    for (let round = 0; round < 500; round++)
      await Promise.all([isEchoed(world, a, a), isEchoed(world, a, b)])
    expect(a.datagrams).toBe(500)
    expect(b.datagrams / 500).toBeCloseTo(0.7, 1)
  }),
)

test(
  'a process looks up two names at once, and its files do not wait for them',
  between(async (world, a) => {
    a.machine.lookupMs = 1_000
    world.network.addressByName.set('known', '10.0.0.9')
    const ended: string[] = []
    const note = (what: unknown): unknown =>
      ended.push(`${String(what)} at ${Math.floor(world.nowMs / 1_000)} s`)
    const find = (name: string): Promise<unknown> =>
      lookupAsPromise(name).then(
        (found) => note(Reflect.get(found, 'address')),
        ({ code }: NodeJS.ErrnoException) => note(code),
      )
    await a.process.run(() =>
      Promise.all([
        ...['known', 'unknown', 'known'].map(find),
        fsPromises.open('/tmp').then(() => note('file')),
      ]),
    )
    expect(ended).toEqual(['file at 0 s', '10.0.0.9 at 1 s', 'ENOTFOUND at 1 s', '10.0.0.9 at 2 s'])
  }),
)
