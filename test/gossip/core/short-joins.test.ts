/** Real cores exchange frames here. The other members of the pool exist only as records. */
import { expect, test } from 'vitest'
import { refuseTwins, shortJoinRules } from '../../../src/agent/membership/tags.ts'
import { silentLogger, type Logger } from '../../../src/base/logger.ts'
import type { Address } from '../../../src/base/address.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { PoolCore } from '../../../src/gossip/core/pool-core.ts'
import { largePoolMin } from '../../../src/gossip/core/short-joins.ts'
import { nodeStateOf } from '../../../src/gossip/core/state-encoder.ts'
import { shortJoinTag, type PoolSettings } from '../../../src/gossip/ports.ts'
import { decodePacket } from '../../../src/gossip/wire/packet.ts'
import {
  asUserMessage,
  decodeSerf,
  decodeSharedState,
  encodeSerf,
  type Tags,
} from '../../../src/gossip/wire/serf-messages.ts'
import { encodeSwim, type NodeState, type SwimMessage } from '../../../src/gossip/wire/swim-messages.ts'
import { crowd, recordOf } from '../support/crowd.ts'
import { readState } from '../support/network.ts'

const none = Buffer.alloc(0)
const serverTags = { role: 'consul', cluster: 'blue', [shortJoinTag]: '1' }

class Agent {
  readonly core: PoolCore
  readonly address: Address
  readonly warnings: unknown[] = []
  #nowMs = 0

  constructor(name: string, at: number, tags: Tags, settings: Partial<PoolSettings> = {}) {
    const log: Logger = { ...silentLogger, warn: (_, fields) => void this.warnings.push(fields?.['reason']) }
    const shortJoins = shortJoinRules(tags['role'] === 'consul')
    this.address = { host: `10.0.0.${at}`, port: 8301 }
    this.core = new PoolCore({
      settings: {
        name,
        tags: { id: name, ...tags },
        refuse: () => undefined,
        refuseUnion: refuseTwins,
        shortJoins,
        ...settings,
      },
      address: this.address,
      random: seededRandom(at),
      log,
    })
    this.core.advance(0)
    this.core.serf.start()
  }

  get names(): string[] {
    return this.core.serf.members().map(({ name }) => name)
  }

  get record(): NodeState {
    return nodeStateOf(this.core.serf.swim.self)
  }

  knows(nodes: readonly NodeState[]): this {
    this.core.merge({ join: false, nodes, userState: none }, false)
    this.core.takeEffects()
    return this
  }

  /** `between` runs while the answer is on its way. */
  exchange(other: Agent, join: boolean, between = () => {}) {
    const request = readState(this.core.request(other.address, join))
    const answer = readState(other.core.shortAnswer(request) ?? other.core.localState(join))
    const theirRefusal = other.core.merge(request, false)
    between()
    return { request, answer, theirRefusal, refusal: this.core.merge(answer, true, other.address) }
  }

  /** All members answer its probes meanwhile. */
  wait(ms: number) {
    const asked: { readonly host: string; readonly atMs: number }[] = []
    const sent: SwimMessage[] = []
    for (let atMs = 0; atMs <= ms; atMs += 50) {
      if (atMs > 0) this.core.advance((this.#nowMs += 50))
      this.core.tick()
      const { exchanges, packets } = this.core.takeEffects()
      asked.push(...exchanges.map(({ to }) => ({ host: to.host, atMs })))
      for (const { to, bytes } of packets)
        for (const message of decodePacket(bytes).messages) {
          sent.push(message)
          if (message.kind === 'ping')
            this.core.packet(to, encodeSwim('ack', { seqNo: message.body.seqNo, payload: none }))
        }
    }
    return { asked, sent }
  }
}

const client = (name = 'new', at = 9, settings: Partial<PoolSettings> = {}): Agent =>
  new Agent(name, at, { role: 'node' }, settings)

/** Two servers and a client agent, which all know a pool of this size. */
function poolOf(size = 600, tags: Tags = serverTags, settings: Partial<PoolSettings> = {}) {
  const agents = [new Agent('s1', 1, tags, settings), new Agent('s2', 2, tags, settings), client('old', 3)]
  const nodes = [...agents.map(({ record }) => record), ...crowd(size - 3)]
  const [s1, s2, old] = agents.map((agent) => agent.knows(nodes)) as [Agent, Agent, Agent]
  return { s1, s2, old, nodes }
}

function afterShortJoin(settings: Partial<PoolSettings> = {}) {
  const [pool, newcomer] = [poolOf(), client('new', 9, settings)]
  return { ...pool, newcomer, ...newcomer.exchange(pool.s1, true) }
}

const isServer = ({ host }: { readonly host: string }): boolean => /^10\.0\.0\.[12]$/.test(host)

test('a short answer has the servers and four others, and says how large the pool is', () => {
  const { s1, newcomer, answer } = afterShortJoin()
  expect(answer.nodes.map(({ name }) => name).slice(0, 2)).toEqual(['s1', 's2'])
  expect([answer.nodes.length, decodeSharedState(answer.userState)?.statusLTimes.size]).toEqual([6, 6])
  expect([newcomer.core.hasWholePool, newcomer.core.serf.size]).toEqual([false, 601])
  expect(newcomer.core.serf.stats()['members']).toBe('601')
  expect(s1.names).toContain('new')
})

const withoutShortJoins = { shortJoins: undefined as never }

test.each([
  ['into a smaller pool', () => [client(), poolOf(largePoolMin - 1).s1]],
  ['of a server', () => [new Agent('s3', 4, serverTags), poolOf().s1]],
  ['of an agent that does not ask', () => [client('new', 9, withoutShortJoins), poolOf().s1]],
  ['through a client agent', () => [client(), poolOf().old]],
  ['through an older server', () => [client(), poolOf(600, { role: 'consul' }, withoutShortJoins).s1]],
  ['of a member of another pool', () => [client().knows(crowd(40, 1_000)), poolOf().s1]],
])('the join %s gets the whole pool', (_, agents) => {
  const [newcomer, contact] = agents() as [Agent, Agent]
  const { length } = contact.names
  expect(newcomer.exchange(contact, true).answer.nodes).toHaveLength(length)
  expect(newcomer.core.hasWholePool).toBe(true)
})

test('joins are short from the threshold on', () => {
  expect(client().exchange(poolOf(largePoolMin).s1, true).answer.nodes).toHaveLength(6)
})

test('the size in a short answer counts the joining member once, whether it is new, known or has left', () => {
  const { s1 } = poolOf()
  const sizeAfterJoin = (): number => {
    const joining = client()
    joining.exchange(s1, true)
    return joining.core.serf.size
  }
  expect([sizeAfterJoin(), sizeAfterJoin()]).toEqual([601, 601])
  s1.core.packet(s1.address, encodeSwim('dead', { node: 'new', incarnation: 9, from: 'new' }))
  expect(sizeAfterJoin()).toBe(601)
})

test('the four other members of a short answer are neither servers nor the joining member', () => {
  const servers = Array.from({ length: 300 }, (_, at) => recordOf(`server-${at}`, 5_000 + at, serverTags))
  const { nodes } = client().exchange(poolOf().s1.knows(servers), true).answer
  expect(new Set(nodes.map(({ name }) => name)).size).toBe(2 + 300 + 4)
})

test('both sides refuse a copy of any member', () => {
  const { s1 } = poolOf()
  const copy = new Agent('copy', 9, { role: 'node', id: 'm300' }).exchange(s1, true)
  for (const refusal of [copy.refusal, copy.theirRefusal])
    expect(refusal).toMatch(/conflicting node ID 'm300'/)
  expect(copy.answer.nodes).toHaveLength(7)
})

test('a member that returns learns of its own failure and leave, and refutes them', () => {
  const { s1 } = poolOf()
  s1.knows([{ ...client().record, incarnation: 7 }])
  s1.core.packet(s1.address, asUserMessage(encodeSerf('leave', { node: 'new', lTime: 40, prune: false })))
  s1.core.packet(s1.address, encodeSwim('dead', { node: 'new', incarnation: 7, from: 'new' }))
  const returned = client()
  const { answer } = returned.exchange(s1, true)
  expect(decodeSharedState(answer.userState)?.leftMembers).toEqual(['new'])
  expect(returned.record.incarnation).toBe(8)
})

test('the newcomer fetches the rest from a member at once, and then asks nobody', () => {
  const { newcomer, old } = afterShortJoin()
  expect(newcomer.wait(0).asked.map(isServer)).toEqual([false])
  expect(newcomer.exchange(old, false).request.nodes.map(({ name }) => name)).toEqual(['new'])
  expect([newcomer.core.hasWholePool, newcomer.names.length]).toEqual([true, 601])
  expect(newcomer.wait(5_000).asked).toEqual([])
})

test('it asks three silent members a second apart, then a server, and goes on with pauses', () => {
  const { newcomer } = afterShortJoin({ timing: { pushPullIntervalMs: 1e9 } })
  const { asked } = newcomer.wait(300_000)
  expect(asked.slice(0, 4).map(({ atMs }) => atMs)).toEqual([0, 1_000, 2_000, 3_000])
  expect(new Set(asked.slice(0, 3).map(({ host }) => host)).size).toBe(3)
  expect(asked.map(isServer)).toEqual(asked.map((_, at) => at % 4 === 3))
  expect(asked.at(-1)?.atMs).toBeGreaterThan(265_000)
  expect(asked.filter(isServer).length).toBeLessThan(20)
})

test('it asks no server that has left', () => {
  const { newcomer, s1, s2 } = afterShortJoin({ timing: { pushPullIntervalMs: 1e9 } })
  newcomer.core.packet(s1.address, encodeSwim('dead', { node: 's2', incarnation: 1, from: 's2' }))
  expect(newcomer.wait(200_000).asked.map(({ host }) => host)).not.toContain(s2.address.host)
})

test('without a live server, it goes on with other members and takes their answer', () => {
  const { newcomer, old } = afterShortJoin({ timing: { pushPullIntervalMs: 1e9 } })
  for (const node of ['s1', 's2'])
    newcomer.core.packet(old.address, encodeSwim('dead', { node, incarnation: 1, from: node }))
  expect(newcomer.wait(10_000).asked.length).toBeGreaterThan(3)
  expect(newcomer.exchange(old, false).refusal).toBeUndefined()
  expect(newcomer.core.hasWholePool).toBe(true)
})

test('members that have left do not count towards the whole pool', () => {
  const { newcomer, nodes } = afterShortJoin()
  const shrunk = client('shrunk', 11).knows(nodes)
  for (const { name } of nodes.slice(300))
    shrunk.core.packet(shrunk.address, encodeSwim('dead', { node: name, incarnation: 1, from: name }))
  newcomer.exchange(shrunk, false)
  expect(newcomer.core.hasWholePool).toBe(false)
})

test("a pool whose server has the address of ours, but another port, is a stranger's", () => {
  const { newcomer, s1 } = afterShortJoin()
  const stranger = client('stranger', 12).knows([{ ...s1.record, name: 'g1', port: 9301 }])
  expect(newcomer.exchange(stranger, false).refusal).toBe('it knows none of our servers')
})

test('a fetch is no join, which a server would answer in part again', () => {
  const { newcomer } = afterShortJoin()
  expect(newcomer.core.takeEffects().exchanges).toMatchObject([{ join: false }])
})

test('the short answer of a second server is no failure of the fetch', () => {
  const { newcomer, s2 } = afterShortJoin()
  newcomer.exchange(s2, true)
  expect(newcomer.warnings).toEqual([])
})

test('after the fetch, an exchange needs none of our servers, and its failure is not logged as that of a fetch', () => {
  const { newcomer, old } = afterShortJoin()
  newcomer.exchange(old, false)
  expect(newcomer.exchange(client('restarted', 13), false).refusal).toBeUndefined()
  newcomer.core.exchangeFailed(old.address, 'it timed out')
  expect(newcomer.warnings).toEqual([])
})

test('a server answers a fetch in full', () => {
  const { newcomer, s2 } = afterShortJoin()
  newcomer.exchange(s2, false)
  expect([newcomer.core.hasWholePool, newcomer.names.length]).toEqual([true, 601])
})

test('fellow newcomers, restarted or lagging members and strangers do not end the fetch; each cause is logged once', () => {
  const { newcomer, s1, nodes } = afterShortJoin()
  const fellow = client('fellow', 10)
  fellow.exchange(s1, true)
  fellow.knows(nodes)
  const lagging = client('lagging', 11).knows(nodes.slice(0, 500))
  const stranger = client('stranger', 12).knows([recordOf('g1', 5_000, serverTags), ...crowd(700, 1_000)])
  for (const other of [lagging, lagging, client('restarted', 13), stranger, fellow, fellow]) {
    const { refusal } = newcomer.exchange(other, false)
    if (refusal !== undefined) newcomer.core.exchangeFailed(other.address, refusal)
    expect(newcomer.core.hasWholePool).toBe(false)
  }
  expect(newcomer.names).not.toContain('g1')
  expect(newcomer.warnings).toEqual([
    'it knows too few members',
    'it knows none of our servers',
    'it is still fetching the list itself',
  ])
})

test('a server that knows far fewer members is believed only with the next answer', () => {
  const { newcomer, nodes } = afterShortJoin()
  const shrunk = new Agent('s2', 2, serverTags).knows(nodes.slice(0, 100))
  newcomer.exchange(shrunk, false)
  expect(newcomer.core.hasWholePool).toBe(false)
  newcomer.exchange(client('old', 3).knows(nodes.slice(0, 100)), false)
  expect(newcomer.core.hasWholePool).toBe(true)
})

test('members that the newcomer does not admit do not keep it fetching', () => {
  const { newcomer, old } = afterShortJoin({
    refuse: ({ name }) => (name.startsWith('m') ? 'no' : undefined),
  })
  newcomer.exchange(old, false)
  expect(newcomer.core.hasWholePool).toBe(true)
})

test('nor do members that are suspected', () => {
  const { newcomer, old } = afterShortJoin()
  newcomer.exchange(old.knows(crowd(200).map((node) => ({ ...node, state: 1 }))), false)
  expect(newcomer.core.hasWholePool).toBe(true)
})

test('a short answer that arrives after the fetch starts no other, and the server is not sent the pool', () => {
  const { newcomer, s2, old } = afterShortJoin()
  newcomer.exchange(s2, true, () => {
    newcomer.exchange(old, false)
    newcomer.core.takeEffects()
  })
  expect([newcomer.core.hasWholePool, newcomer.wait(0).asked]).toEqual([true, []])
})

test('whoever joins through a newcomer fetches the pool too, or has to wait', () => {
  const { newcomer, old } = afterShortJoin()
  const requests = [client('older', 11, withoutShortJoins), new Agent('s3', 4, serverTags)].flatMap(
    ({ core }) => [true, false].map((join) => readState(core.request(newcomer.address, join))),
  )
  const next = client('next', 10)
  expect(newcomer.core.canAnswer(next.exchange(newcomer, true).request)).toBe(true)
  expect([next.core.hasWholePool, next.core.serf.size]).toEqual([false, 601])
  expect(requests.filter((request) => newcomer.core.canAnswer(request))).toEqual([])
  newcomer.exchange(old, false)
  expect(requests.filter((request) => newcomer.core.canAnswer(request))).toHaveLength(4)
})

test('a member that has the pool sends it only to a server that has failed, or does not offer short joins', () => {
  const { s1, s2, old } = poolOf()
  const { request, answer } = old.exchange(s1, true)
  expect([request.nodes.map(({ name }) => name), answer.nodes.length]).toEqual([['old', 's1', 's2'], 7])
  expect([old.core.hasWholePool, old.wait(0).asked]).toEqual([true, []])
  old.core.packet(s1.address, encodeSwim('dead', { node: 's2', incarnation: 1, from: 's2' }))
  expect(old.exchange(s2, true).request.nodes).toHaveLength(600)
  const older = poolOf(600, { role: 'consul' }, withoutShortJoins)
  expect(older.old.exchange(older.s1, true).request.nodes).toHaveLength(600)
})

test('a request is short from the threshold on', () => {
  const sentIn = ({ old, s1 }: ReturnType<typeof poolOf>) => old.exchange(s1, true).request.nodes.length
  expect([largePoolMin - 1, largePoolMin].map((size) => sentIn(poolOf(size)))).toEqual([largePoolMin - 1, 3])
})

test('a server that has lost the pool is sent all of it after a short request', () => {
  const { old } = poolOf()
  const wiped = new Agent('s1', 1, serverTags)
  old.exchange(wiped, true)
  expect(old.core.takeEffects().exchanges).toEqual([{ to: wiped.address, join: false }])
})

test.each([
  [[], ['after']],
  [['before'], ['after']],
])('with the earlier events %j, the fetch delivers %j', (earlier, delivered) => {
  const { s1, old } = poolOf()
  const fire = (name: string, agents: readonly Agent[]): void => {
    for (const { core } of agents) core.serf.events.fire({ name, payload: none, coalesce: false })
  }
  for (const name of earlier) fire(name, [s1, old])
  const newcomer = client()
  newcomer.exchange(s1, true)
  fire('after', [old])
  newcomer.exchange(old, false)
  expect(newcomer.core.takeEffects().userEvents.map(({ name }) => name)).toEqual(delivered)
})

test('during the fetch, gossip is repeated and suspicions last as in the whole pool', () => {
  const { newcomer, s1 } = afterShortJoin()
  newcomer.core.serf.announceJoin()
  newcomer.core.packet(s1.address, encodeSwim('suspect', { node: 's2', incarnation: 1, from: 'm1' }))
  const { sent } = newcomer.wait(5_000)
  const intents = sent.filter(({ kind, body }) => kind === 'user' && decodeSerf(body)?.kind === 'join')
  const own = sent.filter(({ kind, body }) => kind === 'alive' && body.node === 'new')
  expect([intents.length, own.length]).toEqual([12, 12])
  // In a pool of seven, it would end after 24 s.
  newcomer.wait(50_000)
  expect(newcomer.core.serf.member('s2')?.status).toBe('alive')
})

test('a conflict of names is put to the vote only in the whole pool', () => {
  const { newcomer, s1, old } = afterShortJoin({ nameLost: () => {} })
  const votes = (ms: number): boolean =>
    newcomer.wait(ms).sent.some(({ kind, body }) => kind === 'user' && decodeSerf(body)?.kind === 'query')
  newcomer.core.packet(s1.address, encodeSwim('alive', { ...client('new', 77).record, node: 'new' }))
  expect(votes(25_000)).toBe(false)
  newcomer.exchange(old, false)
  expect(votes(11_000)).toBe(true)
})
