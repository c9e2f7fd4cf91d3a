/** Ephemeral hosts. One server suffices, since these rules take hours. */
import { expect } from 'vitest'
import type { Procedure } from '../site.ts'
import { dayMs, Secured, webAddress } from './secured.ts'

const fleet = { Unlimited: true, TTL: '2h', Ephemeral: true, NodePrefix: 'web-' }
const forgottenMs = 64 * 60_000

export const fleets: Readonly<Record<string, Procedure>> = {
  async 'ephemeral hosts come and go, and leave no row, token or node'(site) {
    const cluster = await Secured.found(site, { at: [1] })
    const invitation = await cluster.invite(fleet)
    for (let wave = 1; wave <= 3; wave++) {
      const hosts = Array.from({ length: 8 }, (_, at) =>
        cluster.host(`web-${wave}-${at}`, 10 * wave + at, invitation).start(),
      )
      await cluster.serves(...hosts)
      for (const [at, host] of hosts.entries())
        if (at % 2 === 0) await host.stop('SIGTERM')
        else host.machine.powerOff()
    }
    expect(await cluster.call('GET hosts')).toHaveLength(24)
    await site.world.sleep(forgottenMs)
    await cluster.hasHosts('')
    expect(await cluster.call('GET catalog/nodes')).toMatchObject([{ Node: 'outside' }, { Node: 's1' }])
    await cluster.first.hasMembers('s1')
  },

  async 'an ephemeral host that was cut off for a day returns, though its invitation has expired'(site) {
    const { network } = site.world
    const cluster = await Secured.found(site, { at: [1] })
    const invitation = await cluster.invite(fleet)
    const host = await cluster.enrol('web-1', 9, invitation)
    const [near, far] = [host.machine, cluster.first.machine]
    const undos = [network.cut(near, far), network.cut(far, near)]
    await site.world.sleep(forgottenMs)
    await cluster.hasHosts('')
    expect(await cluster.resolve(host)).toBe(webAddress)
    // Nothing more happens on that day.
    near.clockOffsetMs = far.clockOffsetMs = dayMs
    for (const undo of undos) undo()
    await cluster.serves(host)
    await cluster.hasHosts('web-1')
    await cluster.host('web-2', 10, invitation).start().exits('is expired')
  },

  async "a new instance takes a dead one's name, but not a living one's"(site) {
    const cluster = await Secured.found(site)
    const invitation = await cluster.invite(fleet)
    const former = await cluster.enrol('web-1', 8, invitation)
    const next = cluster.host('web-1', 9, invitation).start()
    await next.logs('another host named web-1 is still alive')
    await cluster.serves(former)
    former.machine.powerOff()
    await cluster.serves(next)
    former.machine.powerOn()
    await former.start().exits('is also named web-1')
    await cluster.serves(next)
    await cluster.hasHosts('web-1')
  },
}
