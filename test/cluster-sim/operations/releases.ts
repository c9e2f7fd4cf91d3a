/** How operators end or undo an upgrade, by docs/upgrading.md. Plans get these steps from their settings. */
import { lastRelease } from '../host/world.ts'
import { restart } from './hosts.ts'
import { control, drawClient, drawServer, fault } from './operation.ts'
import { change } from './servers.ts'

export const releaseOperations = {
  downgrade: fault({
    draw: (dice) => ({ host: dice.chance(0.6) ? drawServer(dice) : drawClient(dice) }),
    perform: async (run, { host }, tell) =>
      control([await run.cluster.find(host)], async (agent) => {
        if (agent.isOld || run.settings.oldRelease === 'none') return
        if (agent.isServer && run.cluster.heldLevel === undefined) return
        tell(`${agent.name} is downgraded to ${lastRelease}`)
        await restart(run, [agent], 'SIGUSR2', 500, () => (agent.isOld = true))
      }),
  }),

  /** The format level rises with the last server, after its reload or its upgrade. */
  'finish-upgrade': fault({
    draw: () => ({}),
    perform: (run, _, tell) =>
      change(run, () =>
        control(run.cluster.servers, async (...servers) => {
          if (run.cluster.heldLevel === undefined) return
          run.cluster.heldLevel = undefined
          for (const server of servers) {
            tell(`${server.name} ${server.isOld ? 'is upgraded' : 'reloads'} without format_level`, server)
            if (server.isOld) await restart(run, [server], 'SIGUSR2', 500, () => (server.isOld = false))
            else await server.reload()
            await run.world.sleep(5_000)
          }
        }),
      ),
  }),
}
