/** A record of a declared table can change how readers see a node or an instance. The registered records stay as they are. */
import { compareText } from '../../base/order.ts'
import type { CheckData, CheckRecord, ServiceData, ServiceRecord, Stamped } from '../records.ts'
import { sameContent } from '../tables/same-content.ts'
import { foldCase } from '../topics.ts'

/** The node or the instance need not exist: the overlay applies whenever it does. */
export interface OverlayTarget {
  readonly node: string
  /** Empty for the node itself. */
  readonly serviceId: string
  /** The overlay applies only while the instance has this name. Empty for the node itself. */
  readonly serviceName: string
}

export interface Overlay extends OverlayTarget {
  /** Returns what readers see instead. Pure, and the tags may depend only on the registered tags. */
  fields(registered: ServiceRecord): Pick<ServiceData, 'tags' | 'meta' | 'weights'>
  /** A check that readers see in addition to the registered checks, replacing one with the same ID. Sessions ignore it. */
  readonly check: (CheckData & Stamped) | undefined
}

/** The overlays of one node. */
export type NodeOverlays = ReadonlyMap<string, Overlay>

export function overlayKey(serviceId: string, serviceName: string): string {
  return `${serviceId.length}:${serviceId}${foldCase(serviceName)}`
}

/** All overlays, by node. */
export class Overlays {
  readonly #byNode = new Map<string, Map<string, Overlay>>()

  /** Undefined if the node has none. */
  on(node: string): NodeOverlays | undefined {
    return this.#byNode.get(foldCase(node))
  }

  set({ node, serviceId, serviceName }: OverlayTarget, overlay: Overlay | undefined): void {
    const overlays = this.#byNode.get(foldCase(node)) ?? new Map<string, Overlay>()
    if (overlay) overlays.set(overlayKey(serviceId, serviceName), overlay)
    else overlays.delete(overlayKey(serviceId, serviceName))
    if (overlays.size > 0) this.#byNode.set(foldCase(node), overlays)
    else this.#byNode.delete(foldCase(node))
  }
}

/** The checks of an instance or a node as readers see them, sorted by ID. `owner` has the fields that they repeat. */
export function overlaidChecks(
  registered: readonly CheckRecord[],
  { check: added }: Overlay,
  owner: Pick<CheckRecord, 'node' | 'serviceName' | 'serviceTags'>,
): readonly CheckRecord[] {
  const all = added ? [...registered.filter(({ id }) => id !== added.id), added] : registered
  return all.map((check) => ({ ...check, ...owner })).toSorted(byId)
}

export function byId(a: CheckRecord, b: CheckRecord): number {
  return compareText(a.id, b.id)
}

/** The checks that only one of the lists has in this form. */
export function differing(old: readonly CheckRecord[], now: readonly CheckRecord[]): readonly CheckRecord[] {
  const missingIn = (list: readonly CheckRecord[]): ((check: CheckRecord) => boolean) => {
    const known = new Map(list.map((check) => [check.id, check]))
    return (check) => !sameContent(check, known.get(check.id))
  }
  return [...old.filter(missingIn(now)), ...now.filter(missingIn(old))]
}
