/** What this agent logs, and where. */
import type { LogLevel } from '../base/logger.ts'
import type { Resolver } from './resolver.ts'
import { rule, setting, type Resolved } from './setting.ts'

/** Rotated files carry a timestamp in their names, as in `consul-1608199829163000000.log`. */
export interface LogFileConfig {
  /** The path as the user typed it; a directory if it ends with a slash. */
  readonly path: string
  /** A new file begins after this many bytes, or this much time. */
  readonly bytesMax: number
  readonly rotateMs: number
  /** Number of rotated files to keep; `Infinity`: all. */
  readonly keep: number
}

/** The syslog facility names. */
const facilities = /^(KERN|USER|MAIL|DAEMON|AUTH|SYSLOG|LPR|NEWS|UUCP|CRON|AUTHPRIV|FTP|LOCAL[0-7])$/

const defaultFacility = 'LOCAL0'

const fileSettings = {
  path: setting('log_file', {
    kind: 'text',
    flag: 'log-file',
    value: 'FILE',
    help: 'Also write the log to this file; a name that ends with a slash is a directory',
    example: '"/var/log/proconsul/"',
  }),
  bytes: setting('log_rotate_bytes', {
    kind: 'number',
    default: 0,
    defaultMeans: 'no limit',
    min: 0,
    flag: 'log-rotate-bytes',
    value: 'BYTES',
    help: 'Start a new log file at this size',
    example: '100000000',
  }),
  rotateMs: setting('log_rotate_duration', {
    kind: 'duration',
    default: '24h',
    zeroIsDefault: true,
    min: 0,
    flag: 'log-rotate-duration',
    value: 'TIME',
    help: 'Start a new log file after this time',
    example: '"1h"',
  }),
  files: setting('log_rotate_max_files', {
    kind: 'number',
    default: 0,
    defaultMeans: 'all',
    flag: 'log-rotate-max-files',
    value: 'COUNT',
    help: 'Number of older log files to keep; -1 for none',
    example: '7',
  }),
}

export const logSettings = {
  logLevel: setting('log_level', {
    kind: 'text',
    default: 'info',
    inDev: 'debug',
    flag: 'log-level',
    value: 'LEVEL',
    help: 'trace, debug, info, warn or error',
    example: '"warn"',
    reloads: true,
    convert: level,
    debug: (name) => ({ 'Logging.LogLevel': name.toUpperCase() }),
  }),
  areaLogLevels: setting('log_sublevels', {
    kind: 'pairs',
    help: 'Log levels for individual subsystems, by the prefix of their log lines, such as raft',
    example: '{ raft = "debug" }',
    reloads: true,
    convert: areaLevels,
  }),
  logJson: setting('log_json', {
    kind: 'boolean',
    flag: 'log-json',
    help: 'Write each line of the log as JSON',
    debug: 'Logging.LogJSON',
  }),
  logFile: rule(fileSettings, logFile, { debug: (file) => ({ 'Logging.LogFilePath': file?.path ?? '' }) }),
  /** The facility; undefined if syslog is disabled. */
  syslog: rule(
    {
      enabled: setting('enable_syslog', {
        kind: 'boolean',
        flag: 'syslog',
        help: 'Also send the log to syslog',
      }),
      facility: setting('syslog_facility', {
        kind: 'text',
        default: defaultFacility,
        help: 'Syslog facility',
        example: '"DAEMON"',
        convert: facility,
      }),
    },
    (values, { host, problems }) => {
      if (values.enabled && host.unsupported?.syslog)
        problems.push(`enable_syslog: ${host.unsupported.syslog}`)
      return values.enabled ? values.facility : undefined
    },
    {
      debug: (name) => ({
        'Logging.EnableSyslog': name !== undefined,
        'Logging.SyslogFacility': name ?? defaultFacility,
      }),
    },
  ),
}

function facility(text: string, { problems }: Resolver): string {
  const name = text.toUpperCase()
  if (!facilities.test(name))
    problems.push(`syslog_facility: "${name}": expected LOCAL0 to LOCAL7, DAEMON, USER or the like`)
  return name
}

const levels = ['trace', 'debug', 'info', 'warn', 'error'] as const

/** Returns `info` for an empty or invalid text. */
function level(text: string, { problems }: Resolver): LogLevel {
  const found = levels.find((known) => known === text.toLowerCase().replace(/^err$/, 'error'))
  if (text && found === undefined)
    problems.push(`Invalid log level: ${text}. Valid log levels are: [TRACE DEBUG INFO WARN ERR ERROR]`)
  return found ?? 'info'
}

/** `consul monitor` and log readers show areas as `agent.raft`, so this accepts both spellings. */
function areaLevels(
  given: Readonly<Record<string, string>>,
  resolver: Resolver,
): Readonly<Record<string, LogLevel>> {
  return Object.fromEntries(
    Object.entries(given).map(([area, text]) => [area.replace(/^agent\./, ''), level(text, resolver)]),
  )
}

function logFile({ path, bytes, rotateMs, files }: Resolved<typeof fileSettings>): LogFileConfig | undefined {
  if (path === undefined) return undefined
  return { path, bytesMax: bytes || Infinity, rotateMs, keep: files === 0 ? Infinity : Math.max(0, files) }
}
