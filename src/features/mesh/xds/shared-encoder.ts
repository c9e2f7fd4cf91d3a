/** Encodes each distinct resource once, however many streams need it, and frees it when no stream does. */
import { hash } from 'node:crypto'
import { encodeResource, versionSuffixOf, type EncodedResource } from './encode.ts'
import type { Snapshot } from './protocol.ts'
import { messageNames, type Resource, type ResourceType } from '../envoy/resource.ts'

export class SharedEncoder {
  readonly #byIdentity = new WeakMap<Resource, EncodedResource>()
  readonly #byContent = new Map<string, WeakRef<EncodedResource>>()
  readonly #collected = new FinalizationRegistry<string>((key) => {
    if (!this.#byContent.get(key)?.deref()) this.#byContent.delete(key)
  })

  /** Throws if two different resources have the same name, and without `onInvalid` also if one is invalid. */
  encodeAll(
    resources: readonly Resource[],
    onInvalid?: (resource: Resource, error: Error) => void,
  ): Snapshot['resources'] {
    const all = Object.fromEntries(Object.keys(messageNames).map((type) => [type, new Map()])) as Record<
      ResourceType,
      Map<string, EncodedResource>
    >
    for (const resource of resources) {
      const { type, name } = resource
      let encoded
      try {
        encoded = this.encode(resource)
      } catch (error) {
        if (!onInvalid) throw error
        onInvalid(resource, error as Error)
        continue
      }
      if ((all[type].get(name) ?? encoded).version !== encoded.version)
        throw new Error(`two resources of type ${type} have the name ${JSON.stringify(name)}`)
      all[type].set(name, encoded)
    }
    return all
  }

  encode(resource: Resource): EncodedResource {
    return this.#byIdentity.get(resource) ?? this.#encode(resource)
  }

  isEncodingOf(resource: Resource, { version }: EncodedResource): boolean {
    return this.#byIdentity.get(resource)?.version === version
  }

  #encode(resource: Resource): EncodedResource {
    const { type, name, json } = resource
    const key = hash('sha256', JSON.stringify([type, name, json, versionSuffixOf(resource)]), 'base64')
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
