/** What happens to the second datacenter, which has one server. */
import { westJoinName } from '../cluster/config.ts'
import { createNamespace } from '../cluster/set-up.ts'
import { expectStalledReplication } from '../users/conditions.ts'
import { followAnswers } from '../users/readers.ts'
import { separate } from './network.ts'
import { drawDuration, fault, reconnectMs, routine, seconds, sustain } from './operation.ts'

/** Gossip between datacenters is slower. */
const wanReconnectMs = reconnectMs + 15_000

export const datacenterOperations = {
  'found-datacenter': routine({
    needs: { hasSecondDatacenter: true },
    draw: () => ({}),
    async perform(run, _, tell) {
      const { cluster, disruptions } = run
      if (cluster.west || !run.settings.hasSecondDatacenter) return
      tell('the datacenter west starts with the server w1, and an instance of web')
      const host = cluster.add('w1', { isServer: true, datacenter: 'west' })
      host.config['bootstrap_expect'] = 1
      cluster.group.add(host)
      cluster.publishWest()
      const clients = run.settings.hasWestClient
        ? [cluster.add('w2', { isServer: false, datacenter: 'west' })]
        : []
      for (const { config } of clients) config['retry_join'] = [westJoinName]
      const end = disruptions.begin([host, ...clients, 'wan'], { aftermathMs: 20_000 })
      host.isBusy = true
      await run.tokens.provide()
      for (const each of [host, ...clients]) each.start()
      host.isBusy = false
      if (run.settings.namespace) await createNamespace(run, host)
      end()
      run.programs.deploy('web', host, 0)
      followAnswers(run, host)
    },
  }),

  'cut-datacenters': fault({
    needs: { hasSecondDatacenter: true },
    draw: (dice) => ({ forMs: drawDuration(dice) }),
    async perform(run, { forMs }, tell) {
      const { west } = run.cluster
      if (!west) return
      tell(`the datacenters are cut off from each other for ${seconds(forMs)}`)
      void expectStalledReplication(run, west, forMs)
      const side = run.cluster.hosts.filter(({ datacenter }) => datacenter === 'west')
      await sustain(run, ['wan'], { aftermathMs: wanReconnectMs }, forMs, separate(run, side))
    },
  }),
}
