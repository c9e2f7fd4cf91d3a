/** Adapts a backup with all its namespaces to this cluster. Pure. */
import { failure } from '../../base/failure.ts'
import type { Adoption, AdoptionOptions, OnRecord } from '../snapshot/snapshot-adoption.ts'
import { sectionFrame, SectionReader, type ChunkReader } from './sections.ts'
import type { Stores } from './stores.ts'
import { isProductionIn } from './table.ts'

interface Options extends AdoptionOptions {
  readonly force?: boolean | undefined
  /** The namespaces that the caller named. */
  readonly named?: readonly string[] | undefined
}

/** Like `StateStore.adoption`. Without `force`, `end` throws `namespace.not-empty` if the backup lacks a namespace. */
export function adoptionOfAll(
  stores: Stores,
  position: number,
  { force = false, named = [], ...options }: Options,
): Adoption {
  const adoptions: Adoption[] = []
  const saved = new Set<string>()
  let output: Iterable<Buffer>[] = []
  const readerOf = (adoption: Adoption): ChunkReader => {
    adoptions.push(adoption)
    return { add: (chunk) => void output.push(adoption.add(chunk)), end: () => adoption.end() }
  }
  const reader = new SectionReader(
    (noteNamespaces) => {
      const onRecord: OnRecord = (kind, body) => {
        noteNamespaces(kind, body)
        options.onRecord?.(kind, body)
      }
      return readerOf(stores.root.adoption(position, { ...options, onRecord }))
    },
    (name) => {
      saved.add(name)
      output.push([sectionFrame(name)])
      const indexOffset = root.indexOffset()
      return readerOf(stores.storeOrEmpty(name).adoption(position, { ...options, metadata: {}, indexOffset }))
    },
  )
  const root = adoptions[0] as Adoption
  return {
    ...root,
    add(chunk) {
      output = []
      reader.add(chunk)
      return output.values().flatMap((chunks) => chunks)
    },
    end() {
      reader.end()
      if (adoptions.some((each) => each.indexOffset() !== root.indexOffset()))
        throw failure('snapshot.damaged', { reason: 'a namespace in it is newer than the whole' })
      refusePartialRestore(named.find((name) => saved.has(name)))
      const lost = force ? [] : [...stores.others.keys()].filter((name) => !saved.has(name))
      if (lost.length === 0) return
      const names = lost.map((name) =>
        isProductionIn(stores.root, name) ? `${name} (marked as production)` : name,
      )
      const reason = `A restore replaces all namespaces, and this snapshot lacks ${names.join(', ')}; to delete them with their content, restore it with ?force or -force`
      throw failure('namespace.not-empty', { reason })
    },
    recordBytes: () => adoptions.reduce((sum, each) => sum + each.recordBytes(), 0),
  }
}

/** A team that has deleted dev by mistake tries `restore -namespace=dev`, which would roll back prod too. */
function refusePartialRestore(name: string | undefined): void {
  if (name === undefined) return
  const reason = `A restore replaces all namespaces, not only "${name}"; leave the namespace out if you mean that, or restore the snapshot into a separate agent and copy the keys with 'kv export'`
  throw failure('namespace.unsupported', { reason })
}
