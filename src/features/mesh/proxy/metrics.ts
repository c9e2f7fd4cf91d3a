/** Metrics of the built-in proxy, in the format of Prometheus. */
import { promHeading, promSample } from '../../../formats/prometheus.ts'
import { isReallyHealthy } from '../watch/endpoints.ts'
import type { SidecarState } from '../watch/proxy-state.ts'
import { formatSocket, type UpstreamPlan } from './plan.ts'
import type { Tally } from './tally.ts'

export interface ProxyStatus {
  readonly state: SidecarState | undefined
  readonly inbound: Tally | undefined
  readonly upstreams: readonly { readonly plan: UpstreamPlan; readonly tally: Tally }[]
}

type Labels = Readonly<Record<string, string>>
type Sample = readonly [value: number, labels: Labels]

interface ProxyMetric {
  readonly kind: 'gauge' | 'counter'
  readonly help: string
  readonly read: (status: ProxyStatus) => readonly Sample[]
}

const labelsOf = (plan: UpstreamPlan): Labels => ({ upstream: plan.name, address: formatSocket(plan.listen) })

function tallies({ inbound, upstreams }: ProxyStatus): (readonly [Tally, Labels])[] {
  return [
    ...(inbound ? [[inbound, { direction: 'inbound' }] as const] : []),
    ...upstreams.map(({ plan, tally }) => [tally, { direction: 'outbound', ...labelsOf(plan) }] as const),
  ]
}

function ofTallies(kind: ProxyMetric['kind'], help: string, value: (tally: Tally) => number): ProxyMetric {
  return { kind, help, read: (status) => tallies(status).map(([tally, labels]) => [value(tally), labels]) }
}

export const proxyMetrics: Readonly<Record<string, ProxyMetric>> = {
  proconsul_proxy_connections: ofTallies('gauge', 'Open connections', ({ open }) => open.size),
  proconsul_proxy_connections_total: ofTallies('counter', 'Incoming connections', ({ accepted }) => accepted),
  proconsul_proxy_sent_bytes_total: ofTallies(
    'counter',
    'Payload sent to other proxies',
    ({ sentBytes }) => sentBytes,
  ),
  proconsul_proxy_received_bytes_total: ofTallies(
    'counter',
    'Payload received from other proxies',
    ({ receivedBytes }) => receivedBytes,
  ),
  proconsul_proxy_failures_total: {
    kind: 'counter',
    help: 'Failed connections and connection attempts, by reason',
    read: (status) =>
      tallies(status).flatMap(([{ failures }, labels]) =>
        [...failures].map(([reason, count]): Sample => [count, { ...labels, reason }]),
      ),
  },
  proconsul_proxy_healthy_instances: {
    kind: 'gauge',
    help: 'Healthy instances of an upstream, including its failover targets',
    read: ({ upstreams }) =>
      upstreams.map(({ plan }) => {
        const healthy = plan.targets.flatMap(({ endpoints, isLost }) =>
          isLost ? [] : endpoints.filter(isReallyHealthy),
        )
        return [healthy.length, labelsOf(plan)]
      }),
  },
  proconsul_proxy_certificate_expiry_timestamp_seconds: {
    kind: 'gauge',
    help: "When the proxy's certificate expires",
    read: ({ state }) => (state ? [[state.leaf.validBeforeMs / 1_000, {}]] : []),
  },
}

export function renderMetrics(status: ProxyStatus): string {
  const service = status.state?.registration.proxy.destinationServiceName ?? ''
  const blocks = Object.entries(proxyMetrics).map(([name, { kind, help, read }]) => {
    const lines = read(status).map(([value, labels]) =>
      promSample(name, Object.entries({ service, ...labels }), value),
    )
    return promHeading(name, kind, help) + lines.join('')
  })
  return blocks.join('')
}
