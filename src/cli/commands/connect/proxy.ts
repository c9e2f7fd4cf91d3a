import { Cancellation } from '../../../base/cancellation.ts'
import type { Logger } from '../../../base/logger.ts'
import { pause } from '../../../base/pause.ts'
import { followState } from '../../../features/mesh/proxy/follow-state.ts'
import { renderMetrics } from '../../../features/mesh/proxy/metrics.ts'
import { Proxy } from '../../../features/mesh/proxy/proxy.ts'
import { Reporter } from '../../../features/mesh/proxy/reporter.ts'
import { createMeshWatch } from '../../../features/mesh/watch/mesh-watch.ts'
import { WatchEnded } from '../../../features/mesh/watch/proxy-state.ts'
import { systemTimers } from '../../../follow/follow.ts'
import { openLog } from '../../../log/log.ts'
import { parseMetricsAddress, serveMetrics } from '../../backup/metrics.ts'
import { agentCommand } from '../../command.ts'
import { CliError } from '../../cli-error.ts'
import type { CliEnvironment } from '../../environment.ts'
import { checkFlags, proxyFlags, registrationOf, type ProxyFlags } from './proxy-flags.ts'
import { keepRegistered } from './proxy-heartbeat.ts'
import { sidecarFor } from './sidecar-for.ts'
import { aborted } from '../../lock/pause.ts'
import { expectDefaultNamespace, stayInDefault } from '../../namespaces.ts'

export const proxy = agentCommand({
  purpose: 'Runs a proxy that connects a service to the mesh, with mutual TLS and intentions for TCP.',
  usage: '[flags]',
  examples: [
    ['Run the sidecar of the instance web-1', '-sidecar-for=web-1'],
    ['Reach db on port 9191, as the service web', '-service=web -upstream=db:9191'],
    [
      'Expose a local service in the mesh',
      '-service=db -listen=:21000 -service-addr=127.0.0.1:5432 -register',
    ],
  ],
  flags: proxyFlags,
  errorPrefix: 'Error querying Consul agent',
  async run({ flags, args, api: asGiven, cli }) {
    if (args.length > 0) throw new CliError(`Too many arguments (expected 0, got ${args.length})`)
    await expectDefaultNamespace(asGiven, 'the service mesh')
    const { api, notServed } = stayInDefault(asGiven)
    const { CONNECT_PROXY_ID, CONNECT_SIDECAR_FOR } = cli.environment
    const instance = flags['sidecar-for'] || CONNECT_SIDECAR_FOR
    const id = flags['proxy-id'] || CONNECT_PROXY_ID
    checkFlags(flags, Boolean(id || instance))
    const log = logOf(flags, cli)
    const source =
      id || (instance ? await untilResolved(() => sidecarFor(api, instance), log) : registrationOf(flags))
    if (flags['pprof-addr']) log.warn('-pprof-addr has no effect; use -metrics-addr')
    const running = new Proxy(log)
    const metricsAddress = flags['metrics-addr'] ? parseMetricsAddress(flags['metrics-addr']) : undefined
    const metrics =
      metricsAddress && (await serveMetrics(metricsAddress, () => renderMetrics(running.status)))
    const [serving, following] = [new Cancellation(), new Cancellation()]
    const watch = createMeshWatch({ handler: api.handler, log })
    const reporter = new Reporter(api.handler, following)
    // Keep following the state during the drain, so that a new intention still closes connections.
    const states = followState(source, { watch, proxy: running, reporter, log, cancellation: following })
    const heartbeat =
      flags.register && typeof source !== 'string'
        ? running.started.then(() => keepRegistered(source, { api, log, cancellation: serving }))
        : undefined
    try {
      await Promise.race([states, cli.nextStop(), aborted(notServed)])
      notServed.throwIfAborted()
      serving.cancel()
      log.info('draining open connections')
      const timeout = pause(systemTimers, flags['drain-timeout'] ?? 10_000, following)
      await Promise.race([running.drain(), timeout, cli.nextStop()])
    } catch (error) {
      throw error instanceof WatchEnded ? new CliError(`Error running the proxy: ${error.message}`) : error
    } finally {
      serving.cancel()
      following.cancel()
      metrics?.close()
      const cut = running.close()
      if (running.state) await heartbeat
      if (running.state) log.info('stopped', { cut })
    }
  },
})

/** An agent that has just started cannot check the token before it reaches a server. */
async function untilResolved(find: () => Promise<string>, log: Logger): Promise<string> {
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await find()
    } catch (error) {
      if (!(error instanceof CliError) || error.errorCode !== 'access.unresolved') throw error
      if (isFirst) log.warn('waiting until the agent can check the token', { reason: error.message })
      await pause(systemTimers, 1_000, new Cancellation())
    }
  }
}

function logOf(
  { 'log-level': given = 'info', 'log-json': json = false }: ProxyFlags,
  cli: CliEnvironment,
): Logger {
  const levels = ['trace', 'debug', 'info', 'warn', 'error'] as const
  const level = levels.find((known) => known === given.toLowerCase().replace(/^err$/, 'error'))
  if (!level) throw new CliError(`-log-level=${given}: expected ${levels.join(', ')}`)
  const write = (line: string): void => cli.print(line)
  const settings = { levels: { level, areaLevels: {} }, json, isColored: cli.color, write, copies: [] }
  return openLog(settings).child({ area: 'proxy' })
}
