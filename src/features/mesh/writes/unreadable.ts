import { gates } from '../../../base/format-level.ts'
import type { EntryData } from '../entries/entry.ts'
import { hasCurves } from '../entries/kinds/mesh.ts'
import type { MeshOptions } from '../entries/primary.ts'

/**
 * An agent ignores a field that it does not know. Its proxies would keep the default curves, and might share
 * none with the others. A secondary datacenter would store the entry without the field.
 */
export function whyUnreadable(entry: EntryData, agentsBelow: MeshOptions['agentsBelow']): string | undefined {
  const older = hasCurves(entry) ? (agentsBelow?.(gates.meshCurves) ?? []) : []
  if (older.length === 0) return undefined
  const names = older.slice(0, 3).join(', ') + (older.length > 3 ? ` and ${older.length - 3} more` : '')
  return `ECDHCurves needs format level ${gates.meshCurves} on every agent; upgrade ${names}, and remove format_level`
}
