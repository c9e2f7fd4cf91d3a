import { expect, test } from 'vitest'
import type { Answer } from '../../../src/features/enrolment/exchange.ts'
import { healthCheck } from '../../../src/state/catalog/serf-health.ts'
import type { LocalRegistry } from '../../support/local-registry.ts'
import { hourMs, newHost, outcomeOf, World, type Host } from './world.ts'

const fleet = { Unlimited: true, TTL: '24h', Ephemeral: true, NodePrefix: 'web-' }

function register(
  { registry }: { registry: LocalRegistry },
  name: string,
  { id = '', hasAgent = false } = {},
): void {
  const node = { id, name, address: '10.0.0.9', taggedAddresses: undefined, meta: undefined }
  const checks = hasAgent ? [healthCheck(true)] : []
  registry.apply({ type: 'register', node, skipNodeUpdate: false, service: undefined, checks })
}

async function forgotten(world: World, terms: object = fleet): Promise<Host> {
  const host = await world.enrol('web-1', await world.invite(terms), 'failed')
  await world.pass()
  await world.pass(hourMs)
  expect(world.ledger.hosts.size).toBe(0)
  return host
}

const firstInvitation = ({ ledger }: World): string => ledger.invitations.all()[0]?.id ?? ''

/** Each prepares the cluster, and returns the request. */
type Case = (world: World) => Promise<() => Promise<Answer>>

const applying =
  (name: string, terms: object = {}, prepare: (world: World) => unknown = () => {}): Case =>
  async (world) => {
    const invitation = await world.invite(terms)
    await prepare(world)
    return () => world.ask(newHost(name), invitation)
  }

const besideWeb = async (world: World) => world.enrol('web', await world.invite())

const declined: [string, RegExp, Case][] = [
  ['no invitation', /^unknown/, async (world) => () => world.ask(newHost('web'))],
  [
    'an expired invitation',
    /^refused: .* is expired/,
    applying('web', {}, ({ clock }) => clock.advance(hourMs)),
  ],
  [
    'a revoked one',
    /^refused: .* is revoked/,
    applying('web', {}, (world) => world.call('revokeInvitation', firstInvitation(world))),
  ],
  [
    'a used one',
    /^refused: .* is used up; create another/,
    async (world) => {
      const invitation = await world.invite()
      await world.enrol('first', invitation)
      return () => world.ask(newHost('web'), invitation)
    },
  ],
  ['another name than -node', /is for db, not web/, applying('web', { Node: 'db' })],
  ['another prefix', /is for db-…, not web/, applying('web', { NodePrefix: 'db-' })],
  ['a name with a control character', /printable/, applying('web\n')],
  ['a name that no path can hold', /not only dots/, applying('..')],
  // The log would store another name, which a second host may have.
  ['a name with half a character', /printable/, applying('web\ud800')],
  ["a host's name in other case", /taken.*host remove WEB.*-node=WEB/, applying('WEB', {}, besideWeb)],
  ["a server's name, even with -node", /name of a server/, applying('S1', { Node: 's1' })],
  ["an external node's name", /taken.*deregister/, applying('db', {}, (world) => register(world, 'db'))],
  [
    "an external node's name and ID",
    /taken/,
    async (world) => {
      const [host, invitation] = [newHost('db'), await world.invite()]
      register(world, 'db', { id: host.nodeId })
      return () => world.ask(host, invitation)
    },
  ],
  [
    "an external node's ID, whose node it would replace",
    /db has its node ID/,
    async (world) => {
      const [host, invitation] = [newHost('web'), await world.invite({ Node: 'web' })]
      register(world, 'db', { id: host.nodeId })
      return () => world.ask(host, invitation)
    },
  ],
  [
    "an external node's name in another namespace",
    /taken.*deregister/,
    applying('db', {}, ({ others }) => register({ registry: others.get('team')! }, 'db')),
  ],
  [
    'a node that the leader is about to remove',
    /^later/,
    applying('db', {}, (world) => register(world, 'db', { hasAgent: true })),
  ],
  [
    "a host's node ID",
    /web has its node ID/,
    async (world) => {
      const [{ nodeId }, invitation] = [await besideWeb(world), await world.invite()]
      return () => world.ask({ ...newHost('db'), nodeId }, invitation)
    },
  ],
  [
    "a host's key under another name",
    /enrolled as web.*empty its data directory/,
    async (world) => {
      const host = await besideWeb(world)
      return () => world.ask({ ...host, name: 'db' })
    },
  ],
  [
    "a host's key with another node ID",
    /enrolled as web.*empty its data directory/,
    async (world) => {
      const host = await besideWeb(world)
      return () => world.ask({ ...host, nodeId: newHost('web').nodeId })
    },
  ],
  [
    "a dead host's name, with its invitation that is not ephemeral",
    /taken/,
    async (world) => {
      const invitation = await world.invite({ Uses: 2 })
      await world.enrol('web', invitation, 'failed')
      return () => world.ask(newHost('web'), invitation)
    },
  ],
  [
    'a forgotten host from -node, whose name another has taken',
    /taken/,
    async (world) => {
      const host = await forgotten(world, { Ephemeral: true, Node: 'web-1' })
      await world.enrol('web-1', await world.invite())
      return () => world.ask(host)
    },
  ],
  [
    'a removed host, even with a new invitation',
    /^removed/,
    async (world) => {
      const [host, invitation] = [await besideWeb(world), await world.invite()]
      await world.call('removeHost', 'WEB')
      return () => world.ask(host, invitation)
    },
  ],
  [
    'a removed host that restarts with a new key and its old invitation',
    /cannot return with invitation/,
    async (world) => {
      const invitation = await world.invite({ Uses: 5 })
      const { nodeId } = await world.enrol('web', invitation)
      await world.call('removeHost', 'web')
      return () => world.ask({ ...newHost('web'), nodeId }, invitation)
    },
  ],
  [
    'a host that -node has replaced',
    /^removed/,
    async (world) => {
      const host = await besideWeb(world)
      await world.enrol('web', await world.invite({ Node: 'web' }))
      return () => world.ask(host)
    },
  ],
  [
    "a living ephemeral host's name",
    /^later: another host named web-1/,
    async (world) => {
      const invitation = await world.invite(fleet)
      await world.enrol('web-1', invitation)
      return () => world.ask(newHost('web-1'), invitation)
    },
  ],
  [
    'the name of an ephemeral host that has not joined yet',
    /^later/,
    async (world) => {
      const invitation = await world.invite(fleet)
      await world.ask(newHost('web-1'), invitation)
      return () => world.ask(newHost('web-1'), invitation)
    },
  ],
  [
    "a dead host's name, from another fleet",
    /taken/,
    applying('web-1', fleet, async (world) => world.enrol('web-1', await world.invite(fleet), 'failed')),
  ],
  [
    'a forgotten host whose invitation was revoked',
    /^unknown/,
    async (world) => {
      const host = await forgotten(world)
      await world.call('revokeInvitation', firstInvitation(world))
      return () => world.ask(host)
    },
  ],
  ...(['key', 'name'] as const).map((field): [string, RegExp, Case] => [
    `a forgotten host's voucher with another ${field}`,
    /^unknown/,
    async (world) => {
      const host = await forgotten(world)
      return () => world.ask({ ...host, [field]: 'web-2' })
    },
  ]),
  [
    'a removed ephemeral host after a year',
    /^removed/,
    async (world) => {
      const host = await world.enrol('web-1', await world.invite(fleet))
      await world.call('removeHost', 'web-1')
      await world.pass(365 * 24 * hourMs)
      return () => world.ask(host)
    },
  ],
  [
    'a follower',
    /^later: this server is not the leader/,
    applying('web', {}, ({ registry }) => (registry.leaderId = 's2')),
  ],
]

test.each(declined)('%s is declined without a write', async (_, expected, prepare) => {
  const world = await World.found()
  const ask = await prepare(world)
  const { index } = world.registry
  expect(outcomeOf(await ask())).toMatch(expected)
  expect(world.registry.index).toBe(index)
})

const admitted: [string, Case][] = [
  ['a name with capitals and dots', applying('IP-10-0-0-4.internal')],
  ['a prefix in other case', applying('WEB-1', fleet)],
  ['a reinstalled host with -node', applying('web', { Node: 'WEB' }, besideWeb)],
  ["an external node's name with -node", applying('db', { Node: 'db' }, (world) => register(world, 'db'))],
  [
    "a removed host's name",
    applying('web', {}, (world) => besideWeb(world).then(() => world.call('removeHost', 'web'))),
  ],
  [
    "a dead host's name in its fleet",
    async (world) => {
      const invitation = await world.invite(fleet)
      await world.enrol('web-1', invitation, 'failed')
      return () => world.ask(newHost('web-1'), invitation)
    },
  ],
  [
    'a forgotten host, long after its invitation was used up and has expired',
    async (world) => {
      const host = await forgotten(world, { Ephemeral: true })
      await world.pass(400 * 24 * hourMs)
      return () => world.ask(host)
    },
  ],
]

test.each(admitted)('%s enrols, in one entry', async (_, prepare) => {
  const world = await World.found()
  const ask = await prepare(world)
  const { index } = world.registry
  expect(outcomeOf(await ask())).toBe('granted')
  expect([world.registry.index, world.hostTokens.length]).toEqual([index + 1, 1])
  expect(world.ledger.hosts.all().filter(({ removedAt }) => !removedAt)).toHaveLength(1)
})

test('a stranger learns nothing, and causes neither a write nor a question to the leader', async () => {
  const world = await World.found()
  const invitation = await world.invite()
  world.clock.advance(hourMs)
  const before = [world.registry.index, world.registry.barriers.length]
  const claims = [
    { ...invitation, secret: 'wrong' },
    { ...invitation, secret: '' },
    { id: 'none', secret: '' },
  ]
  const answers = await Promise.all(claims.map((claim) => world.ask(newHost('s1'), claim)))
  expect(answers).toEqual(
    claims.map(() => ({ kind: 'unknown', reason: expect.not.stringContaining('expired') })),
  )
  expect([world.registry.index, world.registry.barriers.length]).toEqual(before)
})

test('a server without a leader refuses nobody, and still renews', async () => {
  const world = await World.found()
  const host = await besideWeb(world)
  world.registry.knownLeader = false
  expect(await world.ask(newHost('db'))).toMatchObject({ kind: 'later' })
  expect(await world.ask(host)).toMatchObject({ kind: 'granted', isStale: true })
})

test('of twenty hosts that race for five uses, five enrol', async () => {
  const world = await World.found()
  const invitation = await world.invite({ Uses: 5 })
  const answers = await Promise.all(
    Array.from({ length: 20 }, (_, at) => world.ask(newHost(`h${at}`), invitation)),
  )
  expect([answers.filter(({ kind }) => kind === 'granted').length, world.hostTokens.length]).toEqual([5, 5])
})

test('the leader enrols fifty hosts a second', async () => {
  const world = await World.found()
  const invitation = await world.invite({ Uses: 100 })
  const burst = async (prefix: string) => {
    const answers = await Promise.all(
      Array.from({ length: 60 }, (_, at) => world.ask(newHost(prefix + at), invitation)),
    )
    return answers.filter(({ kind }) => kind === 'granted').length
  }
  expect(await burst('a')).toBe(50)
  world.clock.advance(200)
  expect(await burst('b')).toBe(10)
})

test('a retry gets the same answer, and consumes nothing, even after the expiry', async () => {
  const world = await World.found()
  const [host, invitation] = [newHost('web'), await world.invite({ Uses: 2 })]
  const first = await world.ask(host, invitation)
  world.clock.advance(hourMs)
  expect(await world.ask(host, invitation)).toEqual({ ...first, nowMs: expect.any(Number) })
  expect(world.ledger.invitations.get(invitation.id)?.used).toBe(1)
})

test('a decision that another change has overtaken is not applied', async () => {
  const world = await World.found()
  const revision = world.ledger.founded.modifyIndex
  const { id } = await world.invite()
  const { result } = world.registry.apply({
    type: 'change-enrolment',
    revision,
    remove: { invitations: [id] },
  })
  expect([result, world.ledger.invitations.size]).toEqual([{ done: false }, 1])
})

test.each([
  [{ Unlimited: true }, 'needs an explicit end'],
  [{ Unlimited: true, Uses: 2, TTL: '1h' }, 'give one of them'],
  [{ Permanent: true, TTL: '1h' }, 'does not go with Permanent'],
  [{ Node: 'a', NodePrefix: 'b' }, 'give one of them'],
  [{ Policies: ['none'] }, 'there is no policy "none"'],
])('an invitation with %j is refused', async (terms, message) => {
  await expect((await World.found()).invite(terms)).rejects.toThrow(message)
})

test('at the limit, an invitation replaces one that has ended, but none in use', async () => {
  const world = await World.found()
  const first = await world.invite()
  const row = world.ledger.invitations.get(first.id)!
  const invitations = Array.from({ length: 999 }, (_, at) => ({
    ...row,
    id: String(at),
    expiresAt: undefined,
  }))
  await world.ledger.change(() => ({ invitations }))
  await expect(world.invite()).rejects.toThrow('1000 invitations in use')
  world.clock.advance(hourMs)
  await world.invite()
  expect([world.ledger.invitations.size, world.ledger.invitations.get(first.id)]).toEqual([1_000, undefined])
})
