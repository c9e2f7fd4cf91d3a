/** Reloads the configuration of a running agent, on request or when its files change. */
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import pLimit from 'p-limit'
import type { Loaded } from '../../config/load.ts'
import { awaitingRestart } from '../../config/reload.ts'
import { tlsFilesOf } from '../../config/tls.ts'
import { failure } from '../../base/failure.ts'
import type { AgentLog } from '../../log/log.ts'
import type { RunningAgent } from '../../boot/start.ts'
import { tlsOf } from '../../config/tls-ports.ts'

interface ReloaderParts {
  readonly log: AgentLog
  /** The configuration at the start of the agent. */
  readonly atStart: Loaded
  readonly readAgain: () => Loaded
}

/** Responsive enough for operators, and cheap for a few files. */
const pollIntervalMs = 1_000

export class Reloader {
  readonly #parts: ReloaderParts
  readonly #agent = Promise.withResolvers<RunningAgent>()
  readonly #reloads = pLimit(1)
  /** The files named in the current configuration. */
  #certificates: readonly string[]

  constructor(parts: ReloaderParts) {
    this.#parts = parts
    const { config } = parts.atStart
    this.#certificates = config ? tlsFilesOf(tlsOf(config)) : []
  }

  /** Reload requests that arrive earlier wait until this is called. */
  serve(agent: RunningAgent): void {
    this.#agent.resolve(agent)
  }

  /**
   * Runs one reload at a time. If the new configuration is invalid, rejects with a sentence for each error and
   * changes nothing.
   */
  readonly reload = (): Promise<void> => {
    const next = this.#reloads(() => this.#reload())
    next.catch((error: Error) => {
      this.#parts.log.error('could not reload the configuration; the old one stays in effect', {
        reason: error.message,
      })
    })
    return next
  }

  /** For signals, where no caller waits for the result. */
  readonly reloadSoon = (): void => void this.reload().catch(() => {})

  async #reload(): Promise<void> {
    const agent = await this.#agent.promise
    const { log, atStart, readAgain } = this.#parts
    const { config, given, warnings, problems } = readAgain()
    if (!config) throw failure('api.failed', { reason: problems.join('\n') })
    await agent.reconfigure(config)
    this.#certificates = tlsFilesOf(tlsOf(config))
    log.setLevels({ level: config.logLevel, areaLevels: config.areaLogLevels })
    for (const warning of warnings) log.warn(warning)
    const settings = awaitingRestart(atStart.given, given)
    if (settings.length > 0) log.warn('some changed settings need a restart to take effect', { settings })
    log.info('configuration reloaded')
  }

  /** Reloads whenever a configuration file, a certificate or a file in one of their directories changes. */
  follow(): () => void {
    const look = (): string => fingerprint([...this.#parts.atStart.files, ...this.#certificates])
    let seen = look()
    let last = seen
    const timer = setInterval(() => {
      const now = look()
      // A certificate and its key are two files. Between the two writes they do not match.
      const isSettled = now === last
      last = now
      if (now === seen || !isSettled) return
      seen = now
      this.reloadSoon()
    }, pollIntervalMs)
    return () => clearInterval(timer)
  }
}

/** The modification time of each file, and of each file in a directory. For files that cannot be read, the error. */
function fingerprint(paths: readonly string[]): string {
  return paths.map((path) => markOf(path, true)).join('\n')
}

function markOf(path: string, goesDown: boolean): string {
  try {
    const stats = statSync(path)
    if (!stats.isDirectory()) return `${path} ${stats.mtimeMs} ${stats.size}`
    const names = goesDown ? readdirSync(path) : []
    return names.map((name) => markOf(join(path, name), false)).join('\n')
  } catch (error) {
    return `${path} ${(error as NodeJS.ErrnoException).code}`
  }
}
