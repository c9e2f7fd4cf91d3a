/** What changing a peering needs beyond `peering:write`, and seeing its services beyond `peering:read`. */
import type { Rights } from '../../../api/rights.ts'
import type { StateReader } from '../../../state/reader.ts'
import type { Peering } from '../state/peerings.ts'

/** Whoever decides what a name answers with needs the right to register it. */
export function requireSharing(rights: Rights, names: Iterable<string>): void {
  for (const name of names) rights.require('service', 'write', name)
}

/** An export covers its name in any letter case, but policies distinguish `db` from `DB`. */
export function requireExporting(rights: Rights, state: StateReader, names: Iterable<string>): void {
  if (!rights.authorizer) return
  for (const name of names) {
    if (name === '*') rights.requireAllBelow('service', 'read', '')
    else {
      const registered = Array.from(state.instances(name).run().value, ({ service }) => service.name)
      for (const spelling of new Set([name, ...registered])) rights.require('service', 'read', spelling)
    }
  }
}

/** A new token attaches another cluster to the peering, which gets its exports and answers for its shared names. */
export function requireReconnecting(rights: Rights, state: StateReader, peering: Peering): void {
  requireSharing(rights, peering.sharedNames)
  requireExporting(rights, state, peering.exports)
}

/**
 * `peering:read` applies in all namespaces and comes with `operator:read`, so alone it must not list another team's
 * services. Whoever may change peerings or exports sees all of them: a command that wrote back a shortened list would
 * remove the hidden names, and one that prints what will be exported would understate it.
 */
export function seesServiceOfPeering(rights: Rights): (name: string) => boolean {
  const mayChange = rights.allows('peering', 'write') || rights.allows('mesh', 'write')
  return (name) => mayChange || name === '*' || rights.allows('service', 'read', name)
}
