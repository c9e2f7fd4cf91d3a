/** Merged pools, copies and wiped servers, by docs/recovery.md. */
import { expect } from 'vitest'
import { ip, type Agent, type Procedure, type Site } from './site.ts'

/** A host of the older cluster `test` dies, and a new host of `live` gets its address. */
export async function mergePools(site: Site): Promise<Record<'test' | 'tester' | 'live' | 'app', Agent>> {
  const test = site.single('test', 1).start()
  const gone = site.client('gone', 3, [1]).start()
  await gone.write('test')
  const live = site.single('live', 2).start()
  await live.write('live')
  gone.machine.powerOff()
  await test.hasNodes('test')
  const app = site.client('app', 3, [2]).start()
  await app.reads('live')
  const tester = site.client('tester', 4, [1]).start()
  await Promise.all([test.raises('two-clusters'), live.raises('two-clusters')])
  await app.hasMembers('app live test tester')
  await Promise.all([live.hasNodes('app live'), test.hasNodes('test tester')])
  return { test, tester, live, app }
}

export const twoClusters: Readonly<Record<string, Procedure>> = {
  async 'in a merged pool, a client waits for its own server across a restart, until join moves it'(site) {
    const { test, live, app } = await mergePools(site)
    await live.stop()
    await app.raises('cluster-unreachable')
    await app.stop()
    await app.start().raises('cluster-unreachable')
    expect(await app.read()).toBe('No known Consul servers')
    live.start()
    await app.reads('live')
    await app.ask('PUT', `agent/join/${ip(1)}`)
    expect(await app.read()).toBe('test')
    await Promise.all([test.hasNodes('app test tester'), live.hasNodes('live')])
  },

  async 'the steps of the manual separate two merged pools, and both clusters keep serving'(site) {
    const { test, tester, live, app } = await mergePools(site)
    const { world } = site
    const rules = [test, tester].flatMap(({ machine: a }) =>
      [live, app].flatMap(({ machine: b }) => [world.network.cut(a, b), world.network.cut(b, a)]),
    )
    await world.sleep(120_000)
    for (const agent of [app, live, tester, test])
      for (const { Name, Status } of await agent.json<{ Name: string; Status: number }[]>('agent/members'))
        if (Status === 4) await agent.ask('PUT', `agent/force-leave/${Name}?prune`)
    expect([await app.read(), await tester.read()]).toEqual(['live', 'test'])
    await world.sleep(60_000)
    for (const remove of rules) remove()
    await app.stop()
    app.start()
    // Two rounds of reconnects and exchanges of state.
    await world.sleep(70_000)
    await Promise.all([
      app.hasMembers('app live'),
      tester.hasMembers('test tester'),
      app.reads('live'),
      tester.reads('test'),
    ])
    expect([await live.conditions(), await test.conditions()]).toEqual([[], []])
  },

  async 'a client with changed join settings merges no pools, and moves after it has left'(site) {
    const [one, two] = [site.single('one', 1).start(), site.single('two', 2).start()]
    await Promise.all([one.write('one'), two.write('two')])
    const bystander = site.client('bystander', 3, [1]).start()
    const app = site.client('app', 4, [1]).start()
    await one.hasNodes('app bystander one')
    await site.world.sleep(3_000)
    await app.stop()
    // Its former pool must answer first.
    const mend = site.world.network.cut(app.machine, two.machine)
    app.start({ retry_join: [ip(2)] })
    await app.hasMembers('app bystander one')
    mend()
    await site.world.sleep(40_000)
    await bystander.hasMembers('app bystander one')
    await app.stop('SIGTERM')
    await site.world.sleep(40_000)
    await app.start().reads('two')
    await app.hasMembers('app two')
  },

  async 'a client without a saved cluster stays with its former pool, wherever its join address leads'(site) {
    const [one, two] = [site.single('one', 1).start(), site.single('two', 2).start()]
    await Promise.all([one.write('one'), two.write('two')])
    const app = site.client('app', 4, [1]).start()
    await one.hasNodes('app one')
    await site.world.sleep(3_000)
    await app.stop()
    // Release 0.6.0 has no such file.
    app.machine.disk.remove('/data/serf/cluster.json')
    const mend = site.world.network.cut(app.machine, two.machine)
    app.start({ retry_join: [ip(2)] })
    await app.hasMembers('app one')
    mend()
    await site.world.sleep(20_000)
    expect(await app.read()).toBe('one')
    await app.hasMembers('app one')
  },

  async 'in a merged pool, a client without a saved cluster takes that of its join address'(site) {
    const { test, tester, live, app } = await mergePools(site)
    await app.stop()
    app.machine.disk.remove('/data/serf/cluster.json')
    // The other cluster must answer first.
    const mend = site.world.network.cut(app.machine, live.machine)
    app.start()
    await site.world.sleep(2_000)
    mend()
    await site.world.sleep(20_000)
    expect([await app.read(), await tester.read(), await test.read()]).toEqual(['live', 'test', 'test'])
  },

  async 'a single server and its copy both serve, and a client takes the copy only after join'(site) {
    const original = site.single('s1', 1).start()
    const app = site.client('app', 3, [1]).start()
    await app.write('old')
    await original.hasNodes('app s1')
    const copy = site.single('s1', 2).copyFrom(original).start()
    await original.write('new')
    await Promise.all([original.raises('cloned'), copy.raises('cloned'), copy.reads('old')])
    // Gossip tells the client.
    await site.world.sleep(1_000)
    await original.stop('SIGTERM')
    await app.raises('cluster-unreachable')
    expect(await app.read()).toBe('No known Consul servers')
    original.start()
    await app.reads('new')
    await original.stop()
    await app.raises('cluster-unreachable')
    await app.ask('PUT', `agent/join/${ip(2)}`)
    await app.reads('old')
  },

  async 'a wiped first server reports no leader, takes no client and promotes nobody'(site) {
    const first = site.single('s1', 1).start()
    const others = [2, 3].map((at) => site.server(at, [1]).start())
    const app = site.client('app', 9, [1]).start()
    await app.hasVoters('s1 s2 s3')
    await app.write('kept')
    await first.stop()
    const rules = [...others, app].map(({ machine }) => site.world.network.cut(machine, first.machine))
    await first.wipe().start().write('empty')
    for (const remove of rules) remove()
    await first.raises('two-clusters')
    site.server(4, [1]).start()
    for (let second = 0; second < 20; second++) {
      expect(await app.read()).toBe('kept')
      await site.world.sleep(1_000)
    }
    expect([await first.json('status/leader'), await first.json('status/peers')]).toEqual([
      '',
      [`${ip(1)}:8300`],
    ])
  },

  async 'a wiped and renamed first server is reported, and takes no client of its former cluster'(site) {
    const first = site.single('s1', 1).start()
    const [second] = [site.server(2, [1]).start(), site.server(3, [1]).start()]
    const app = site.client('app', 9, [1]).start()
    await app.hasVoters('s1 s2 s3')
    await app.write('kept')
    await first.stop()
    await first.wipe().start({ node_name: 'renamed' }).write('empty')
    await Promise.all([first.raises('two-clusters'), second.raises('two-clusters')])
    await site.world.sleep(10_000)
    expect(await app.read()).toBe('kept')
    await app.stop('SIGTERM')
    await app.start().hasMembers('app renamed')
    await site.world.sleep(10_000)
    expect(await app.read()).not.toBe('empty')
  },
}
