/** Replacing and removing servers, by docs/operating.md. */
import { expect } from 'vitest'
import { until } from '../host/sample-cluster.ts'
import type { Procedure } from './site.ts'

export const serverChanges: Readonly<Record<string, Procedure>> = {
  async 'of three servers that leave at once, only one may'(site) {
    const servers = await site.threeServers()
    const replies = await Promise.all(servers.map((server) => server.ask('PUT', 'agent/leave')))
    expect(replies.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([200, 409, 409])
    for (const server of servers.filter((_, at) => replies[at]?.status === 409)) await server.write('works')
  },

  async 'a stop-first rollout finishes without cleanup_dead_servers, at raft_multiplier 5'(site) {
    const settings = {
      leave_on_terminate: true,
      autopilot: { cleanup_dead_servers: false, last_contact_threshold: '200ms' },
      performance: { raft_multiplier: 5 },
    }
    for (const [at, old] of (await site.threeServers(settings)).entries()) {
      await old.stop('SIGTERM')
      const replacement = site.server(at + 4, [at + 3]).start(settings)
      const names = `s${at + 2} s${at + 3} s${at + 4}`
      await replacement.hasVoters(names)
      await until(site.world, `the catalog has only ${names}`, async () => {
        const nodes = await replacement.json<{ Node: string }[]>('catalog/nodes')
        return nodes.map(({ Node }) => Node).join(' ') === names
      })
    }
  },

  async 'leave -force replaces the only server, also before its replacement votes'(site) {
    const first = site.single('s1', 1).start()
    const app = site.client('app', 9, [1]).start()
    await app.write('kept')
    const second = site.server(2, [1]).start()
    await first.hasVoters('s1 s2')
    await first.ask('PUT', 'agent/leave?force')
    await app.hasVoters('s2')
    site.server(3, [2]).start()
    await second.hasNodes('app s2 s3')
    await second.ask('PUT', 'agent/leave?force')
    await app.hasVoters('s3')
    expect(await app.read()).toBe('kept')
  },

  async 'a single server keeps its data when its node-id is empty or lost'(site) {
    const server = site.single('s1', 1).start()
    const { disk } = server.machine
    await server.write('kept')
    await server.stop()
    disk.write('/data/node-id', '')
    await server.start().reads('kept')
    await server.stop()
    for (const name of ['node-id', 'raft-owner', 'raft/CURRENT']) disk.remove(`/data/${name}`)
    await server.start().reads('kept')
  },

  async 'a client follows a single server that is emptied at each reboot, or moves'(site) {
    const server = site.single('s1', 1).start()
    const app = site.client('app', 9, [1]).start()
    for (const boot of ['first', 'second', 'third']) {
      await server.stop()
      await server.wipe().start().write(boot)
      await app.reads(boot)
      await server.hasNodes('app s1')
    }
    await server.stop()
    await server.moveTo(2).start().write('moved')
    await app.reads('moved')
    expect(await server.conditions()).toEqual([])
  },
}
