import { isHostUnready, type AgentConfig } from '../../config/config.ts'
import { recommendationsFor } from '../../config/exposure.ts'
import { thisHost, type Host } from '../../config/host.ts'
import { openNodeId } from '../../boot/identity.ts'
import { agentFlagsOf, configLoader, loadConfig, type Loaded } from '../../config/load.ts'
import type { Variables } from '../../config/image-variables.ts'
import { secretVariables } from '../../features/enrolment/settings.ts'
import { schema } from '../../features/features.ts'
import { isFailure } from '../../base/failure.ts'
import { runAgent, type AgentRun } from '../agent/agent-run.ts'
import { extendStartTimeout } from '../agent/service-manager.ts'
import { banner } from '../agent/banner.ts'
import type { Command } from '../command.ts'
import { LogFile } from '../../log/log-file.ts'
import { openLog, type AgentLog, type TakeLine } from '../../log/log.ts'
import { CliError } from '../cli-error.ts'
import { Reloader } from '../agent/reloader.ts'
import { openSyslog } from '../../log/syslog.ts'
import type { CliEnvironment } from '../environment.ts'

export const agent: Command = {
  help: {
    purpose: 'Runs an agent. Every host needs one; three or five of them run as servers.',
    usage: '[flags]',
    exitCodes: { 0: 'The agent has left the cluster', 1: 'It failed, or stopped without leaving' },
    examples: [
      ['Try Proconsul, with all data in memory', '-dev'],
      ['Run the only server of a small cluster', '-server -bootstrap -data-dir=data'],
      ['Run one of three servers', '-server -bootstrap-expect=3 -data-dir=data -retry-join=s1'],
      ['Run a client agent, on every other host', '-data-dir=data -retry-join=10.0.0.4'],
    ],
    flags: { 'Flags of this command': agentFlagsOf(schema) },
  },
  async run(argv, cli) {
    const loadFor = configLoader(argv, schema)
    const variables = takeVariables(cli)
    const load = (host: Host): Loaded => loadFor(withVariables(host, variables))
    const first = load(thisHost())
    if (first.help) return 'help'
    const { NOTIFY_SOCKET: systemd } = cli.environment
    const stopExtending = systemd ? extendStartTimeout(systemd) : () => {}
    return start({ argv, variables, load, first, onStarted: stopExtending }, cli).finally(stopExtending)
  },
}

interface Start extends Pick<AgentRun, 'onStarted'> {
  readonly argv: readonly string[]
  readonly variables: Variables
  readonly load: (host: Host) => Loaded
  readonly first: Loaded
}

/** Resolves with the exit code. */
async function start(
  { argv, variables, load, first, onStarted }: Start,
  cli: CliEnvironment,
): Promise<number> {
  const prepared = await Promise.race([prepare(first, load, cli), ...stopsOfWait(first, cli)])
  if (typeof prepared === 'string') throw new CliError(`==> ${prepared}: the agent was not started`)
  const { atStart, config, nodeId } = prepared
  const identified = { ...config, nodeId }
  // Programs that read the log as JSON, line by line, cannot parse the banner.
  if (!config.logJson) cli.print(banner(identified))
  const copies = [...openLogFile(config.logFile, cli), ...connectSyslog(config.syslog, cli)]
  const log = openAgentLog(config, cli, copies)
  for (const warning of atStart.warnings) log.warn(warning)
  for (const recommendation of recommendationsFor(config)) log.info(recommendation)
  const reloader = new Reloader({
    log,
    atStart,
    readAgain: () => loadConfig(argv, withVariables(thisHost(), variables), schema, config),
  })
  const unfollow = config.autoReload ? reloader.follow() : undefined
  try {
    return await runAgent({ config: identified, log, reloader, onStarted }, renewingIdentity(config, cli))
  } finally {
    unfollow?.()
  }
}

/** Not a copy, which would run the host's getters. */
const withVariables = (host: Host, variables: Variables): Host => Object.assign(host, { variables })

/** Scripts for checks and watches inherit the environment, and must not get these secrets. */
function takeVariables({ environment }: CliEnvironment): Variables {
  const variables = { ...environment }
  for (const name of Object.values(secretVariables)) Reflect.deleteProperty(environment, name)
  return variables
}

interface Prepared {
  readonly atStart: Loaded
  readonly config: AgentConfig
  readonly nodeId: string
}

/** Waits for the host's address and name if the agent needs to, and settles the node ID. */
async function prepare(first: Loaded, load: (host: Host) => Loaded, cli: CliEnvironment): Promise<Prepared> {
  let atStart = first
  if (first.config && isHostUnready(first.config)) {
    const { awaitHost } = await import('../../boot/host-wait.ts')
    // The directory of `log_file` may be the data directory, which does not exist before the node ID.
    const log = openAgentLog(first.config, cli, [])
    atStart = await awaitHost(first, { log, load }).catch(refuseStart)
  }
  const { config, problems } = atStart
  if (!config) throw refuse(problems, cli)
  return { atStart, config, nodeId: await identify(config) }
}

/** The signals that end a wait for the host. The first process of a container ignores those that it does not handle. */
function stopsOfWait({ config }: Loaded, cli: CliEnvironment): readonly Promise<string>[] {
  if (!config || !isHostUnready(config)) return []
  // The files are read again after the wait anyway.
  cli.onSignal('SIGHUP', () => {})
  return [cli.nextStop(), new Promise((resolve) => cli.onSignal('SIGUSR2', () => resolve('SIGUSR2')))]
}

function openAgentLog(config: AgentConfig, cli: CliEnvironment, copies: TakeLine[]): AgentLog {
  const { logLevel: level, areaLogLevels: areaLevels, logJson: json } = config
  const write = (line: string): void => cli.print(line)
  return openLog({ levels: { level, areaLevels }, json, isColored: cli.color, write, copies })
}

/** One line for each problem, formatted like Consul's. */
function refuse(problems: readonly string[], { program }: CliEnvironment): CliError {
  const lines = problems.map((problem) => `==> ${problem}`)
  return new CliError(
    `${lines.join('\n')}\nThe agent was not started. For all flags, run: ${program} agent -help`,
  )
}

const identify = (config: AgentConfig): Promise<string> => openNodeId(config).catch(refuseStart)

function refuseStart(error: unknown): never {
  throw isFailure(error, 'agent.cannot-start') ? new CliError(`==> ${error.message}`) : error
}

/** A server that has lost its voting record restarts with a new ID, unless the configuration sets the ID. */
function renewingIdentity(config: AgentConfig, cli: CliEnvironment): CliEnvironment {
  const startAgent: CliEnvironment['startAgent'] = async (identified, log, reload) => {
    try {
      return await cli.startAgent(identified, log, reload)
    } catch (error) {
      if (!isFailure(error, 'raft.identity-lost')) throw error
      if (config.nodeId !== undefined) throw new CliError(`==> ${error.message}; change or remove node_id`)
      const nodeId = await identify({ ...config, nodeId: crypto.randomUUID() })
      log.warn(error.message, { nodeId })
      return cli.startAgent({ ...identified, nodeId }, log, reload)
    }
  }
  return { ...cli, startAgent }
}

function connectSyslog(facility: AgentConfig['syslog'], cli: CliEnvironment): TakeLine[] {
  if (facility === undefined) return []
  const onFailure = (reason: string): void =>
    cli.printError(`==> enable_syslog: log lines are missing in syslog until it works again: ${reason}`)
  return [openSyslog({ facility, onFailure, nowMs: () => performance.now() })]
}

function openLogFile(config: AgentConfig['logFile'], cli: CliEnvironment): TakeLine[] {
  if (!config) return []
  const onFailure = ({ message }: Error): void =>
    cli.printError(`==> log_file: log lines may be missing from now on: ${message}`)
  try {
    return [new LogFile(config, { wallNowMs: Date.now, onFailure }).write]
  } catch (error) {
    throw new CliError(`==> Failed to setup logging: ${(error as Error).message}; see -log-file`)
  }
}
