/** Metrics for service states, using the health history's terms. consul_exporter does not have them. */
import { isFlapping, momentaryState } from '../history/states.ts'
import type { Timelines } from '../history/timelines.ts'
import type { Family, Sample } from './exposition.ts'

/** Reads everything up front, because the timelines may change while the output is written. */
export function serviceFamilies(
  timelines: Timelines,
  isShown: (service: string) => boolean,
): readonly Family[] {
  const services = [...timelines.services(), ...timelines.goneServices()]
    .filter(({ serviceName }) => isShown(serviceName))
    .map((timeline) => ({
      timeline,
      name: timeline.serviceName,
      counts: timelines.counts(timeline.serviceName),
    }))
  const family = (name: string, help: string, count: 'total' | 'healthy'): Family => ({
    name: `consul_service_${name}`,
    help,
    labels: ['service_name'],
    samples: () => services.map(({ name, counts }): Sample => [counts[count], name]),
  })
  const states: Family = {
    name: 'consul_service_state',
    help: "1 for the service's current state, and also for flapping if it is flapping",
    labels: ['service_name', 'state'],
    *samples() {
      for (const { name, timeline } of services) {
        yield [1, name, momentaryState(timeline)]
        if (isFlapping(timeline)) yield [1, name, 'flapping']
      }
    },
  }
  return [
    states,
    family('instances', 'Number of instances', 'total'),
    family('healthy_instances', 'Number of passing or warning instances', 'healthy'),
  ]
}
