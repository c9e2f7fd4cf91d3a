/** Starts agents that are embedded in an application. `src/index.ts` is the public interface. */
import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import { urlOf } from '../sdk/src/transport/request.ts'
import type { AgentOptions, AgentSettings, EmbeddedAgent } from './index.ts'
import type { AgentConfig } from './config/config.ts'
import { thisHost } from './config/host.ts'
import { awaitHost } from './boot/host-wait.ts'
import { openNodeId } from './boot/identity.ts'
import { configLoader } from './config/load.ts'
import { schema } from './features/features.ts'
import { ApiClient } from './api/client/client.ts'
import { isFailure } from './base/failure.ts'
import { formatAddress } from './base/address.ts'
import { startAgent, type RunningAgent } from './boot/start.ts'
import { openLog, type AgentLog } from './log/log.ts'

/** Another process may take a free port before the agent does. */
const attemptsMax = 5

export async function startEmbedded(settings: AgentSettings, options: AgentOptions): Promise<EmbeddedAgent> {
  if (settings.data_dir !== undefined) return start(settings, [], options)
  for (let attempt = 1; ; attempt++) {
    const ports = await portsInMemory(settings)
    try {
      return await start({ ...settings, ports }, ['-dev'], options)
    } catch (error) {
      const isTaken = isFailure(error, 'agent.cannot-start') || isFailure(error, 'gossip.cannot-listen')
      if (!isTaken || attempt === attemptsMax) throw error
    }
  }
}

async function start(
  settings: AgentSettings,
  flags: readonly string[],
  { log: write = () => {} }: AgentOptions,
): Promise<EmbeddedAgent> {
  const argv = ['-hcl', JSON.stringify(settings), ...flags]
  const load = configLoader(argv, schema)
  const logOf = ({ logLevel: level, areaLogLevels: areaLevels, logJson: json }: AgentConfig): AgentLog =>
    openLog({ levels: { level, areaLevels }, json, isColored: false, write, copies: [] })
  const first = load(thisHost())
  const atStart = first.config ? await awaitHost(first, { log: logOf(first.config), load }) : first
  const { config: loaded, warnings, problems } = atStart
  if (!loaded) throw new Error(`the agent was not started: ${problems.join('; ')}`)
  const config = { ...loaded, nodeId: await openNodeId(loaded) }
  const log = logOf(config)
  for (const warning of warnings) log.warn(warning)
  // An embedded agent has no configuration files to reload.
  const agent = await startAgent(config, log, async () => {})
  const address = `http://${httpAddress(config)}`
  // Only a dev agent waits until it is ready: other clusters may need more agents first.
  if (flags.includes('-dev')) await Promise.race([untilReady(address, config.acl), agent.ended])
  return embedded(agent, address)
}

/** The first token is created after the first election. */
async function untilReady(
  address: string,
  { enabled, initialManagement }: AgentConfig['acl'],
): Promise<void> {
  const token = enabled ? initialManagement?.reveal() : undefined
  const api = new ApiClient({ address, ...(token && { token }) })
  const get = (route: 'GET /v1/status/leader' | 'GET /v1/acl/token/self') => api.request('GET', urlOf(route))
  const leader = async (): Promise<unknown> =>
    JSON.parse((await get('GET /v1/status/leader')).body.toString())
  while ((await leader()) === '') await pause(20)
  if (token) while ((await get('GET /v1/acl/token/self')).status !== 200) await pause(20)
}

/** Free ports, so that tests and other agents can run at the same time. */
async function portsInMemory({
  ports = {},
  bind_addr: host = '127.0.0.1',
}: AgentSettings): Promise<NonNullable<AgentSettings['ports']>> {
  const names = (['http', 'server', 'serf_lan'] as const).filter((name) => ports[name] === undefined)
  const listeners = names.map(() => createServer().listen(0, host))
  const free = await Promise.all(
    listeners.map(async (listener) => {
      await once(listener, 'listening')
      return (listener.address() as AddressInfo).port
    }),
  )
  await Promise.all(listeners.map((listener) => new Promise((resolve) => listener.close(resolve))))
  return {
    dns: -1,
    serf_wan: -1,
    grpc: -1,
    grpc_tls: -1,
    ...Object.fromEntries(names.map((name, at) => [name, free[at]])),
    ...ports,
  }
}

function embedded(agent: RunningAgent, address: string): EmbeddedAgent {
  const ended = Promise.withResolvers<void>()
  ended.promise.catch(() => {})
  agent.ended.then(ended.resolve, ended.reject)
  const then = async (end: Promise<void>): Promise<void> => {
    await end
    ended.resolve()
  }
  const stop = (): Promise<void> => then(agent.stop())
  return {
    address,
    ended: ended.promise,
    stop,
    leave: () => then(agent.leave()),
    [Symbol.asyncDispose]: stop,
  }
}

function httpAddress({ clientHosts: [host = '127.0.0.1'], ports }: AgentConfig): string {
  const reachable = host === '0.0.0.0' || host === '::' ? '127.0.0.1' : host
  return formatAddress({ host: reachable, port: ports.http })
}
