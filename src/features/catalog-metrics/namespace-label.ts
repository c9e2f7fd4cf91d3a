/** Adds the series of other namespaces to the families of `default`, whose own series stay unchanged. */
import type { Family } from './exposition.ts'

/** Dashboards take these for the size of the cluster, and each agent is already a node in `default`. */
const isOfCluster = ({ name }: Family): boolean => name.startsWith('consul_serf_')

export function withNamespaces(
  inDefault: readonly Family[],
  others: ReadonlyMap<string, readonly Family[]>,
): readonly Family[] {
  const combined = (family: Family): Family => ({
    ...family,
    labels: [...family.labels, 'namespace'],
    *samples() {
      yield* family.samples()
      for (const [namespace, families] of others)
        for (const sample of families.find(({ name }) => name === family.name)?.samples() ?? [])
          yield sample && [...sample, namespace]
    },
  })
  return inDefault.map((family) => (others.size === 0 || isOfCluster(family) ? family : combined(family)))
}
