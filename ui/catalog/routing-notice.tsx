/** Config entries may divide mesh traffic before weights apply. */
import type { ComponentChildren } from 'preact'
import type { DiscoveryChain } from '../../sdk/src/gen/api.ts'
import { useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { isInDefault } from '../parts/addresses.ts'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { ShareRow } from './share-row.tsx'

/** Undefined if all calls in the mesh go to the whole service. */
export function useDividingChain(service: string): DiscoveryChain | undefined {
  const chain = useOptional(
    isInDefault() && request('GET /v1/discovery-chain/{service}', { path: { service } }),
    3_000,
  ).value?.Chain
  const start = chain?.Nodes[chain.StartNode]
  if (!chain || !start) return undefined
  const target = chain.Targets[start.Resolver?.Target ?? '']
  return target?.Service.toLowerCase() === service.toLowerCase() && !target.ServiceSubset ? undefined : chain
}

/** Explains which clients the weighted shares apply to, and what the mesh does instead. */
export function RoutingNotice({ name }: { name: string }): ComponentChildren {
  const chain = useDividingChain(name)
  if (!chain) return null
  const { Nodes, Targets, StartNode } = chain
  const rows = (Nodes[StartNode]?.Splits ?? []).map(({ Weight = 0, NextNode }) => {
    const { Service = NextNode, ServiceSubset: subset } =
      Targets[Nodes[NextNode]?.Resolver?.Target ?? ''] ?? {}
    return <ShareRow share={Weight / 100}>{verbatim(subset ? `${Service} · ${subset}` : Service)}</ShareRow>
  })
  return (
    <>
      <div class="notice warning routed">
        <p>{sentence('meshDivides', { name })}</p>
        {rows.length > 0 && <ul class="shares">{rows}</ul>}
      </div>
      <b>{say('sharesOutsideMesh')}</b>
    </>
  )
}
