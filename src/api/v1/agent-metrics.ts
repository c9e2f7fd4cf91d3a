import { promHeading, promSample } from '../../formats/prometheus.ts'
import type { MeterReport, MetricReport } from '../../ports/metrics.ts'
import type { ApiReply } from '../../ports/request.ts'
import { pause } from '../../base/pause.ts'
import type { AgentContext } from '../agent-context.ts'
import type { Call } from '../call.ts'
import { jsonReply, textReply } from '../replies.ts'
import { whileAllowed } from '../rights.ts'
import { renderProcessMetrics } from './process-metrics.ts'

const prometheusType = { 'Content-Type': 'text/plain; version=0.0.4; charset=utf-8' }

export function read({ telemetry }: AgentContext, call: Call): ApiReply {
  if (!asksForPrometheus(call)) return jsonReply(summary(telemetry.report()))
  if (telemetry.prometheus)
    return textReply(200, exposition(telemetry.report()) + renderProcessMetrics(), prometheusType)
  const reason = 'Prometheus is not enabled since its retention time is not positive'
  // Return a comment, so that scraping all agents causes no error, and readers learn which setting is missing.
  const comment = `# ${reason}; see telemetry.prometheus_retention_time\n`
  return textReply(200, comment, { ...prometheusType, 'X-Consul-Reason': reason })
}

/** Sends the last complete interval as JSON, repeatedly, until the client disconnects. */
export function stream({ telemetry, clock }: AgentContext, { request, rights }: Call): ApiReply {
  const { cancellation } = request
  async function* reports(): AsyncGenerator<Buffer> {
    while (!cancellation.cancelled) {
      const report = telemetry.report()
      yield Buffer.from(`${JSON.stringify(summary(report), undefined, 2)}\n`)
      await pause(clock, report.intervalMs, cancellation)
    }
  }
  return { ...textReply(200, ''), stream: whileAllowed(rights, reports()) }
}

export function asksForPrometheus({ query, request }: Call): boolean {
  return query.first('format') === 'prometheus' || asksForText(request.headers['accept'])
}

/** The `Accept` header of Prometheus. */
function asksForText(accept = ''): boolean {
  return /application\/openmetrics-text|text\/plain;\s*version=0\.(0\.)?4/.test(accept)
}

function summary({ beganMs, intervalMs, gauges, meters }: MetricReport): object {
  const figures = (kind: MeterReport['kind']): object[] =>
    meters
      .filter((metered) => metered.kind === kind && metered.interval.count > 0)
      .map(({ name, labels, interval: { count, sum, min, max, mean, deviation } }) => ({
        Name: name,
        Count: count,
        Rate: (sum * 1_000) / intervalMs,
        Sum: sum,
        Min: min,
        Max: max,
        Mean: mean,
        Stddev: deviation,
        Labels: labels,
      }))
  return {
    Timestamp: `${new Date(beganMs).toISOString().slice(0, 19).replace('T', ' ')} +0000 UTC`,
    Gauges: gauges.map(({ name, value, labels = {} }) => ({ Name: name, Value: value, Labels: labels })),
    Points: [],
    Counters: figures('counter'),
    Samples: figures('sample'),
  }
}

function exposition({ gauges, meters }: MetricReport): string {
  const lines = gauges.map(({ name, help, value, labels = {} }, at) => {
    const heading = name === gauges[at - 1]?.name ? '' : promHeading(plain(name), 'gauge', help)
    return heading + promSample(plain(name), Object.entries(labels), value)
  })
  let described = ''
  for (const metered of meters) {
    const { name, kind, help } = metered
    if (name !== described) lines.push(promHeading(plain(name), kind === 'counter' ? kind : 'summary', help))
    described = name
    lines.push(...values(metered))
  }
  return lines.join('')
}

function values({ name, kind, labels, interval, total }: MeterReport): string[] {
  const [series, pairs] = [plain(name), Object.entries(labels)]
  if (kind === 'counter') return [promSample(series, pairs, total.sum)]
  return [
    ...[0.5, 0.9, 0.99].map((share) =>
      promSample(series, [...pairs, ['quantile', String(share)]], interval.quantile(share)),
    ),
    promSample(`${series}_sum`, pairs, total.sum),
    promSample(`${series}_count`, pairs, total.count),
  ]
}

function plain(name: string): string {
  return name.replaceAll(/[^\w:]/g, '_')
}
