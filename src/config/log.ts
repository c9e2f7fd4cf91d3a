/** What this agent logs, and where. */
import { notNegative } from './bounds.ts'
import type { LogLevel } from '../base/logger.ts'
import type { Choices } from './choices.ts'
import type { Setting } from './settings.ts'

/** Rotated files carry a timestamp in their names, as in `consul-1608199829163000000.log`. */
export interface LogFileConfig {
  /** As typed; a folder if it ends with a slash. */
  readonly path: string
  /** A new file begins after this many bytes, or this much time. */
  readonly bytesMax: number
  readonly rotateMs: number
  /** Number of rotated files to keep; `Infinity`: all. */
  readonly keep: number
}

/** The names that syslog knows. */
const facilities = /^(KERN|USER|MAIL|DAEMON|AUTH|SYSLOG|LPR|NEWS|UUCP|CRON|AUTHPRIV|FTP|LOCAL[0-7])$/

export const logSettings = {
  log_level: {
    flag: 'log-level',
    kind: 'text',
    value: 'LEVEL',
    help: 'trace, debug, info, warn or error (default info)',
    reloads: true,
  },
  log_sublevels: {
    kind: 'pairs',
    help: 'Log level of single areas, by the name that their lines begin with, such as raft',
    reloads: true,
  },
  log_json: { flag: 'log-json', kind: 'boolean', help: 'Write each line of the log as JSON' },
  log_file: {
    flag: 'log-file',
    kind: 'text',
    value: 'FILE',
    help: 'Also write the log to this file; a name that ends with a slash is a folder',
  },
  log_rotate_bytes: {
    flag: 'log-rotate-bytes',
    kind: 'number',
    value: 'BYTES',
    help: 'Start a new log file at this size (default 0: no limit)',
  },
  log_rotate_duration: {
    flag: 'log-rotate-duration',
    kind: 'duration',
    value: 'TIME',
    help: 'Start a new log file after this time (default 24h)',
  },
  log_rotate_max_files: {
    flag: 'log-rotate-max-files',
    kind: 'number',
    value: 'COUNT',
    help: 'Number of older log files to keep; -1 for none (default 0: all)',
  },
  enable_syslog: { flag: 'syslog', kind: 'boolean', help: 'Also send the log to syslog' },
  syslog_facility: { kind: 'text', help: 'Syslog facility (default LOCAL0)' },
} as const satisfies Readonly<Record<string, Setting>>

/** The syslog facility; undefined if syslog is disabled. */
export function settleSyslog(choices: Choices): string | undefined {
  const facility = (choices.get('syslog_facility') || 'LOCAL0').toUpperCase()
  if (!facilities.test(facility)) {
    choices.problems.push(
      `syslog_facility: "${facility}": expected LOCAL0 to LOCAL7, DAEMON, USER or the like`,
    )
  }
  return choices.get('enable_syslog') ? facility : undefined
}

const levels = ['trace', 'debug', 'info', 'warn', 'error'] as const

export function settleLogLevel(choices: Choices, dev: boolean): LogLevel {
  return readLevel(choices, choices.get('log_level')) ?? (dev ? 'debug' : 'info')
}

export function settleAreaLogLevels(choices: Choices): Readonly<Record<string, LogLevel>> {
  const given = Object.entries(choices.get('log_sublevels') ?? {})
  // `consul monitor` and log readers show areas as `agent.raft`, so both spellings are accepted.
  return Object.fromEntries(
    given.map(([area, text]) => [area.replace(/^agent\./, ''), readLevel(choices, text) ?? 'info']),
  )
}

function readLevel(choices: Choices, text: string | undefined): LogLevel | undefined {
  if (!text) return undefined
  const level = levels.find((known) => known === text.toLowerCase().replace(/^err$/, 'error'))
  if (level === undefined) {
    choices.problems.push(
      `Invalid log level: ${text}. Valid log levels are: [TRACE DEBUG INFO WARN ERR ERROR]`,
    )
  }
  return level
}

export function settleLogFile(choices: Choices): LogFileConfig | undefined {
  const path = choices.get('log_file')
  const keep = choices.get('log_rotate_max_files') ?? 0
  const file = {
    bytesMax: notNegative(choices, 'log_rotate_bytes', 0) || Infinity,
    rotateMs: notNegative(choices, 'log_rotate_duration', 86_400_000) || 86_400_000,
    keep: keep === 0 ? Infinity : Math.max(0, keep),
  }
  return path ? { path, ...file } : undefined
}
