/** Encodes each distinct resource once, however many streams need it, and forgets it when none does. */
import { hash } from 'node:crypto'
import { encodeResource, type EncodedResource } from './encode.ts'
import type { Snapshot } from './protocol.ts'
import { messageNames, type Resource, type ResourceType } from './resource.ts'

export class SharedEncoder {
  readonly #byIdentity = new WeakMap<Resource, EncodedResource>()
  readonly #byContent = new Map<string, WeakRef<EncodedResource>>()
  readonly #collected = new FinalizationRegistry<string>((key) => {
    if (!this.#byContent.get(key)?.deref()) this.#byContent.delete(key)
  })

  /** Throws if a resource is invalid, or if two different ones have the same name. */
  encodeAll(resources: readonly Resource[]): Snapshot['resources'] {
    const all = Object.fromEntries(Object.keys(messageNames).map((type) => [type, new Map()])) as Record<
      ResourceType,
      Map<string, EncodedResource>
    >
    for (const resource of resources) {
      const { type, name } = resource
      const encoded = this.#byIdentity.get(resource) ?? this.#encode(resource)
      if ((all[type].get(name) ?? encoded).version !== encoded.version)
        throw new Error(`two resources of the type ${type} have the name ${JSON.stringify(name)}`)
      all[type].set(name, encoded)
    }
    return all
  }

  #encode(resource: Resource): EncodedResource {
    const key = hash('sha256', JSON.stringify([resource.type, resource.name, resource.json]), 'base64')
    let encoded = this.#byContent.get(key)?.deref()
    if (!encoded) {
      encoded = encodeResource(resource)
      this.#byContent.set(key, new WeakRef(encoded))
      this.#collected.register(encoded, key)
    }
    this.#byIdentity.set(resource, encoded)
    return encoded
  }
}
