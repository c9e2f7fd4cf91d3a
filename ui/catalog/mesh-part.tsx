/** Loads the graph only for services that have calls, and the mesh section only for services in the mesh. */
import type { ComponentChildren } from 'preact'
import { useRef } from 'preact/hooks'
import { useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { isInDefault } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import { lazy } from '../parts/lazy.tsx'
import { isPartial } from '../parts/visibility.tsx'
import type { ServiceData } from './service-data.ts'

const FailingCalls = lazy(
  async () => (await import('../graph/service-graph.tsx')).FailingCalls,
  () => null,
)
const ServiceGraph = lazy(async () => (await import('../graph/service-graph.tsx')).ServiceGraph, LoadFailure)
const ServiceMesh = lazy(async () => (await import('../mesh/service-mesh.tsx')).ServiceMesh, LoadFailure)

const routingKinds = new Set(['service-router', 'service-splitter', 'service-resolver'])

/** Reloads the page, because browsers remember that a module failed to load. */
export function LoadFailure(): ComponentChildren {
  return (
    <p class="notice">
      {say('viewFailed')} <button onClick={() => location.reload()}>{say('tryAgain')}</button>
    </p>
  )
}

export function CallFailures({ data: { name, graph } }: { data: ServiceData }): ComponentChildren {
  return <div>{Boolean(graph.value?.Edges.length) && <FailingCalls name={name} graph={graph} />}</div>
}

export function MeshSections({
  data: { name, instances, proxies, graph },
}: {
  data: ServiceData
}): ComponentChildren {
  const filter = `Name == ${JSON.stringify(name)}`
  const entries = useOptional(
    isInDefault() && request('GET /v1/config/{kind}', { path: { kind: '' }, query: { filter } }),
    10_000,
  )
  const kind = instances.value?.[0]?.Service.Kind ?? ''
  const hasProxies = kind !== '' || Boolean(proxies.value?.length) || isPartial(proxies)
  const isRouted = entries.value?.some(({ Kind }) => routingKinds.has(Kind)) ?? false
  // The section stays when the last proxy leaves, because it may have the focus or an open dialog.
  const isInMesh = useRef(false)
  isInMesh.current ||= instances.isLoaded && (hasProxies || isRouted)
  return (
    <>
      {Boolean(graph.value?.Edges.length) && (
        <ServiceGraph name={name} graph={graph} isListed={!hasProxies} />
      )}
      {isInMesh.current && <ServiceMesh {...{ name, kind, instances, proxies, graph, entries }} />}
    </>
  )
}
