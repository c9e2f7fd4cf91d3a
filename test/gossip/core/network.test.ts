/** Whole pools in memory. Times are those of the simulated clock, so nothing here depends on the machine. */
import { describe, expect, test } from 'vitest'
import { nodeStateOf } from '../../../src/gossip/core/state-encoder.ts'
import type { PoolMember, PoolSettings } from '../../../src/gossip/ports.ts'
import { peerStates } from '../../../src/gossip/wire/swim-messages.ts'
import { Network, statusOf, type Host } from '../support/network.ts'
import { ifFull } from '../../support/full.ts'

const seeds = [1, ...ifFull(2, 3)]

function eventsAbout(hosts: readonly Host[], kind: string): string[] {
  return hosts.flatMap((host) =>
    host.events.filter((event) => event.kind === kind).map((event) => event.member.name),
  )
}

function suspects(host: Host, other: Host): boolean {
  const record = host.core.serf.swim
    .peers()
    .map(nodeStateOf)
    .find(({ name }) => name === other.name)
  return record !== undefined && peerStates[record.state] === 'suspect'
}

describe.each(seeds)('with seed %i', (seed) => {
  test('30 members that join through one of them all learn of each other', () => {
    const network = new Network(seed)
    const hosts = network.grow(30)
    const knowAll = (): boolean => hosts.every((host) => host.core.serf.members().length === hosts.length)
    // Gossip alone may miss a member. The first exchange of states, within half a minute, repairs that.
    expect(network.run(60_000, knowAll)).toBeLessThan(60_000)
    for (const { name } of hosts) expect(network.opinions(name)).toEqual(['alive'])
  })

  test('a killed member is soon failed everywhere, and no other member is', () => {
    const network = new Network(seed)
    const hosts = network.grow(20)
    network.run(10_000)
    const victim = hosts[7] as Host
    victim.state = 'dead'
    const tookMs = network.run(20_000, () => network.opinions(victim.name).join() === 'failed')
    expect(tookMs).toBeLessThan(12_000)
    network.run(30_000)
    expect(new Set(eventsAbout(hosts, 'failed'))).toEqual(new Set([victim.name]))
  })

  test.each([3, 5])('in a pool of %i, a killed member is failed after about six seconds', (count) => {
    const network = new Network(seed)
    const hosts = network.grow(count)
    network.run(10_000)
    const victim = hosts[1] as Host
    victim.state = 'dead'
    expect(network.run(20_000, () => network.opinions(victim.name).join() === 'failed')).toBeLessThan(8_000)
  })

  test('a member that was paused for a few seconds refutes the suspicion', () => {
    const network = new Network(seed)
    const hosts = network.grow(20)
    network.run(10_000)
    const sleeper = hosts[3] as Host
    sleeper.state = 'paused'
    expect(network.run(30_000, () => hosts.some((host) => suspects(host, sleeper)))).toBeLessThan(30_000)
    network.run(1_000)
    sleeper.state = 'up'
    network.run(30_000)
    expect(eventsAbout(hosts, 'failed')).toEqual([])
    expect(sleeper.core.serf.swim.self.incarnation).toBeGreaterThan(1)
  })

  test('a member that was paused for a minute returns without suspecting the others', () => {
    const network = new Network(seed)
    const hosts = network.grow(10)
    network.run(10_000)
    const sleeper = hosts[3] as Host
    sleeper.state = 'paused'
    network.run(60_000)
    expect(network.opinions(sleeper.name)).toEqual(['failed'])
    sleeper.state = 'up'
    network.run(40_000, () => network.opinions(sleeper.name).join() === 'alive')
    expect(network.opinions(sleeper.name)).toEqual(['alive'])
    expect(eventsAbout([sleeper], 'failed')).toEqual([])
  })

  test('a leaving member is known to be leaving before it stops, and never counts as failed', () => {
    const network = new Network(seed)
    const hosts = network.grow(30)
    network.run(5_000)
    const leaver = hosts[11] as Host
    let left = false
    leaver.core.serf.leave(() => (left = true))
    expect(network.run(10_000, () => left)).toBeLessThanOrEqual(3_100)
    leaver.state = 'dead'
    expect(network.opinions(leaver.name)).not.toContain('alive')
    network.run(30_000)
    expect(network.opinions(leaver.name)).toEqual(['left'])
    expect(eventsAbout(hosts, 'failed')).toEqual([])
  })

  test('no live member is failed when a tenth of the packets is lost', () => {
    const network = new Network(seed)
    const hosts = network.grow(20)
    network.conditions.loss = 0.1
    network.run(60_000)
    expect(eventsAbout(hosts, 'failed')).toEqual([])
    for (const { name } of hosts) expect(network.opinions(name)).toEqual(['alive'])
  })

  test('a member that restarts at another address before its failure is detected takes over its name', () => {
    const network = new Network(seed)
    const hosts = network.grow(5)
    network.run(10_000)
    const old = hosts[2] as Host
    old.state = 'dead'
    network.run(500)
    const fresh = network.add(old.name)
    network.join(fresh, hosts[0] as Host)
    const moved = (host: Host): boolean =>
      host.core.serf.members().some(({ name, host: at }) => name === old.name && at === fresh.address.host)
    const tookMs = network.run(20_000, () => hosts.every((host) => host === old || moved(host)))
    expect(tookMs).toBeLessThan(3_000)
    network.run(30_000)
    expect(network.opinions(old.name)).toEqual(['alive'])
    expect(hosts.every((host) => host === old || moved(host))).toBe(true)
  })
})

test('the first holder of a name keeps it while it responds', () => {
  const network = new Network(4)
  const hosts = network.grow(4)
  network.run(5_000)
  const twin = network.add('n2')
  network.join(twin, hosts[0] as Host)
  network.run(60_000)
  const seen = hosts.map((host) => host.core.serf.members().find(({ name }) => name === 'n2')?.host)
  expect(new Set(seen)).toEqual(new Set([hosts[1]?.address.host]))
})

test('a forced leave changes a failed member to left, and with prune removes it', () => {
  const network = new Network(5)
  const hosts = network.grow(6)
  network.run(5_000)
  const [first, , victim] = hosts as [Host, Host, Host]
  victim.state = 'dead'
  network.run(20_000, () => network.opinions(victim.name).join() === 'failed')
  let done = 0
  first.core.serf.forceLeave({ name: victim.name, prune: false }, () => done++)
  network.run(3_000)
  expect(network.opinions(victim.name)).toEqual(['left'])
  first.core.serf.forceLeave({ name: victim.name, prune: true }, () => done++)
  network.run(3_000)
  expect(network.opinions(victim.name)).toEqual(['unknown'])
  expect(done).toBe(2)
})

test('a member that joins hears of those that failed before, and later of their removal', () => {
  const network = new Network(5)
  const [first, victim] = network.grow(2) as [Host, Host]
  network.run(5_000)
  victim.state = 'dead'
  network.run(120_000)
  const late = network.add('late')
  network.join(late, first)
  network.run(600_000)
  expect([...late.core.serf.rumors()]).toEqual([[victim.name, 'present']])
  first.core.serf.forceLeave({ name: victim.name, prune: true }, () => {})
  network.run(600_000)
  expect([...late.core.serf.rumors()]).toEqual([[victim.name, 'left']])
})

test('a live member overrules a forced leave', () => {
  const network = new Network(6)
  const hosts = network.grow(4)
  network.run(5_000)
  hosts[0]?.core.serf.forceLeave({ name: 'n3', prune: false }, () => {})
  network.run(5_000)
  expect(network.opinions('n3')).toEqual(['alive'])
})

test('a live member also overrules a forced leave that it missed, or its next failure would count as a leave', () => {
  const network = new Network(6)
  const [first, second, third] = network.grow(3) as [Host, Host, Host]
  network.run(5_000)
  for (const host of [first, second]) network.cut(host, third)
  first.core.serf.forceLeave({ name: third.name, prune: false }, () => {})
  network.run(5_000)
  expect(statusOf(second, third.name)).toBe('leaving')
  network.run(120_000, () => network.opinions(third.name).join() === 'alive')
  expect(network.opinions(third.name)).toEqual(['alive'])
})

test('a member that reconnects overrules a forced leave that it missed', () => {
  const network = new Network(6)
  const [first, second] = network.grow(2) as [Host, Host]
  network.run(5_000)
  network.cut(first, second)
  first.core.serf.forceLeave({ name: second.name, prune: false }, () => {})
  expect(statusOf(first, second.name)).toBe('leaving')
  network.reconnect(second, first)
  network.run(500)
  expect(statusOf(first, second.name)).toBe('alive')
})

test('a member that left may return with its name, also at its old address', () => {
  const network = new Network(7)
  const hosts = network.grow(4)
  network.run(5_000)
  const leaver = hosts[3] as Host
  leaver.core.serf.leave(() => (leaver.state = 'dead'))
  network.run(5_000, () => leaver.state === 'dead')
  network.join(network.add(leaver.name), hosts[0] as Host)
  network.run(5_000)
  expect(network.opinions(leaver.name)).toEqual(['alive'])
})

test('the record of an earlier leave does not remove a member that has returned unaware of it', () => {
  const network = new Network(7)
  const [witness, leaver] = network.grow(2) as [Host, Host]
  network.run(5_000)
  leaver.core.serf.leave(() => (leaver.state = 'dead'))
  network.run(5_000)
  const newcomer = network.add('newcomer')
  network.join(network.add(leaver.name), newcomer)
  network.run(5_000)
  network.join(newcomer, witness)
  network.run(90_000)
  expect(newcomer.events.filter(({ kind }) => kind === 'leave' || kind === 'failed')).toEqual([])
  expect(network.opinions(leaver.name)).toEqual(['alive'])
})

test('a member that is wrongly taken to be leaving refutes that, so its crash is a failure', () => {
  const network = new Network(7)
  const [witness, leaver] = network.grow(2) as [Host, Host]
  network.run(5_000)
  const clocks = witness.core.serf.clocks()
  leaver.core.serf.leave(() => (leaver.state = 'dead'))
  network.run(5_000)
  const [first, second, returned] = ['s1', 's2', leaver.name].map((name) => network.add(name)) as [
    Host,
    Host,
    Host,
  ]
  for (const server of [first, second]) server.core.serf.resume(clocks)
  // It returns through a server that missed its leave, so its join has the Lamport time of that leave.
  network.join(returned, first)
  network.run(3_000)
  network.join(witness, second)
  network.run(3_000)
  network.join(second, first)
  expect(statusOf(second, leaver.name)).toBe('leaving')
  network.run(50_000)
  expect(network.opinions(leaver.name)).toEqual(['alive'])
  returned.state = 'dead'
  network.run(30_000)
  expect(network.opinions(leaver.name)).toEqual(['failed'])
})

test('a forced leave holds for a dead member, however long its failure goes unnoticed', () => {
  const network = new Network(7)
  const timing = { suspicionMult: 100 }
  const [first, dead] = ['first', 'dead'].map((name) => network.add(name, { timing })) as [Host, Host]
  network.join(dead, first)
  network.run(5_000)
  dead.state = 'dead'
  first.core.serf.forceLeave({ name: dead.name, prune: false }, () => {})
  network.run(90_000)
  expect(statusOf(first, dead.name)).toBe('leaving')
  network.run(60_000)
  expect(statusOf(first, dead.name)).toBe('left')
})

test('a leave that arrives only in a state exchange soon takes effect, also at others that missed it', () => {
  const network = new Network(7)
  const [witness, leaver, ...others] = network.grow(10) as [Host, Host, ...Host[]]
  const deaf = others.slice(0, 3)
  network.run(5_000)
  for (const host of deaf) host.state = 'dead'
  leaver.core.serf.leave(() => (leaver.state = 'dead'))
  network.run(3_000)
  for (const host of deaf) host.state = 'up'
  network.run(10)
  network.reconnect(deaf[0] as Host, witness)
  network.run(3_000)
  expect(network.opinions(leaver.name)).toEqual(['left'])
  expect(eventsAbout(deaf, 'failed')).toEqual([])
})

test('repeating a leave does not make it newer, or a member that returns would still be leaving', () => {
  const network = new Network(7)
  const [first, , , leaver] = network.grow(4) as [Host, Host, Host, Host]
  network.run(5_000)
  leaver.core.serf.leave(() => (leaver.state = 'dead'))
  network.run(5_000)
  const { member } = first.core.serf.clocks()
  network.run(600_000)
  expect(first.core.serf.clocks().member).toBe(member)
})

test('a failed member is contacted again when it becomes reachable, without a join', () => {
  const network = new Network(8)
  const hosts = network.grow(2)
  network.run(5_000)
  const lost = hosts[1] as Host
  lost.state = 'paused'
  network.run(120_000)
  expect(statusOf(hosts[0] as Host, lost.name)).toBe('failed')
  lost.inbox.length = 0
  lost.state = 'up'
  network.run(600_000, () => network.opinions(lost.name).join() === 'alive')
  expect(network.opinions(lost.name)).toEqual(['alive'])
})

test('failed and left members are removed after their timeouts, or after their own if they set one', () => {
  const network = new Network(9)
  const timing = { reconnectTimeoutMs: 100_000, tombstoneTimeoutMs: 100_000 }
  const watcher = network.add('watcher', { timing })
  const hosts = [network.add('lasting'), network.add('brief', { tags: { rc_tm: '30s' } })]
  for (const host of hosts) network.join(host, watcher)
  network.run(3_000)
  for (const host of hosts) host.state = 'dead'
  network.run(65_000)
  expect(hosts.map(({ name }) => statusOf(watcher, name))).toEqual(['failed', 'unknown'])
  network.run(80_000)
  expect(hosts.map(({ name }) => statusOf(watcher, name))).toEqual(['unknown', 'unknown'])
  expect(eventsAbout([watcher], 'reap')).toEqual(['brief', 'lasting'])
})

test('a pool that refuses us is not joined, and does not learn of us', () => {
  const network = new Network(10)
  const refuse = (member: { tags: Readonly<Record<string, string>> }): string | undefined =>
    member.tags['dc'] === 'dc1' ? undefined : `it belongs to datacenter ${member.tags['dc']}`
  const [one, two] = [
    network.add('one', { tags: { dc: 'dc1' }, refuse }),
    network.add('two', { tags: { dc: 'dc2' } }),
  ]
  expect(network.join(one, two)).toBe('two cannot be admitted: it belongs to datacenter dc2')
  network.join(two, one)
  network.run(5_000)
  expect(one.core.serf.members().map(({ name }) => name)).toEqual(['one'])
})

test('a join that would combine incompatible pools fails on both sides', () => {
  const network = new Network(12)
  const refuseUnion: PoolSettings['refuseUnion'] = (theirs, ours) => {
    const twin = theirs.find(({ tags }) => ours.some((own) => own.tags['id'] === tags['id']))
    return twin && `${twin.name} is already present`
  }
  const [one, two, copy] = ['one', 'two', 'copy'].map((name) =>
    network.add(name, { refuseUnion, tags: { id: name === 'copy' ? 'two' : name } }),
  ) as [Host, Host, Host]
  expect(network.join(two, one)).toBeUndefined()
  network.run(3_000)
  expect(network.join(copy, one)).toBe('two is already present')
  network.run(5_000)
  for (const { name } of [one, two]) expect(statusOf(copy, name)).toBe('unknown')
  for (const host of [one, two]) expect(statusOf(host, copy.name)).toBe('unknown')
})

test('whether two pools may be combined is decided with all of their members, including those that are refused', () => {
  const network = new Network(13)
  const owners = (members: readonly PoolMember[]): string =>
    [...new Set(members.flatMap(({ tags }) => tags['owner'] ?? []))].join()
  const add = (name: string, owner?: string): Host => {
    const refuse = ({ tags }: PoolMember): string | undefined =>
      owner && tags['owner'] && tags['owner'] !== owner ? 'it has another owner' : undefined
    const refuseUnion: PoolSettings['refuseUnion'] = (theirs, ours) =>
      owners(theirs) && owners(ours) && owners(theirs) !== owners(ours)
        ? 'they have another owner'
        : undefined
    return network.add(name, { refuse, refuseUnion, tags: owner ? { owner } : {} })
  }
  const [one, guest, other] = [add('one', 'x'), add('guest'), add('other', 'y')]
  expect(network.join(guest, one)).toBeUndefined()
  network.run(3_000)
  expect(network.join(other, one)).toBe('they have another owner')
  expect(network.join(other, guest)).toBe('they have another owner')
  network.run(5_000)
  expect(statusOf(other, guest.name)).toBe('unknown')
  for (const host of [one, guest]) expect(statusOf(host, other.name)).toBe('unknown')
})

test('new tags reach every member', () => {
  const network = new Network(11)
  const hosts = network.grow(12)
  network.run(3_000)
  hosts[5]?.core.serf.setTags({ role: 'fresh' })
  const tagsSeen = (): string[] =>
    hosts.map((host) => host.core.serf.members().find(({ name }) => name === 'n6')?.tags['role'] ?? '')
  network.run(5_000, () => tagsSeen().every((role) => role === 'fresh'))
  expect(new Set(tagsSeen())).toEqual(new Set(['fresh']))
})
