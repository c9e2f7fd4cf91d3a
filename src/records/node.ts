/** A host in the catalog. */
import { asSent } from './as-sent.ts'
import { field, record, stamps, type ObjectOf, type Stamped } from './record.ts'
import { labels, text } from './types.ts'

export const nodeFields = {
  /** UUID of the agent. Empty for a node registered through the catalog without one. */
  id: field('ID', text),
  name: field('Node', text),
  address: field('Address', text),
  taggedAddresses: field('TaggedAddresses', labels),
  meta: field('Meta', labels),
  asSent,
}

export interface NodeData extends ObjectOf<typeof nodeFields> {}
export interface NodeRecord extends NodeData, Stamped {}

export const node = record({ ...nodeFields, ...stamps })
