/** Reduces instances to what Consul can store. It rejects a whole service for one that it cannot. Pure. */
import { metadataFault, metadataPairsMax, metadataValueLengthMax } from '../../../domain/metadata.ts'
import type { Steps } from '../../../base/steps.ts'
import type { ServiceInstance } from '../../../state/records.ts'
import { excerpt } from '../protocol/peer-error.ts'

export interface Storable {
  /** Those that needed no change are the same objects. */
  readonly instances: readonly ServiceInstance[]
  /** The first thing that is left out, and why. */
  readonly omission: string | undefined
}

type Omit = (what: string, why: string) => void

export function* storable(all: readonly ServiceInstance[]): Steps<Storable> {
  const instances: ServiceInstance[] = []
  let omission: string | undefined
  for (const instance of all) {
    const omit: Omit = (what, why) => (omission ??= `${what} of ${excerpt(instance.service.id, 64)} (${why})`)
    instances.push(withValidNodeId(withValidMetadata(instance, omit), omit))
    yield
  }
  return { instances, omission }
}

function withValidMetadata(instance: ServiceInstance, omit: Omit): ServiceInstance {
  const pairs = Object.entries(instance.service.meta ?? {})
  const kept: [string, string][] = []
  for (const [key, value] of pairs) {
    const isFull = kept.length === metadataPairsMax
    const fault = isFull ? `More than ${metadataPairsMax} pairs` : pairFault(key, value)
    if (fault === undefined) kept.push([key, value])
    else omit(`the metadata "${excerpt(key, 64)}"`, fault)
  }
  if (kept.length === pairs.length) return instance
  return { ...instance, service: { ...instance.service, meta: Object.fromEntries(kept) } }
}

/** Our agents count the characters of a value, and Consul its bytes. */
function pairFault(key: string, value: string): string | undefined {
  if (Buffer.byteLength(value) <= metadataValueLengthMax) return metadataFault(key, value)
  return `Value is longer than ${metadataValueLengthMax} bytes`
}

/** The catalog, like Consul's, lets further dashes stand for digits. Consul's database does not. */
function withValidNodeId(instance: ServiceInstance, omit: Omit): ServiceInstance {
  const { node } = instance
  if (node.id === '' || /^[\da-f]{32}$/i.test(node.id.replaceAll('-', ''))) return instance
  omit('the node ID', 'Not a UUID')
  return { ...instance, node: { ...node, id: '' } }
}
