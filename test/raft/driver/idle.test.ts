import { describe, expect, test } from 'vitest'
import { EntryType, type Message } from '../../../src/raft/core/types.ts'
import { AServer, servers } from './a-server.ts'

const heartbeatMs = 75

/** Server a, with peers that the test plays. They answer after a millisecond. */
class Group {
  readonly a: AServer
  /** When a sent each message, by its kind. */
  readonly times = new Map<Message['kind'], number[]>()
  isSilent = false
  #seen = 0
  #round = 0

  constructor(a: AServer) {
    this.a = a
  }

  get nowMs(): number {
    return this.a.heap.nowMs
  }

  /** Passes exactly this time, also while a has no timer that is due. */
  async pass(ms: number): Promise<void> {
    let isOver = false
    this.a.heap.after(ms, () => (isOver = true))
    await this.until(() => isOver)
  }

  async until(isDone: () => boolean): Promise<void> {
    // The server reacts to the last input before any time passes.
    await Promise.resolve()
    await this.a.until(() => {
      for (const { to, message } of this.a.sent.slice(this.#seen)) this.#take(to, message)
      this.#seen = this.a.sent.length
      return isDone()
    })
  }

  /** b leads, and its last heartbeat has just arrived. */
  async beLed(heartbeats: number): Promise<void> {
    for (let sent = 0; sent < heartbeats; sent++) {
      await this.pass(heartbeatMs)
      const round = ++this.#round
      const report = { commit: 0, ageMs: 0, answered: round - 1, sinceAnswerMs: heartbeatMs }
      this.a.receive('b', { kind: 'heartbeat', term: 1, commit: 0, round, report })
    }
    await this.pass(0)
  }

  /** b sends an entry, and then announces that it is committed. */
  async beSent(index: number): Promise<void> {
    const entries = [{ index, term: 1, type: EntryType.command, data: Buffer.from('x') }]
    const prevIndex = index - 1
    this.a.receive('b', { kind: 'append', term: 1, prevIndex, prevTerm: 1, commit: prevIndex, entries })
    await this.pass(1)
    this.a.receive('b', { kind: 'heartbeat', term: 1, commit: index, round: 0 })
    await this.pass(1)
  }

  slowDiskTo(ms: number): void {
    const { store, heap } = this.a
    const persist = store.persist.bind(store)
    store.persist = (batch) => new Promise((resolve) => heap.after(ms, () => resolve(persist(batch))))
  }

  async untilPreVoteMs(): Promise<number> {
    const beganMs = this.nowMs
    await this.until(() => this.a.raft.status().role === 'pre-candidate')
    return this.nowMs - beganMs
  }

  #take(to: string, message: Message): void {
    if (to === 'b') this.times.set(message.kind, [...(this.times.get(message.kind) ?? []), this.nowMs])
    const reply = this.isSilent ? undefined : replyTo(message)
    if (reply) this.a.heap.after(1, () => this.a.receive(to, reply))
  }
}

function replyTo(message: Message): Message | undefined {
  const { term } = message
  if (message.kind === 'vote') return { kind: 'vote-reply', term, pre: message.pre, granted: true }
  if (message.kind === 'heartbeat') return { kind: 'heartbeat-reply', term, round: message.round }
  if (message.kind === 'read-index') return { kind: 'read-index-reply', term, id: message.id, index: 0 }
  if (message.kind !== 'append') return undefined
  const matchIndex = message.prevIndex + message.entries.length
  return { kind: 'append-reply', term, ok: true, matchIndex, hintIndex: 0 }
}

async function group(seed = 1): Promise<Group> {
  const a = await AServer.start({}, {}, seed)
  await a.raft.bootstrap(servers('a', 'b', 'c'))
  return new Group(a)
}

async function idleFollower(seed?: number): Promise<Group> {
  const all = await group(seed)
  all.a.receive('b', { kind: 'heartbeat', term: 1, commit: 0, round: 0 })
  await all.beLed(20)
  return all
}

async function idleLeader(): Promise<Group> {
  const all = await group()
  await all.until(() => all.a.raft.status().ready)
  await all.pass(1_000)
  all.times.clear()
  return all
}

async function timersIn({ a }: Group, work: () => Promise<void>): Promise<number> {
  const before = a.timersFired
  await work()
  return a.timersFired - before
}

const seeds = Array.from({ length: 40 }, (_, at) => at + 1)
const meanOf = (values: readonly number[]): number => values.reduce((sum, each) => sum + each) / values.length

describe('an idle follower', () => {
  test('needs its timer about once a second', async () => {
    const all = await idleFollower()
    const timers = await timersIn(all, () => all.beLed(10_000 / heartbeatMs))
    expect(timers).toBeGreaterThanOrEqual(9)
    expect(timers).toBeLessThanOrEqual(12)
    expect(all.a.raft.status()).toMatchObject({ leader: 'b', sinceLeaderMs: 0 })
  })

  test('campaigns within the election timeout after the last heartbeat, and never before it', async () => {
    const delays = []
    for (const seed of seeds) delays.push(await (await idleFollower(seed)).untilPreVoteMs())
    expect(Math.min(...delays)).toBeGreaterThanOrEqual(400)
    expect(Math.max(...delays)).toBeLessThanOrEqual(801)
    expect(Math.abs(meanOf(delays) - 600)).toBeLessThan(60)
  })

  test('campaigns after a short random delay if its stream breaks late in a sleep', async () => {
    const delays = []
    for (const seed of seeds) {
      const all = await idleFollower(seed)
      await all.pass(70)
      all.a.lose('b')
      delays.push(await all.untilPreVoteMs())
    }
    expect(Math.max(...delays)).toBeLessThanOrEqual(51)
    expect(Math.abs(meanOf(delays) - 25)).toBeLessThan(8)
    expect(new Set(delays).size).toBeGreaterThan(15)
  })

  test('grants a pre-vote as soon as its leader has been silent for the shortest timeout', async () => {
    const all = await idleFollower()
    all.isSilent = true
    const isGranted = async (): Promise<boolean | undefined> => {
      all.a.receive('c', { kind: 'vote', term: 2, lastIndex: 1, lastTerm: 1, pre: true, transfer: false })
      await all.pass(0)
      return all.a.sent
        .flatMap(({ message }) => (message.kind === 'vote-reply' ? [message.granted] : []))
        .at(-1)
    }
    await all.pass(390)
    expect(await isGranted()).toBe(false)
    await all.pass(35)
    expect(await isGranted()).toBe(true)
  })

  test('does not take its own pause for the death of its leader', async () => {
    const all = await idleFollower()
    all.a.stall(60_000)
    await all.pass(300)
    expect(all.a.raft.status()).toMatchObject({ role: 'follower', leader: 'b' })
  })

  test('needs no timer for a single write, and stores its commit index within 250 ms', async () => {
    const all = await idleFollower()
    const timers = await timersIn(all, async () => {
      await all.beSent(2)
      await all.beLed(3)
    })
    await all.pass(23)
    expect(timers).toBe(0)
    expect((await all.a.store.open()).commit).toBe(2)
  })

  test('stores its commit index within 250 ms, also if the heartbeats end', async () => {
    const all = await idleFollower()
    await all.beSent(2)
    await all.pass(68)
    await all.beLed(1)
    await all.pass(107)
    expect((await all.a.store.open()).commit).toBe(2)
  })

  test.each([160, 200, 300])(
    'notices a disk that takes %i ms for each of a few single writes',
    async (ms) => {
      const all = await idleFollower()
      all.slowDiskTo(ms)
      for (const index of [2, 3, 4, 5]) {
        await all.beSent(index)
        await all.beLed(14)
      }
      expect(all.a.raft.conditions().map(({ code }) => code)).toEqual(['disk-slow'])
    },
  )

  test('reports a disk that stalls while it stores the commit index', async () => {
    const all = await idleFollower()
    await all.beSent(2)
    all.slowDiskTo(60_000)
    await all.beLed(50)
    expect(all.a.raft.conditions().map(({ code }) => code)).toEqual(['disk-stalled'])
  })

  test('ends a read at its deadline', async () => {
    const all = await idleFollower()
    all.isSilent = true
    let failedAtMs = Number.POSITIVE_INFINITY
    const beganMs = all.nowMs
    all.a.raft.readBarrier(100).catch(() => (failedAtMs = all.nowMs))
    await all.beLed(4)
    expect(failedAtMs - beganMs).toBeLessThanOrEqual(126)
  })
})

describe('an idle leader', () => {
  test('wakes for each heartbeat and for nothing else', async () => {
    const all = await idleLeader()
    expect(await timersIn(all, () => all.pass(100 * heartbeatMs))).toBe(100)
    const times = all.times.get('heartbeat') ?? []
    expect(new Set(times.slice(1).map((atMs, at) => atMs - (times[at] as number)))).toEqual(
      new Set([heartbeatMs]),
    )
  })

  test('stores the commit index of a single write before it sleeps again', async () => {
    const all = await idleLeader()
    const written = all.a.raft.propose(Buffer.from('x'))
    await all.pass(300)
    expect((await all.a.store.open()).commit).toBe((await written).index)
    expect(await timersIn(all, () => all.pass(10 * heartbeatMs))).toBeLessThanOrEqual(11)
  })

  test.each([5, 30, 50, 70])('gives a write %i ms after a heartbeat no wake-up of its own', async (ms) => {
    const all = await idleLeader()
    await all.until(() => all.times.has('heartbeat'))
    await all.pass(ms)
    const timers = await timersIn(all, async () => {
      const written = all.a.raft.propose(Buffer.from('x'))
      await all.pass(255)
      expect((await all.a.store.open()).commit).toBe((await written).index)
      await all.pass(5 * heartbeatMs - 255)
    })
    expect(timers).toBe(5)
  })

  test('announces the commit of a single write at once, and of the next one with a delay', async () => {
    const all = await idleLeader()
    const announcements = () =>
      all.a.sent.filter(({ to, message }) => to === 'b' && 'round' in message && message.round === 0).length
    const delays = []
    for (const text of ['x', 'y']) {
      let committedAtMs = Number.NaN
      const before = announcements()
      void all.a.raft.propose(Buffer.from(text)).then(() => (committedAtMs = all.nowMs))
      await all.until(() => announcements() > before)
      delays.push(all.nowMs - committedAtMs)
    }
    expect(delays).toEqual([0, 2])
  })

  test('steps down as soon as a busy one if nobody answers', async () => {
    const all = await idleLeader()
    all.isSilent = true
    await all.a.within(800 + 2 * heartbeatMs + 50, () => all.a.raft.status().role !== 'leader')
    expect(all.a.raft.status().leader).toBeUndefined()
  })

  test('counts the silence of a peer from the first unanswered heartbeat', async () => {
    const all = await idleLeader()
    await all.until(() => all.times.has('heartbeat'))
    await all.pass(61)
    expect(all.a.raft.replicas().get('b')?.silentMs).toBe(0)
    all.isSilent = true
    await all.pass(3 * heartbeatMs)
    const silentMs = all.a.raft.replicas().get('b')?.silentMs
    expect(silentMs).toBeGreaterThan(2 * heartbeatMs)
    expect(silentMs).toBeLessThan(3 * heartbeatMs)
  })

  test('leaves no timer when it stops', async () => {
    const all = await idleLeader()
    await all.a.raft.stop()
    expect(await timersIn(all, () => all.pass(5_000))).toBe(0)
  })
})
