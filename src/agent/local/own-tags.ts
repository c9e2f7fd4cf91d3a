/**
 * Tracks whether this agent has changed the tags of a service with `EnableTagOverride`, or merely has a copy of the catalog's. A registration
 * changes them if it differs from that copy, and a configuration file if it differs from its own last version.
 */
import { membersOf, text } from '../../records/decode.ts'
import type { ServiceData } from '../../state/records.ts'
import type { LocalService } from './sidecars.ts'
import { same } from './sync/core/compare.ts'

type Tags = readonly string[]

/** Saved for a service that a configuration file defines. An override is not saved: it may be outdated once the catalog has dropped it. */
export interface DefinedTags {
  readonly id: string
  readonly inFile: Tags
  readonly isPending: boolean
}

export const withRegisteredTags = (service: LocalService): LocalService =>
  service.enableTagOverride ? { ...service, registeredTags: service.tags } : service

export class OwnTags {
  /** The IDs of the services whose changed tags the catalog has not acknowledged. */
  readonly pending: Set<string>
  /** The IDs of the services from files that had no saved record. Other tags in the catalog may be an override, or an older file's. */
  readonly unrecorded = new Set<string>()
  readonly #inFiles: Map<string, Tags>

  constructor(registered: readonly string[], defined: readonly DefinedTags[]) {
    this.pending = new Set([...registered, ...defined.flatMap(({ id, isPending }) => (isPending ? id : []))])
    this.#inFiles = new Map(defined.map(({ id, inFile }) => [id, inFile]))
  }

  register({ id, name, tags, enableTagOverride }: ServiceData, before: ServiceData | undefined): void {
    this.#forgetFile(id)
    if (!enableTagOverride) this.pending.delete(id)
    else if (!before?.enableTagOverride || before.name !== name || !same(before.tags, tags))
      this.pending.add(id)
  }

  /** Returns the service with the tags that apply. Without a `copy` of them, nothing is known to have changed. */
  define<T extends ServiceData>(service: T, copy: Tags | undefined): T {
    const { id, tags, enableTagOverride } = service
    const before = this.#inFiles.get(id)
    if (!enableTagOverride) {
      this.forget(id)
      return service
    }
    this.#inFiles.set(id, tags)
    if (copy && before && same(before, tags)) return { ...service, tags: copy }
    if (copy) this.pending.add(id)
    else this.unrecorded.add(id)
    return service
  }

  forget(id: string): void {
    this.pending.delete(id)
    this.#forgetFile(id)
  }

  #forgetFile(id: string): void {
    for (const each of [this.#inFiles, this.unrecorded]) each.delete(id)
  }

  recordOf(id: string): DefinedTags | undefined {
    const inFile = this.#inFiles.get(id)
    return inFile && { id, inFile, isPending: this.pending.has(id) }
  }
}

export function readDefinedTags(json: unknown): DefinedTags | undefined {
  const { id, inFile, isPending } = membersOf(json)
  if (typeof id !== 'string' || !Array.isArray(inFile)) return undefined
  return {
    id,
    inFile: inFile.map((tag) => text(tag)),
    isPending: isPending === true,
  }
}
