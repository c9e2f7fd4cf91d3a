import { hostname } from 'node:os'
import type { Clock } from '../../base/clock.ts'
import type { AllMetrics, MeterName } from '../../domain/metrics.ts'
import type { MetricReport } from '../../ports/metrics.ts'
import type { TelemetryConfig } from '../../config/telemetry.ts'
import { measureRuntime } from './runtime.ts'
import { StatsdSender } from './statsd.ts'
import { StatsiteSender } from './statsite.ts'
import { Telemetry } from './telemetry.ts'

export interface RunningTelemetry {
  readonly telemetry: Telemetry
  stop(): void
}

/** Collects metrics, including those of this process, and sends them to the configured destinations. */
export function startTelemetry(clock: Clock, config: TelemetryConfig, table: AllMetrics): RunningTelemetry {
  const { prefix, statsd, statsite, dogstatsd, dogstatsdTags, prometheus, disableHostName, filter } = config
  const senders = [
    ...(statsd ? [new StatsdSender({ address: statsd, tags: undefined })] : []),
    ...(statsite ? [new StatsiteSender(statsite)] : []),
    ...(dogstatsd ? [new StatsdSender({ address: dogstatsd, tags: dogstatsdTags })] : []),
  ]
  // Consul adds the host name only where metrics of several hosts may mix.
  const isShared = prometheus || senders.length > 0
  const names = { prefix, filter, ...(isShared && !disableHostName && { hostName: hostname() }) }
  const telemetry = new Telemetry({ clock, wallNowMs: Date.now, table }, names)
  // Counters are created at startup, so that their first increase is visible.
  for (const [name, { kind }] of Object.entries(table))
    if (kind === 'counter') telemetry.meter(name as MeterName)
  const stopRuntime = measureRuntime(telemetry, clock)
  const send = (report: MetricReport): void => {
    for (const sender of senders) sender.send(report)
  }
  const stopTurning = telemetry.start(senders.length > 0 ? send : undefined)
  return {
    telemetry,
    stop() {
      stopRuntime()
      stopTurning()
      for (const sender of senders) sender.close()
    },
  }
}
