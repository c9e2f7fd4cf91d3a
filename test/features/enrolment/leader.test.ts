import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { hostsPolicyId, operatorAccessorId, replicationAccessorId } from '../../../src/access/built-in.ts'
import { findToken } from '../../../src/access/token-policies.ts'
import { ServerDirectory } from '../../../src/agent/membership/server-directory.ts'
import { anonymousAccessorId } from '../../../src/base/failure.ts'
import { ClusterKey, fingerprintOfKey, newClusterKey } from '../../../src/features/enrolment/cluster-key.ts'
import type { Granted } from '../../../src/features/enrolment/exchange.ts'
import { listedMembers } from '../../../src/features/enrolment/server/listed-members.ts'
import { nextMove, stageOf } from '../../../src/features/enrolment/server/rotation.ts'
import { ServerKeys } from '../../../src/features/enrolment/server/server-keys.ts'
import { expiringInvitations } from '../../../src/features/enrolment/server/sweeper.ts'
import { agentTokens, tokenIn } from '../../../src/features/enrolment/server/tokens.ts'
import type { Security } from '../../../src/features/enrolment/tables.ts'
import { hourMs, place, World, type Host } from './world.ts'

const dayMs = 24 * hourMs
const fleet = { Unlimited: true, Permanent: true, Ephemeral: true }
const grantOf = async (world: World, host: Host) => ((await world.ask(host)) as Granted).grant
const deleteTokens = ({ registry }: World, tokens: string[]) =>
  registry.apply({ type: 'change-access', set: {}, remove: { tokens } })

test('founding opens discovery, and counts as the bootstrap', async () => {
  const { registry, key } = await World.found()
  expect(tokenIn(registry, anonymousAccessorId)?.templatedPolicies).toMatchObject([
    { templateName: 'builtin/dns' },
  ])
  expect(tokenIn(registry, operatorAccessorId)?.secretId).toBe(new ClusterKey(key).token('operator'))
  expect(registry.state.access.bootstrappedAt).toBeGreaterThan(0)
})

test("what agents need comes back, but the operator's token and anonymous discovery stay away", async () => {
  const world = await World.found()
  const host = await world.enrol('web', await world.invite())
  const { registry } = world
  const [before, { token }] = [world.tokens, await grantOf(world, host)]
  const anonymous = { ...tokenIn(registry, anonymousAccessorId)!, templatedPolicies: [] }
  registry.apply({
    type: 'change-access',
    set: { tokens: [anonymous] },
    remove: { policies: [hostsPolicyId] },
  })
  deleteTokens(world, [
    operatorAccessorId,
    replicationAccessorId,
    ...agentTokens(registry).map((each) => each.accessorId),
  ])
  await world.pass()
  expect((await grantOf(world, host)).token).not.toBe(token)
  expect(world.tokens).toEqual(before.filter((description) => !description.includes('operator')))
  expect(registry.state.access.one('policies', hostsPolicyId).run().value?.name).toBe('hosts')
  expect(tokenIn(registry, anonymousAccessorId)?.templatedPolicies).toEqual([])
})

test('hosts never get the unsalted gossip key', async () => {
  const world = await World.found()
  const { gossipKeys } = await grantOf(world, await world.enrol('web', await world.invite()))
  expect(world.keys.keyrings.lan.texts()).toEqual([...gossipKeys, new ClusterKey(world.key).lanKey('dc1')])
})

test('200 ephemeral hosts come and go, and nothing remains', async () => {
  const world = await World.found()
  const invitation = await world.invite(fleet)
  await world.enrol('lasting', await world.invite(), 'failed')
  for (let at = 0; at < 200; at++) {
    await world.enrol(`web-${at}`, invitation, at % 2 ? 'failed' : 'left')
    world.clock.advance(20)
  }
  const back = await world.enrol('back', invitation, 'failed')
  await world.pass()
  world.show(back, 'alive')
  await world.pass(hourMs - 1)
  expect(world.hostTokens).toHaveLength(202)
  world.show(back, 'failed')
  await world.pass(1)
  expect(world.hostTokens).toEqual(['Enrolled host back', 'Enrolled host lasting'])
  expect([world.ledger.hosts.size, world.members.size]).toEqual([2, 2])
})

test('a removal is remembered for 30 days, and a token that a restore brings back is deleted', async () => {
  const world = await World.found()
  const { token } = await grantOf(world, await world.enrol('web', await world.invite()))
  const saved = agentTokens(world.registry).filter(({ secretId }) => secretId === token)
  await world.call('removeHost', 'web')
  expect(world.hostTokens).toEqual([])
  const copy = {
    ...saved[0]!,
    accessorId: world.registry.newId(),
    secretHash: 'copy',
    description: 'Enrolled host copy',
  }
  world.registry.apply({ type: 'change-access', set: { tokens: [...saved, copy] }, remove: {} })
  await world.pass(30 * dayMs)
  expect([world.hostTokens, world.ledger.hosts.size]).toEqual([['Enrolled host copy'], 1])
  await world.pass(1)
  expect([world.ledger.hosts.size, world.ledger.invitations.size]).toEqual([0, 0])
})

test('the catalog sees only servers and enrolled hosts', async () => {
  const world = await World.found()
  const web = await world.enrol('web', await world.invite())
  world.show({ ...web, name: 'stranger' }, 'alive')
  const pool = { ...world.parts.pool, onEvent: () => () => {} }
  const events: string[] = []
  const members = listedMembers(pool, world.parts)
  members.onEvent(({ kind, member }) => events.push(`${kind} ${member.name}`))
  expect(members.members().map(({ name }) => name)).toEqual(['web'])
  await world.call('removeHost', 'web')
  world.clock.advance(200)
  expect([events, members.members(), members.member('web')]).toEqual([['reap web'], [], undefined])
})

test('only a member with the proof of the cluster key counts as a server', async () => {
  const world = await World.found()
  const web = await world.enrol('web', await world.invite())
  const proofOf = (key: string, name: string) => new ClusterKey(key).serverProof(name, web.nodeId)
  const proofs = {
    s2: proofOf(world.key, 's2'),
    copied: proofOf(world.key, 's2'),
    other: proofOf(newClusterKey(), 'other'),
    web: '',
  }
  for (const [name, proof] of Object.entries(proofs))
    world.show({ ...web, name }, 'alive', { role: 'consul', port: '8300', proof })
  const pool = { ...world.parts.pool, onEvent: () => () => {} }
  const servers = new ServerDirectory(world.keys.isServer)
  servers.follow(pool)
  expect(servers.alive().map(({ node }) => node)).toEqual(['s2'])
  expect(
    listedMembers(pool, world.parts)
      .members()
      .map(({ name }) => name),
  ).toEqual(['s2'])
})

test('after a theft, each step of the gossip key waits for the live hosts, but not for long', async () => {
  const world = await World.found()
  const invitation = await world.invite({ Uses: 5 })
  const [web] = [await world.enrol('web', invitation), await world.enrol('off', invitation, 'failed')]
  await world.enrol('stolen', invitation)
  await world.call('removeHost', 'stolen')
  expect(await world.call('removeHost', 'stolen?stolen')).toMatchObject({ InvitationStatus: 'revoked' })
  const [old, next] = world.keys.gossipKeys
  await world.pass()
  expect(world.keys.gossipKeys).toEqual([old, next])
  world.show(web, 'alive', { keys: '2' })
  await world.pass()
  await world.pass()
  await world.pass(179_999)
  expect(world.keys.gossipKeys).toEqual([next, old])
  await world.pass(1)
  expect(world.keys.gossipKeys).toEqual([next])
})

test('the secrets are replaced only when the old cluster key is gone', async () => {
  const world = await World.found()
  const [next, invitation] = [newClusterKey(), await world.invite(fleet)]
  const host = await world.enrol('web', invitation, 'failed')
  const before = await grantOf(world, host)
  const reload = async (keys: string[]) => {
    world.keys.read(keys)()
    for (let passes = 0; passes < 3; passes++) await world.pass()
    return grantOf(world, host)
  }
  expect(() => world.keys.read([next])).toThrow(`uses the key ${before.clusterKey}`)
  const first = await reload([next, world.key])
  expect([first.token, first.authorities.length]).toEqual([before.token, 2])
  expect(tokenIn(world.registry, operatorAccessorId)?.secretId).toBe(
    new ClusterKey(world.key).token('operator'),
  )
  expect(() => world.keys.read([world.key, next])).toThrow('cannot come first again')

  const second = await reload([next])
  expect(new Set([before, first, second].flatMap(({ gossipKeys }) => gossipKeys)).size).toBe(3)
  expect([second.clusterKey, second.authorities.length]).toEqual([fingerprintOfKey(next), 1])
  expect(tokenIn(world.registry, operatorAccessorId)?.secretId).toBe(new ClusterKey(next).token('operator'))
  expect(world.ledger.invitations.get(invitation.id)?.isRevoked).toBe(true)
  const expiryOf = (secret: string) =>
    agentTokens(world.registry).find(({ secretId }) => secretId === secret)?.expiresAtMs
  expect([before.token, second.token].map(expiryOf)).toEqual([world.registry.nowMs() + 600_000, undefined])
  await world.pass()
  expect(expiryOf(before.token)).toBeDefined()
  expect(tokenIn(world.registry, world.ledger.founded.serverToken)).toMatchObject({ expiresAtMs: undefined })
  expect(tokenIn(world.registry, replicationAccessorId)?.secretId).toBe(
    new ClusterKey(next).token('replication'),
  )
  await world.call('removeHost', 'web')
  expect(world.hostTokens).toEqual([])
})

test('what was granted to the tokens of agents outlasts a new cluster key, also while a host is off', async () => {
  const world = await World.found()
  const host = await world.enrol('web', await world.invite(), 'failed')
  const inUse = () =>
    [world.ledger.founded.serverToken, world.ledger.hostNamed('web')!.token].map((id) =>
      tokenIn(world.registry, id)!,
    )
  const granted = inUse().map((token) => ({ ...token, policies: ['granted'], roles: ['role'] }))
  world.registry.apply({ type: 'change-access', set: { tokens: granted }, remove: {} })
  await replaceKey(world, world.key)
  const expiring = agentTokens(world.registry).filter(({ expiresAtMs }) => expiresAtMs)
  deleteTokens(
    world,
    expiring.map(({ accessorId }) => accessorId),
  )
  expect((await grantOf(world, host)).token).toBe(inUse()[1]?.secretId)
  for (const [at, token] of inUse().entries()) {
    expect(token).toMatchObject({ policies: ['granted'], roles: ['role'], expiresAtMs: undefined })
    expect(token.secretId).not.toBe(granted[at]?.secretId)
  }
})

async function replaceKey(world: World, old: string): Promise<string> {
  const next = newClusterKey()
  for (const keys of [[next, old], [next]]) {
    world.keys.read(keys)()
    for (let passes = 0; passes < 3; passes++) await world.pass()
  }
  return next
}

test('each replaced secret keeps its own ten minutes if the key is replaced twice', async () => {
  const world = await World.found()
  const host = await world.enrol('web', await world.invite(), 'failed')
  const expiryOf = (secret: string) => {
    const { registry } = world
    const lookUp = { hashOf: (text: string) => registry.hashOf(text), nowMs: registry.nowMs() }
    const token = findToken(registry.state.access, secret, lookUp)
    return token ? (token.expiresAtMs ?? Infinity) - registry.nowMs() : 0
  }
  const first = await grantOf(world, host)
  const key = await replaceKey(world, world.key)
  const second = await grantOf(world, host)
  await world.pass(60_000)
  await replaceKey(world, key)
  const secrets = [first, second, await grantOf(world, host)].map(({ token }) => token)
  expect(secrets.map(expiryOf)).toEqual([540_000, 600_000, Infinity])
})

test('a host that is replaced just after the key loses its former secret too', async () => {
  const world = await World.found()
  await world.enrol('web', await world.invite(), 'failed')
  await replaceKey(world, world.key)
  await world.enrol('web', await world.invite({ Node: 'web' }))
  expect(world.hostTokens).toHaveLength(1)
})

test('a second theft keeps the gossip keys that agents may still send with', async () => {
  const world = await World.found()
  const invitation = await world.invite({ Uses: 3 })
  for (const name of ['first', 'second', 'late']) await world.enrol(name, invitation)
  await world.call('removeHost', 'first?stolen')
  await world.pass()
  await world.pass(180_000)
  const using = world.keys.gossipKeys
  await world.call('removeHost', 'second?stolen')
  expect([using.length, world.keys.gossipKeys]).toEqual([2, [...using, expect.any(String)]])
})

test('a leader with a wrong clock forgets neither a removal nor an invitation', async () => {
  const world = await World.found()
  await world.enrol('web', await world.invite())
  await world.call('removeHost', 'web')
  world.registry.isClockTrusted = () => false
  await world.pass(400 * dayMs)
  expect([world.ledger.hosts.size, world.ledger.invitations.size]).toEqual([1, 1])
})

test('a server without data certifies neither of its two keys', () => {
  const keys = new ServerKeys(place, { needed: [], replaced: [] }, [newClusterKey(), newClusterKey()])
  expect(keys.current.certificate?.match(/BEGIN/g)).toHaveLength(1)
})

test('a new key below the old one certifies nothing', async () => {
  const { keys, key } = await World.found()
  const { certificate } = keys.current
  keys.read([key, newClusterKey()])()
  expect(keys.current.certificate).toBe(certificate)
})

test('a new server that has the keys in the wrong order never certifies the replaced one', async () => {
  const world = await World.found()
  const next = newClusterKey()
  world.keys.read([next, world.key])()
  for (let passes = 0; passes < 3; passes++) await world.pass()
  const added = new ServerKeys(place, { needed: [], replaced: [] }, [world.key, next])
  added.follow(world.ledger.security)
  const chain = added.current.certificate?.match(/-----BEGIN[^]+?END CERTIFICATE-----/g) ?? []
  expect(chain.map((pem) => new X509Certificate(pem).subject)).toEqual([
    'CN=Proconsul server',
    `CN=Proconsul cluster key ${fingerprintOfKey(next)}`,
  ])
  expect(added.first.fingerprint).toBe(fingerprintOfKey(next))
})

test.each(['removed', 'enrolled since'])(
  'of two hosts with one name, only the %s one is treated as stolen',
  async (which) => {
    const world = await World.found()
    const invitations = [await world.invite(fleet), await world.invite(fleet)] as const
    await world.enrol('web', invitations[0])
    await world.call('removeHost', 'web')
    const namesake = await world.enrol('web', invitations[1])
    const { message } = await world.call<Error>('removeHost', 'web?stolen').catch((error: Error) => error)
    expect([message, world.ledger.founded.generation]).toEqual([expect.stringContaining('several hosts'), 1])

    await world.call('removeHost', `${new RegExp(`(\\S+) \\(${which}`).exec(message)?.[1]}?stolen`)
    const isFormer = which === 'removed'
    expect(invitations.map(({ id }) => world.ledger.invitations.get(id)?.isRevoked)).toEqual([
      isFormer,
      !isFormer,
    ])
    expect(world.hostTokens).toHaveLength(isFormer ? 1 : 0)
    expect((await world.ask(namesake)).kind).toBe(isFormer ? 'granted' : 'removed')
    expect(world.ledger.founded.step).toBe('adding')
  },
)

test('a stolen host that was replaced takes no namesake with its node ID out of gossip', async () => {
  const world = await World.found()
  const stolen = await world.enrol('web', await world.invite(), 'failed')
  await world.ask({ ...stolen, key: 'new' }, await world.invite({ Node: 'web' }))
  await world.call('removeHost', `${stolen.key.slice(0, 12)}?stolen`)
  expect([...world.members.keys()]).toEqual(['web'])
})

test('a removal deletes a token that an operator has edited', async () => {
  const world = await World.found()
  await world.enrol('web', await world.invite())
  const token = tokenIn(world.registry, world.ledger.hostNamed('web')!.token)!
  world.registry.apply({
    type: 'change-access',
    set: { tokens: [{ ...token, nodeIdentities: [] }] },
    remove: {},
  })
  await world.call('removeHost', 'web')
  expect(world.hostTokens).toEqual([])
})

// Each report is "KEYS/NEEDED". An empty one is a server or a datacenter that does not answer.
test.each([
  ['old', ['old/old', ''], 'settled', undefined],
  ['old', ['new old/old', 'old/old'], 'adding', undefined],
  ['old', ['new old/old', ''], 'adding', undefined],
  ['old', ['new old/old', 'old new/old'], 'adding', undefined],
  ['old', ['new old/old', 'new old/old'], 'adding', 'move gossip'],
  ['new', ['new old/new', 'new old/old new'], 'adding', undefined],
  ['new', ['new old/new', 'new old/new'], 'added', undefined],
  ['new', ['new/new', 'new old/new'], 'removing', undefined],
  ['new', ['new/new', ''], 'removing', undefined],
  ['new', ['new/new', 'new/new'], 'removing', 'replace secrets'],
])(
  'with gossip on the %s key and the reports %j, the stage is %s, and the move %s',
  (gossip, texts, stage, move) => {
    const row = {
      clusterKey: 'old',
      step: 'settled',
      gossipKeys: [{ clusterKey: gossip, salt: '' }],
    } as unknown as Security
    const reports = texts.map((text) => {
      const [keys = [], needed = []] = text.split('/').map((part) => part.match(/\w+/g) ?? [])
      return { keys, needed }
    })
    expect([stageOf(row, reports), nextMove(row, reports[0]?.keys[0] ?? '', reports)]).toEqual([stage, move])
  },
)

test('only an invitation that was meant to last warns, in its last week', async () => {
  const world = await World.found()
  await Promise.all([world.invite(), world.invite(fleet)])
  const { id } = await world.invite({ Uses: 9, TTL: '240h' })
  const warningAfter = (ms: number) =>
    expiringInvitations(world.ledger.invitations.all(), world.registry.nowMs() + ms).map(
      ({ message }) => message,
    )
  expect([0, 3 * dayMs - 1, 10 * dayMs].flatMap(warningAfter)).toEqual([])
  expect(warningAfter(3 * dayMs)).toEqual([expect.stringMatching(`^invitation ${id} expires at`)])
})
