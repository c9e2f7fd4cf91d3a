/** Reports the gauges of `metrics.ts` for the peerings of all namespaces. */
import type { LabelledValue, Metrics } from '../../../domain/metrics.ts'
import { defaultNamespace } from '../../../domain/namespace.ts'
import type { Peering } from '../state/peerings.ts'
import type { PeeringStore } from './store.ts'

interface MeasuredNamespace {
  readonly registry: { readonly namespace: string }
  readonly peerings: Pick<PeeringStore, 'all' | 'exportsOf'>
  readonly links: { readonly isLeading: boolean }
}

type ValueOf = (peering: Peering, peerings: MeasuredNamespace['peerings']) => number | undefined

export function measurePeerings(metrics: Metrics, namespaces: Iterable<MeasuredNamespace>): void {
  const valuesOf = ({ registry, peerings }: MeasuredNamespace, valueOf: ValueOf): readonly LabelledValue[] =>
    peerings.all().flatMap((peering) => {
      const { namespace } = registry
      const labels = {
        peer_name: peering.name,
        peer_id: peering.id,
        ...(namespace !== defaultNamespace && { namespace }),
      }
      const value = valueOf(peering, peerings)
      return value === undefined ? [] : [{ labels, value }]
    })
  const reader = (valueOf: ValueOf) => (): readonly LabelledValue[] =>
    [...namespaces].flatMap((each) => (each.links.isLeading ? valuesOf(each, valueOf) : []))
  metrics.labelledGauge('peering.healthy', reader(healthOf))
  metrics.labelledGauge(
    'peering.exported_services',
    reader(({ name }, peerings) => peerings.exportsOf(name).names.length),
  )
}

/** A token that nobody has used yet is neither healthy nor a reason to page anybody. */
function healthOf({ state, isDown }: Peering): number | undefined {
  if (isDown) return 0
  return state === 'PENDING' || state === 'ESTABLISHING' ? undefined : 1
}
