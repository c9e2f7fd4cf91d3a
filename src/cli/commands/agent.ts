import type { AgentConfig } from '../../config/config.ts'
import { recommendationsFor } from '../../config/exposure.ts'
import { thisHost } from '../../config/host.ts'
import { openNodeId } from '../../boot/identity.ts'
import { agentFlagsOf, loadConfig } from '../../config/load.ts'
import { schema } from '../../features/features.ts'
import { isFailure } from '../../base/failure.ts'
import { runAgent } from '../agent/agent-run.ts'
import { banner } from '../agent/banner.ts'
import type { Command } from '../command.ts'
import { LogFile } from '../../log/log-file.ts'
import { openLog, type TakeLine } from '../../log/log.ts'
import { CliError } from '../cli-error.ts'
import { Reloader } from '../agent/reloader.ts'
import { openSyslog } from '../../log/syslog.ts'
import type { CliEnvironment } from '../environment.ts'

export const agent: Command = {
  help: {
    purpose: 'Runs an agent. Every host needs one; three or five of them run as servers.',
    usage: '[flags]',
    examples: [
      ['Try Proconsul, with all data in memory', '-dev'],
      ['Run the only server of a small cluster', '-server -bootstrap -data-dir=data'],
      ['Run one of three servers', '-server -bootstrap-expect=3 -data-dir=data -retry-join=s1'],
      ['Run a client agent, on every other host', '-data-dir=data -retry-join=10.0.0.4'],
    ],
    flags: { 'Flags of this command': agentFlagsOf(schema) },
  },
  async run(argv, cli) {
    const atStart = loadConfig(argv, thisHost(), schema)
    const { config, warnings, problems, help } = atStart
    if (help) return 'help'
    if (!config) throw refuse(problems, cli)
    const identified = { ...config, nodeId: await identify(config) }
    const { logLevel: level, areaLogLevels: areaLevels, logJson: json } = config
    // Programs that read the log as JSON, line by line, cannot parse the banner.
    if (!json) cli.print(banner(identified))
    const copies = [...openLogFile(config.logFile, cli), ...connectSyslog(config.syslog, cli)]
    const log = openLog({
      levels: { level, areaLevels },
      json,
      isColored: cli.color,
      write: (line) => cli.print(line),
      copies,
    })
    for (const warning of warnings) log.warn(warning)
    for (const recommendation of recommendationsFor(config)) log.info(recommendation)
    const reloader = new Reloader({
      log,
      atStart,
      readAgain: () => loadConfig(argv, thisHost(), schema, config),
    })
    const unfollow = config.autoReload ? reloader.follow() : undefined
    try {
      return await runAgent({ config: identified, log, reloader }, renewingIdentity(config, cli))
    } finally {
      unfollow?.()
    }
  },
}

/** One line for each problem, formatted like Consul's. */
function refuse(problems: readonly string[], { program }: CliEnvironment): CliError {
  const lines = problems.map((problem) => `==> ${problem}`)
  return new CliError(
    `${lines.join('\n')}\nThe agent was not started. For all flags, run: ${program} agent -help`,
  )
}

async function identify(config: AgentConfig): Promise<string> {
  try {
    return await openNodeId(config)
  } catch (error) {
    if (isFailure(error, 'agent.cannot-start')) throw new CliError(`==> ${error.message}`)
    throw error
  }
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
