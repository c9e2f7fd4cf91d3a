/** The lifecycle of an agent process, from startup to exit code. */
import { rmSync, writeFileSync } from 'node:fs'
import { setTimeout as wait } from 'node:timers/promises'
import type { AgentConfig } from '../../config/config.ts'
import { handoverMsMax } from '../../domain/handover.ts'
import type { Logger } from '../../base/logger.ts'
import { RegistryError, isFailure } from '../../base/failure.ts'
import { isDiskFull } from '../../system/files/write-queue.ts'
import type { AgentLog } from '../../log/log.ts'
import { CliError } from '../cli-error.ts'
import type { Reloader } from './reloader.ts'
import { notifyReady } from './service-manager.ts'
import type { RunningAgent } from '../../boot/start.ts'
import type { CliEnvironment } from '../environment.ts'

/** Time for an agent to leave the cluster before it is stopped anyway. */
const shutdownTimeoutMs = 15_000

const notNotified =
  'could not notify systemd that the agent is ready, so systemd may stop it; set Type=exec in the unit'

export interface AgentRun {
  readonly config: AgentConfig
  readonly log: AgentLog
  readonly reloader: Reloader
  readonly onStarted: () => void
}

/**
 * Resolves with 0 after leaving the cluster, and with 1 after stopping without leaving. Service managers expect the same codes as from
 * Consul.
 */
export async function runAgent(run: AgentRun, cli: CliEnvironment): Promise<number> {
  const { config, log, reloader } = run
  cli.onSignal('SIGHUP', reloader.reloadSoon)
  const restart = new Promise<'SIGUSR2'>((resolve) => cli.onSignal('SIGUSR2', () => resolve('SIGUSR2')))
  const begun = performance.now()
  const starting = cli.startAgent(config, log, reloader.reload).catch((error: unknown) => {
    throw explain(error)
  })
  const agent = await Promise.race([starting, cli.nextStop()])
  if (typeof agent === 'string') return 1
  reloader.serve(agent)
  // Test kits wait for the start of this message, which matches Consul's.
  log.info(
    `Consul agent running! Ready after ${Math.round(performance.now() - begun)} ms; stop it with Ctrl-C`,
  )
  // Written late, so that a second agent started by mistake does not overwrite the file of the first.
  if (config.pidFile !== undefined) await writePid(config.pidFile, agent, log)
  run.onStarted()
  const { NOTIFY_SOCKET: systemd } = cli.environment
  if (systemd)
    void notifyReady(systemd).catch((error: Error) => log.warn(notNotified, { reason: error.message }))
  try {
    return await untilStopped(agent, { ...run, restart }, cli)
  } finally {
    if (config.pidFile !== undefined) rmSync(config.pidFile, { force: true })
  }
}

async function writePid(file: string, agent: RunningAgent, log: Logger): Promise<void> {
  try {
    writeFileSync(file, String(process.pid))
  } catch (error) {
    if (isDiskFull(error)) return log.warn('could not write pid_file; free some disk space', { file, error })
    await Promise.race([agent.stop(), wait(shutdownTimeoutMs)])
    throw new CliError(`==> Could not write pid_file: ${(error as Error).message}`)
  }
}

interface Running extends AgentRun {
  /** Resolves at the signal that stops the agent for a restart, whatever the settings say about leaving. */
  readonly restart: Promise<'SIGUSR2'>
}

async function untilStopped(
  agent: RunningAgent,
  { config, log, restart }: Running,
  cli: CliEnvironment,
): Promise<number> {
  const signal = await Promise.race([agent.ended, cli.nextStop(), restart]).catch(async (error: unknown) => {
    // Acknowledged writes are safe already; close what can still be closed.
    await Promise.race([agent.stop(), wait(shutdownTimeoutMs)])
    throw explain(error)
  })
  if (signal === undefined) return 0
  const mayLeave = { SIGINT: !config.skipLeaveOnInterrupt, SIGTERM: config.leaveOnTerminate, SIGUSR2: false }
  // A service manager may first tell the agent to leave, and then send a signal.
  const leaves = mayLeave[signal] || agent.isLeaving()
  const isRestart = signal === 'SIGUSR2'
  const action = leaves ? 'leaving the cluster' : 'stopping without leaving the cluster'
  log.info(`${signal}: ${action}; send ${isRestart ? 'SIGTERM' : 'it again'} to stop immediately`)
  const limitMs = shutdownTimeoutMs + (config.server && !isRestart ? handoverMsMax : 0)
  return Promise.race([
    end(agent, { leaves, isRestart }, log),
    cli.nextStop().then(() => 1),
    wait(limitMs).then(() => {
      log.error(`shutdown did not finish within ${limitMs / 1_000} s; stopping now`)
      return 1
    }),
  ])
}

async function end(
  agent: RunningAgent,
  { leaves, isRestart }: { readonly leaves: boolean; readonly isRestart: boolean },
  log: Logger,
): Promise<number> {
  try {
    if (leaves) {
      await agent.leave()
      return 0
    }
  } catch (error) {
    if (!isFailure(error, 'agent.needed')) throw error
    log.info(`stopping without leaving: ${error.message}`)
  }
  // A server that could not leave has waited already.
  await agent.stop(leaves ? undefined : { isRestart })
  return 1
}

function explain(error: unknown): unknown {
  if (error instanceof RegistryError) return new CliError(`==> ${error.message}`)
  const { syscall, message } = error as NodeJS.ErrnoException
  // The system's message names the file and the problem.
  return syscall === undefined
    ? error
    : new CliError(`==> the agent cannot access one of its files: ${message}`)
}
