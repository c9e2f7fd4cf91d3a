/** Finds intentions among the sources of `service-intentions` entries. */
import { createHash } from 'node:crypto'
import { fromSource, withLegacyId } from '../entries/references.ts'
import type { Entries } from '../entries/entry.ts'
import type { IntentionSource, ServiceIntentions } from '../entries/kinds/service-intentions.ts'
import { byPrecedence, wildcard, type Intention } from './intention.ts'

/** An intention as it is stored. */
export interface Stored {
  readonly entry: ServiceIntentions
  readonly source: IntentionSource
}

export function intentionOf({ entry, source }: Stored): Intention {
  const { legacyId: id, name, description, action, legacyMeta } = source
  const content = (): string => JSON.stringify([id, name, entry.name, description, action, legacyMeta])
  return {
    createdAt: source.legacyCreateTime,
    updatedAt: source.legacyUpdateTime,
    id,
    description,
    sourceNs: 'default',
    sourceName: name,
    destinationNs: 'default',
    destinationName: entry.name,
    sourcePeer: source.peer ?? '',
    sourceType: source.type,
    action,
    permissions: source.permissions,
    meta: id ? legacyMeta : entry.meta,
    precedence: source.precedence,
    hash: id && createHash('sha256').update(content()).digest('base64'),
    createIndex: entry.createIndex,
    modifyIndex: entry.modifyIndex,
  }
}

/** Returns the intentions sorted by precedence. */
export function intentionsOf(
  all: readonly ServiceIntentions[],
  isWanted: (source: IntentionSource) => boolean = () => true,
): readonly Intention[] {
  return all
    .flatMap((entry) => entry.sources.filter(isWanted).map((source) => intentionOf({ entry, source })))
    .toSorted(byPrecedence)
}

/** The entries that apply to calls to a service. */
export function entriesGuarding(entries: Entries, destination: string): readonly ServiceIntentions[] {
  return [...new Set([destination, wildcard])].flatMap(
    (name) => entries.get('service-intentions', name) ?? [],
  )
}

/** The entries that apply to calls from a service. */
export function entriesNaming(entries: Entries, source: string): readonly ServiceIntentions[] {
  const found = [source, wildcard].flatMap((name) => entries.referring(fromSource(name)))
  return [...new Set(found)].filter((entry) => entry.kind === 'service-intentions')
}

export function findByNames(
  entries: Entries,
  names: { source: string; destination: string; peer?: string },
): Stored | undefined {
  const entry = entries.get('service-intentions', names.destination)
  const source = entry?.sources.find(
    ({ name, peer = '' }) => name === names.source && peer === (names.peer ?? ''),
  )
  return entry && source && { entry, source }
}

export function findById(entries: Entries, id: string): Stored | undefined {
  const entry = entries.referring(withLegacyId(id)).find((each) => each.kind === 'service-intentions')
  const source = entry?.sources.find(({ legacyId }) => legacyId.toLowerCase() === id.toLowerCase())
  return entry && source && { entry, source }
}
