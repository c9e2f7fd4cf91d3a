/** Reports the gauges of `metrics.ts` for the peerings of all namespaces. */
import type { LabelledValue, Metrics } from '../../../base/metrics.ts'
import type { Peering } from '../state/peerings.ts'
import type { Links } from './links.ts'

type ValueOf = (peering: Peering, links: Links) => number | undefined

export function measurePeerings(metrics: Metrics, namespaces: Iterable<Links>): void {
  const valuesOf = (links: Links, valueOf: ValueOf): readonly LabelledValue[] =>
    links.all().flatMap((peering) => {
      const { namespace } = links.ports.registry
      const labels = {
        peer_name: peering.name,
        peer_id: peering.id,
        ...(namespace && { namespace }),
      }
      const value = valueOf(peering, links)
      return value === undefined ? [] : [{ labels, value }]
    })
  const reader = (valueOf: ValueOf) => (): readonly LabelledValue[] =>
    [...namespaces].flatMap((links) => (links.isLeading ? valuesOf(links, valueOf) : []))
  metrics.labelledGauge('peering.healthy', reader(healthOf))
  metrics.labelledGauge(
    'peering.exported_services',
    reader(({ name }, links) => links.exportsOf(name).names.length),
  )
}

/** A token that nobody has used yet is neither healthy nor a reason to page anybody. */
function healthOf({ state, isDown }: Peering): number | undefined {
  if (isDown) return 0
  return state === 'PENDING' || state === 'ESTABLISHING' ? undefined : 1
}
