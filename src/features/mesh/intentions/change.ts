/** The log command that changes one source of an entry, so that writers of different sources never overwrite each other. Pure. */
import type { CommandDeclaration } from '../../../state/schema/table.ts'
import { applyEntryChanges, entryGrowth, type EntryChange } from '../writes/apply.ts'
import {
  serviceIntentions,
  type IntentionSource,
  type ServiceIntentions,
} from '../entries/kinds/service-intentions.ts'
import { entriesOf } from '../entries/table.ts'
import { recordBytes } from '../../../state/usage/footprint.ts'

/** `create`, `update` and `delete-id` belong to the legacy API, which finds a source by its `legacyId`. */
export type SourceChange =
  | { readonly operation: 'put' | 'create' | 'update'; readonly source: IntentionSource }
  | { readonly operation: 'delete'; readonly name: string }
  | { readonly operation: 'delete-id'; readonly id: string }

export interface ChangeIntentionCommand {
  readonly type: 'change-intention'
  /** The service for which the caller may write intentions. */
  readonly destination: string
  /** The source is already normalized and validated on its own. */
  readonly change: SourceChange
  /** The command is rejected if it grows the entry's JSON or the number of entries beyond these limits. */
  readonly bytesMax: number
  readonly countMax: number
}

declare module '../../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly intentions: ChangeIntentionCommand
  }
}

export const changeIntention: CommandDeclaration<ChangeIntentionCommand> = {
  type: 'change-intention',
  number: 105,
  meter: 'config_entry.apply',
  apply(command, state, index) {
    const change = entryChangeOf(command, entriesOf(state).get('service-intentions', command.destination))
    if (typeof change === 'string') return { refused: change }
    return applyEntryChanges({ changes: [change], countMax: command.countMax }, state, index)
  },
  growth(command, state) {
    if (!('source' in command.change)) return 0
    const change = entryChangeOf(command, entriesOf(state).get('service-intentions', command.destination))
    // A pending write may still make the command valid.
    return typeof change === 'string' ? recordBytes(command.change.source) : entryGrowth([change], state)
  },
  // A full registry must not prevent anyone from blocking a caller.
  mayUseReserve: ({ change }) => 'source' in change && mayDeny(change.source),
}

/** At the connection level, an intention with permissions also means deny. */
export const mayDeny = ({ action }: IntentionSource): boolean => action !== 'allow'

/** An entry without sources. */
export function emptyIntentions(name: string): ServiceIntentions {
  return { ...serviceIntentions.fromJson(undefined), name }
}

/** A string result is the reason why the command is rejected. The entry is deleted along with its last source. */
function entryChangeOf(
  { destination, change, bytesMax }: ChangeIntentionCommand,
  stored: ServiceIntentions | undefined,
): EntryChange | string {
  // Entry names are case-insensitive, but permissions are case-sensitive.
  if (stored && stored.name !== destination) {
    return `service-intentions/${stored.name} has the intentions of "${destination}"; give the destination as "${stored.name}"`
  }
  const entry = stored ?? emptyIntentions(destination)
  const sources = changedSources(entry, change)
  if (typeof sources === 'string') return sources
  if (sources.length === 0) return { delete: { kind: entry.kind, name: destination } }
  const put = { ...entry, sources: sources.toSorted((a, b) => b.precedence - a.precedence) }
  const bytes = bytesOf(put)
  if (bytes <= bytesMax || bytes <= bytesOf(entry)) return { put }
  return `service-intentions/${destination} would have ${bytes} bytes, but ${bytesMax} are allowed; delete some of its sources, or use the source "*"`
}

function bytesOf(entry: ServiceIntentions): number {
  return Buffer.byteLength(JSON.stringify(serviceIntentions.toJson(entry)))
}

type Sources = readonly IntentionSource[]

function changedSources(
  { name: destination, sources }: ServiceIntentions,
  change: SourceChange,
): Sources | string {
  const named = (name: string): number => sources.findIndex((source) => source.name === name && !source.peer)
  const withId = (id: string): number => sources.findIndex(({ legacyId }) => legacyId === id)
  if (change.operation === 'delete') return sources.filter(({ name, peer }) => peer || name !== change.name)
  if (change.operation === 'delete-id') {
    return withId(change.id) < 0 ? noSuchId('delete', change.id) : sources.toSpliced(withId(change.id), 1)
  }
  const { operation, source } = change
  const sameName = named(source.name)
  if (operation === 'put') return sameName < 0 ? [...sources, source] : sources.with(sameName, source)
  const sameId = withId(source.legacyId)
  if (operation === 'update' && sameId < 0) return noSuchId('modify', source.legacyId)
  if (sameName >= 0 && sameName !== sameId) {
    return `service-intentions/${destination} defines "${source.name}" more than once with this intention; replace or delete the existing one`
  }
  if (operation === 'update') return sources.with(sameId, source)
  if (sources.every(({ legacyId }) => legacyId !== '')) return [...sources, source]
  return (
    `cannot use legacy intention API to edit intentions with a destination of "${destination}" after editing them via a ` +
    `service-intentions config entry; add the source to service-intentions/${destination}, or use PUT /v1/connect/intentions/exact`
  )
}

export function noSuchId(verb: 'modify' | 'delete', id: string): string {
  return `Cannot ${verb} non-existent intention: '${id}'`
}
