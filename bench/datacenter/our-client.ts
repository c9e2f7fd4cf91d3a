/** Client agents that `startAgent` starts, as it does real ones. They have no disk and no HTTP port, and `light-parts.ts` swaps some parts. */
import { silentLogger, type LogFeed, type Logger } from '../../src/base/logger.ts'
import { startAgent } from '../../src/boot/start.ts'
import type { AgentConfig } from '../../src/config/config.ts'
import { loadConfig } from '../../src/config/load.ts'
import { defaultNamespace } from '../../src/domain/namespace.ts'
import { schema } from '../../src/features/features.ts'
import type { Identity } from '../identity.ts'
import { flagsOf, startApplication } from './host.ts'
import { gossip } from './light-pool.ts'
import { report, type ClientSetup, type Simulator } from './orders.ts'
import { startingHost, type HostState } from './starting-host.ts'

/** An error may mean that the product uses something which a light part lacks. */
const log: Logger & LogFeed = {
  ...silentLogger,
  error: (message, fields) => console.error(`a simulated host: ${message}`, fields ?? ''),
  child: () => log,
  follow: () => () => {},
}

function configOf(number: number, identity: Identity, setup: ClientSetup): AgentConfig {
  const { name, address } = identity
  const own = [`-node=${name}`, `-bind=${address}`, `-client=${address}`, '-data-dir=unused', '-http-port=-1']
  const flags = [...own, ...flagsOf(number, identity, setup)]
  const { config, problems } = loadConfig(flags, { name, addresses: [] }, schema)
  if (!config) throw new Error(problems.join('; '))
  return { ...config, dataDir: undefined }
}

/** Resolves with the function that stops the host. */
async function startHost(host: HostState, config: AgentConfig, application: () => () => void) {
  const agent = await startingHost.run(host, () => startAgent(config, log, async () => {}))
  const stopApplication = application()
  return (): Promise<void> => {
    stopApplication()
    return agent.stop()
  }
}

/** A first request after the inventory shows that the inventory came before the leader had seen the host. */
function noteSyncRequest(host: HostState | undefined, namespace: string): void {
  if (!host || host.syncRequestedIn.has(namespace)) return
  host.syncRequestedIn.add(namespace)
  if (host.confirmedIn === namespace) report({ kind: 'confirmed', number: host.number, isConfirmed: false })
}

export function ourClients(setup: ClientSetup): Simulator {
  const configs = new Map<number, AgentConfig>()
  const states = new Map<number, HostState>()
  /** A start waits for the stop before it, which frees the host's ports. */
  const lives = new Map<number, Promise<void | (() => Promise<void>)>>()
  const start = (number: number, identity: Identity): void => {
    const config = configs.get(number) ?? configOf(number, identity, setup)
    const host = { number, syncRequestedIn: new Set<string>() }
    const application = () => (setup.security ? startApplication(number, identity) : () => {})
    configs.set(number, config)
    states.set(number, host)
    lives.set(
      number,
      Promise.resolve(lives.get(number)).then(() => startHost(host, config, application)),
    )
  }
  return (order) => {
    if (order.kind === 'start') return start(order.number, order.identity)
    if (order.kind === 'stop') {
      const stopped = Promise.resolve(lives.get(order.number)).then((stop) => stop?.())
      return void lives.set(order.number, stopped)
    }
    if (order.kind === 'query')
      noteSyncRequest(states.get(order.number), atob(order.payload) || defaultNamespace)
    gossip.take(order)
  }
}
