/** The graph on the page of a service. */
import { useMemo } from 'preact/hooks'
import type { Graph } from '../../sdk/src/gen/api.ts'
import { isOnAny, outdatedNodes } from '../catalog/condition-groups.ts'
import { useConditions } from '../catalog/condition-notices.tsx'
import { useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { Calls } from './calls.ts'

/** The graph does not know the nodes of its services. They are loaded only while the health of some node is outdated. */
export function useNearbyCalls(graph: Graph | undefined): Calls | undefined {
  const outdated = outdatedNodes(useConditions())
  const { value } = useOptional(outdated.size > 0 && request('GET /v1/internal/ui/services'), 10_000)
  return useMemo(
    () =>
      graph &&
      new Calls(
        graph,
        value?.map((service) => ({ name: service.Name, isOutdated: isOnAny(service, outdated) })),
      ),
    [graph, value, [...outdated].join()],
  )
}
