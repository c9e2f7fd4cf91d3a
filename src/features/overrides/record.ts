/** An override for one instance or node. Each of its parts is set, removed and expired independently. */
import { field, internal, optional, record, stamps } from '../../records/record.ts'
import { weights } from '../../records/service.ts'
import {
  count,
  dictionary,
  labels,
  orNil,
  text,
  textOrNone,
  texts,
  time,
  type TypeOf,
} from '../../records/types.ts'
import type { OverlayTarget } from '../../state/catalog/overlay.ts'
import type { Unstamped } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'

/** Who set a part, when and why. */
const origin = record({
  /** Empty without ACLs. */
  accessorId: field('AccessorID', text),
  /** The token's description at that time. */
  description: field('Description', text),
  reason: field('Reason', text),
  setAt: field('SetAt', time),
  expiresAt: optional(field('ExpiresAt', time)),
  /** Only for the weights of an instance: the tag whose selector they belong to. */
  withTag: optional(field('WithTag', textOrNone)),
  /** The index of the log entry that set the part. */
  index: internal(count),
})

export const override = record({
  /** Empty for a selector, as is the ID. */
  node: field('Node', text),
  /** Empty for the node itself, as is the service name. */
  serviceId: field('ServiceID', text),
  serviceName: field('ServiceName', text),
  /** Makes this a selector: weights for the service's instances with this tag, in lower case. See selectors.ts. */
  withTag: optional(field('WithTag', textOrNone)),
  /** The reason for the maintenance. */
  maintenance: optional(field('Maintenance', textOrNone)),
  weights: optional(field('Weights', orNil(weights))),
  /** Added to the registered tags. `!tag` hides a tag. */
  tags: optional(field('Tags', orNil(texts))),
  /** Replaces registered values. An empty value hides its key. */
  meta: optional(field('Meta', labels)),
  /** Keyed by the `partNames` of the parts that are set. */
  origins: field('Origins', dictionary(origin)),
  /** When the leader noticed that the instance or node is not in the catalog. */
  absentSince: optional(field('AbsentSince', time)),
  /** The node's ID when it was last seen, so that the override follows the node to a new name. */
  nodeId: optional(internal(textOrNone)),
  /** Only outside `default`: the reason why the whole host is drained there, and since which index. See host-drains.ts. */
  hostMaintenance: optional(field('HostMaintenance', textOrNone)),
  hostIndex: optional(internal(count)),
  ...stamps,
})

export type Origin = TypeOf<typeof origin>
export type OverrideRecord = TypeOf<typeof override>
export type OverrideData = Unstamped<OverrideRecord>

export const partNames = {
  maintenance: 'Maintenance',
  weights: 'Weights',
  tags: 'Tags',
  meta: 'Meta',
} as const

export type Part = keyof typeof partNames
export type Parts = Pick<OverrideData, Part>

export const parts = Object.keys(partNames) as readonly Part[]

export interface Target extends OverlayTarget {
  readonly withTag?: string | undefined
}

/** The key includes the service name, so a service that reuses an ID neither inherits nor replaces another's override. */
export function keyOf({ node, serviceId, serviceName, withTag }: Target): string {
  return JSON.stringify([foldCase(node), withTag ?? serviceId, foldCase(serviceName)])
}

export function targetOf({
  node,
  serviceId,
  serviceName,
  withTag,
}: Target): OverlayTarget & { readonly withTag?: string } {
  return { node, serviceId, serviceName, ...(withTag !== undefined && { withTag }) }
}

export function describe({ node, serviceId, withTag }: Omit<Target, 'serviceName'>): string {
  if (withTag !== undefined) return `instances with the tag ${JSON.stringify(withTag)}`
  const onNode = `node ${JSON.stringify(node)}`
  return serviceId === '' ? onNode : `instance ${JSON.stringify(serviceId)} on ${onNode}`
}
