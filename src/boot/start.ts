/**
 * Starts an agent. The files in this directory only connect parts; each phase has one, and gets the results of
 * earlier phases by name. Parts push their stop onto `shutdown`, so the agent stops in the reverse order.
 */
import type { RunningAgent, StartAgent } from '../agent/lifecycle.ts'
import { restarting } from '../agent/restarting.ts'
import { Shutdown } from '../base/shutdown.ts'
import { openBasics, type Launch } from './basics.ts'
import { openClientRole } from './client-role.ts'
import { openEntryPoints } from './entry-points.ts'
import { openAgentFeatures } from './features.ts'
import { startGossip } from './gossip.ts'
import { openListeners } from './listeners.ts'
import { startLocalServices } from './local-services.ts'
import { reloader } from './reload.ts'

export type { RunningAgent, StartAgent }

export const startAgent: StartAgent = restarting(async (config, log, reload) => {
  const shutdown = new Shutdown()
  try {
    return await start({ config, log, reload }, shutdown)
  } catch (error) {
    await shutdown.run()
    throw error
  }
})

async function start(launch: Launch, shutdown: Shutdown): Promise<RunningAgent> {
  // 1. Metrics, conditions, certificates and the route table come first, because every other part uses them.
  const basics = await openBasics(launch, shutdown)

  // 2. Features read their files before a port is open. Access control loads the tokens that later phases send.
  const features = await openAgentFeatures(basics)

  // 3. The role answers requests for the registry. A server replays its log now, because gossip must announce
  // the cluster that its data belongs to. Client agents never load the code of servers, which saves memory.
  const openRole = launch.config.server ? (await import('./server-role.ts')).openServerRole : openClientRole
  const role = await openRole({ basics, features }, shutdown)

  // 4. Gossip precedes the local services, whose sync listens to it for new leaders and their requests.
  const gossip = await startGossip({ basics, features, role }, shutdown)

  // 5. Saved registrations are loaded before programs can call, or a heartbeat after a restart would get 404.
  const services = await startLocalServices({ basics, features, role, gossip }, shutdown)

  // 6. All that a request can reach exists now, so its layers are stacked, once for each namespace.
  const entryPoints = await openEntryPoints({ basics, features, role, gossip, services }, shutdown)

  // 7. HTTP, watches, DNS and xDS open after that, because programs take an open port for a working agent.
  const listeners = await openListeners({ basics, features, role, services, entryPoints }, shutdown)

  // 8. The join addresses are dialled last, so that a new agent with a busy port fails before others know it.
  shutdown.push(gossip.joiners.start())
  return basics.lifecycle.running(
    services.departure,
    reloader({ basics, gossip, services, listeners }, shutdown),
  )
}
