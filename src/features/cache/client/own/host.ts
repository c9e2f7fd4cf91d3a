/** The agent's own node, as the catalog would show it if it had all registrations. Pure. */
import type { NodeContents } from '../../../../agent/local/sync/core/compare.ts'
import { Host } from '../../../../state/catalog/host.ts'
import { overlayKey, type Overlay } from '../../../../state/catalog/overlay.ts'
import { healthCheck } from '../../../../state/catalog/serf-health.ts'
import { checkRecordOf, nodeRecordOf, serviceRecordOf } from '../../../../state/catalog/stamping.ts'
import type { NodeData } from '../../../../state/records.ts'
import type { KeptFields } from './kept-fields.ts'

export interface OwnHost {
  readonly host: Host
  /** If false, an instance that the cache shows as drained may have been drained by an override. */
  readonly knowsOverrides: boolean
  readonly kept: KeptFields
  /** Whether the catalog has rejected the last registration of the service with this ID. */
  isRefused(serviceId: string): boolean
}

/** The records have index 0, because no log has them. `overlays` is undefined if they are unknown. */
export function ownHost(
  { node, services, checks }: NodeContents,
  overlays: readonly Overlay[] | undefined,
  denials: ReadonlyMap<string, string>,
  kept: KeptFields,
  ofHost: readonly Overlay[] = [],
): OwnHost {
  const host = new Host(nodeRecordOf(node as NodeData, undefined, 0), { bytes: 0 }, (instance) => instance)
  const all = [...ofHost, ...(overlays ?? [])]
  if (all.length > 0) {
    host.setOverlays(new Map(all.map((each) => [overlayKey(each.serviceId, each.serviceName), each])), '')
  }
  for (const service of services.values()) host.setService(serviceRecordOf(host, service, undefined, 0))
  for (const check of [healthCheck(true), ...checks.values()]) {
    host.setCheck(checkRecordOf(host, check, undefined, 0))
  }
  return {
    host,
    knowsOverrides: overlays !== undefined,
    kept,
    isRefused: (id) => denials.has(`service ${id}`),
  }
}
