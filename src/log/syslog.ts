/** Sends the log to syslog with the program `logger`, which every Unix has. */
import type { Socket } from 'node:net'
import type { LogLevel } from '../base/logger.ts'
import { childProcess } from '../system/child-process.ts'
import { writeWhileRead } from './unread.ts'

interface SyslogParts {
  /** `LOCAL0` to `LOCAL7`, `DAEMON`, `USER`, … */
  readonly facility: string
  /** Called with the first failure after an hour without any. */
  readonly onFailure: (reason: string) => void
  readonly nowMs: () => number
}

const retryMs = 2_000
const quietMs = 3_600_000

/** Consul's severities, so that filters and alerts for its log keep working. */
const severities: Readonly<Record<LogLevel, string>> = {
  error: 'err',
  warn: 'warning',
  info: 'notice',
  debug: 'info',
  trace: 'debug',
}

/**
 * - Ctrl-C and service managers signal all processes of an agent together, and the last lines of the log matter. So
 *   `logger` ignores these signals and exits when its input closes.
 * - The `logger` of util-linux, which most Linux distributions have, splits lines after 1 KiB and ignores a missing
 *   socket unless told otherwise. Other versions lack these options.
 */
const script = `trap "" HUP INT TERM USR2
case $(logger --version </dev/null 2>/dev/null) in
  *util-linux*) set -- --size 64KiB --socket-errors=on "$@" ;;
esac
exec logger "$@"`

/** `logger` assigns one severity to all of its input, so each log level has a process of its own. */
export function openSyslog({
  facility,
  onFailure,
  nowMs,
}: SyslogParts): (line: string, level: LogLevel) => void {
  const writers = new Map<LogLevel, (line: string) => void>()
  let failedMs = -Infinity
  const fail = (level: LogLevel, reason: string): void => {
    if (nowMs() > failedMs + quietMs) onFailure(reason)
    failedMs = nowMs()
    writers.delete(level)
  }
  return (line, level) => {
    let write = writers.get(level)
    // At boot, syslog may start after the agent.
    if (!write && nowMs() >= failedMs + retryMs) {
      const priority = `${facility.toLowerCase()}.${severities[level]}`
      write = startLogger(['-t', 'consul', '-p', priority], (reason) => fail(level, reason))
      if (write) writers.set(level, write)
    }
    write?.(line)
  }
}

/** Undefined if there are no descriptors for its pipes. The next line tries again. */
function startLogger(
  args: readonly string[],
  onFailure: (reason: string) => void,
): ((line: string) => void) | undefined {
  const logger = childProcess().spawn('/bin/sh', ['-c', script, 'sh', ...args], {
    stdio: ['pipe', 'ignore', 'pipe'],
  })
  if (!(logger.stdin as typeof logger.stdin | undefined)) return void logger.on('error', () => {})
  let complaint = ''
  logger.stderr.on('data', (text: Buffer) => (complaint = text.toString().trim()))
  logger.on('error', ({ message }) => onFailure(message))
  logger.on('close', (code) => {
    if (code === 127) onFailure('the program logger is not installed')
    else onFailure(complaint || `logger ended with exit code ${code}`)
  })
  logger.stdin.on('error', () => {}) // The 'close' handler reports the reason.
  // `logger` exits when its input closes, which happens when this process exits.
  logger.unref()
  ;(logger.stderr as Socket).unref()
  return (line) => writeWhileRead(logger.stdin, line)
}
