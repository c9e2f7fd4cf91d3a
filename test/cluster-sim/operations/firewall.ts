/** A client agent that gossips, but cannot reach the server port. */
import { drawClient, drawDuration, fault, reconnectMs, seconds, sustain } from './operation.ts'

export const firewallOperations = {
  'block-server-port': fault({
    draw: (dice) => ({ client: drawClient(dice), forMs: 20_000 + drawDuration(dice) }),
    async perform(run, { client, forMs }, tell) {
      const agent = await run.cluster.find(client)
      if (!agent) return
      tell(`${agent.name} cannot reach the server port for ${seconds(forMs)}`, agent)
      const undo = run.world.network.blockPort(agent.machine, 8300)
      await sustain(run, [agent], { aftermathMs: reconnectMs, keepsGossip: true }, forMs, undo)
    },
  }),
}
