/** The series that Prometheus's client libraries export for any process. They have no prefix, and exist only in that format. */
import { readFileSync } from 'node:fs'
import { performance } from 'node:perf_hooks'
import { descriptors } from '../../system/files/descriptors.ts'
import { promHeading, promSample } from '../../formats/prometheus.ts'

interface ProcessMetric {
  readonly kind: 'gauge' | 'counter'
  readonly help: string
  readonly read: () => number | undefined
}

const processMetrics: Readonly<Record<string, ProcessMetric>> = {
  process_cpu_seconds_total: { kind: 'counter', help: 'User and system CPU time', read: cpuSeconds },
  process_open_fds: { kind: 'gauge', help: 'Open file descriptors', read: () => descriptors.counted.open },
  process_max_fds: { kind: 'gauge', help: 'Limit of file descriptors', read: () => descriptors.limit },
  process_resident_memory_bytes: {
    kind: 'gauge',
    help: 'Resident memory',
    read: () => process.memoryUsage.rss(),
  },
  process_virtual_memory_bytes: { kind: 'gauge', help: 'Virtual memory', read: virtualBytes },
  process_start_time_seconds: {
    kind: 'gauge',
    help: 'Start of the process',
    read: () => performance.timeOrigin / 1_000,
  },
}

export function renderProcessMetrics(): string {
  const blocks = Object.entries(processMetrics).map(([name, { kind, help, read }]) => {
    try {
      const value = read() ?? Number.NaN
      return Number.isFinite(value) ? promHeading(name, kind, help) + promSample(name, [], value) : ''
    } catch {
      // The system has no /proc, or the process is out of file descriptors.
      return ''
    }
  })
  return blocks.join('')
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}

function virtualBytes(): number {
  return 1_024 * Number(/^VmSize:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1])
}
