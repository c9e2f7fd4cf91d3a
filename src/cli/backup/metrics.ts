/** The snapshot agent's metrics, in Prometheus format. */
import { createServer, type Server } from 'node:http'
import { promHeading, promSample } from '../../formats/prometheus.ts'
import { CliError } from '../cli-error.ts'
import type { BackupStatus } from './status.ts'

interface BackupMetric {
  readonly kind: 'gauge' | 'counter'
  readonly help: string
  /** Undefined if there is no value. */
  readonly read: (status: BackupStatus) => number | undefined
}

const seconds = (ms: number | undefined): number | undefined => (ms === undefined ? undefined : ms / 1_000)

export const backupMetrics: Readonly<Record<string, BackupMetric>> = {
  proconsul_backup_active: {
    kind: 'gauge',
    help: '1 on the instance that takes the backups, 0 on standby instances',
    read: ({ isActive }) => Number(isActive),
  },
  proconsul_backup_interval_seconds: {
    kind: 'gauge',
    help: 'Time between two backups',
    read: ({ intervalMs }) => seconds(intervalMs),
  },
  proconsul_backup_last_success_timestamp_seconds: {
    kind: 'gauge',
    help: 'When the last good backup was taken; only on the active instance',
    read: ({ last, isActive }) => (isActive ? seconds(last?.takenMs) : undefined),
  },
  proconsul_backup_last_size_bytes: {
    kind: 'gauge',
    help: 'Size of the last good backup; only on the active instance',
    read: ({ last, isActive }) => (isActive ? last?.bytes : undefined),
  },
  proconsul_backup_last_duration_seconds: {
    kind: 'gauge',
    help: 'Time to save and verify the last backup of this instance',
    read: ({ lastDurationMs }) => seconds(lastDurationMs),
  },
  proconsul_backup_failures_total: {
    kind: 'counter',
    help: 'Failed attempts of this instance',
    read: ({ failures }) => failures,
  },
}

export function renderMetrics(status: BackupStatus): string {
  const blocks = Object.entries(backupMetrics).map(([name, { kind, help, read }]) => {
    const value = read(status)
    return value === undefined ? '' : promHeading(name, kind, help) + promSample(name, [], value)
  })
  return blocks.join('')
}

export interface MetricsAddress {
  readonly host: string
  readonly port: number
}

/** `127.0.0.1:9107`, `[::1]:9107` or `:9107`. Throws a `CliError` for anything else. */
export function parseMetricsAddress(text: string): MetricsAddress {
  const [, inBrackets, plain, port] = /^(?:\[([\da-fA-F:.]+)\]|([^:]*)):(\d{1,5})$/.exec(text) ?? []
  if (port === undefined || Number(port) > 65_535) {
    throw new CliError(`-metrics-addr=${text}: expected an address and a port such as 127.0.0.1:9107`)
  }
  return { host: inBrackets || plain || '0.0.0.0', port: Number(port) }
}

export async function serveMetrics({ host, port }: MetricsAddress, render: () => string): Promise<Server> {
  const server = createServer((request, response) => {
    const isFound = /^\/(metrics)?(\?|$)/.test(request.url ?? '')
    response.writeHead(isFound ? 200 : 404, { 'Content-Type': 'text/plain; version=0.0.4; charset=utf-8' })
    response.end(isFound ? render() : 'The metrics are at /metrics\n')
  })
  await new Promise<void>((resolve, reject) => {
    server.once('error', ({ message }) => reject(new CliError(`-metrics-addr: ${message}`)))
    server.listen(port, host, resolve)
  })
  return server
}
