/** Reports the warnings for a successful entry write: in a header, and in the log for clients that ignore the header. */
import type { Rights } from '../../../api/rights.ts'
import type { Logger } from '../../../base/logger.ts'
import { runSteps, type Steps } from '../../../base/steps.ts'
import { warningsHeaders } from '../../../domain/warnings-header.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { activeRootOf, authorityIn } from '../ca/authority.ts'
import type { Entries, EntryData, EntryId } from '../entries/entry.ts'
import { isApiGatewayKind } from '../entries/kinds/api-gateway.ts'
import type { MeshContext } from '../entries/primary.ts'
import { entriesOf } from '../entries/table.ts'
import { warningsAbout, type WarningContext } from './warnings.ts'

/** The maximum number of warnings that are logged for one write. */
const loggedMax = 10

export function* findWarnings(entries: readonly EntryData[], around: WarningContext): Steps<string[]> {
  const found: string[] = []
  for (const entry of entries) {
    for (const warning of warningsAbout(entry, around)) {
      if (warning !== undefined) found.push(warning)
      yield
    }
  }
  return found
}

export function logWarnings(log: Logger, warnings: readonly string[]): void {
  for (const warning of warnings.slice(0, loggedMax))
    log.warn('a config entry was written, but may not do what was intended', { warning })
}

/** A new protocol may unbind a route. */
function concernsApiGateways({ kind }: EntryId, entries: Entries): boolean {
  const setsProtocol = kind === 'service-defaults' || kind === 'proxy-defaults'
  return isApiGatewayKind(kind) || (setsProtocol && entries.list('api-gateway').length > 0)
}

interface Changes {
  readonly rights: Rights
  /** The entries, or the parts of them, that the write stores. */
  readonly written: readonly EntryData[]
  readonly deleted?: readonly EntryId[]
}

export async function warnedWrite(
  { registry, log, domain, defaultPolicy }: MeshContext,
  { rights, written, deleted = [] }: Changes,
  write: () => Promise<ApiReply>,
): Promise<ApiReply> {
  const { state } = registry
  const changed = [...written, ...deleted]
  const stored = (): unknown[] => changed.map(({ kind, name }) => entriesOf(state).get(kind, name))
  const before = stored()
  const reply = await write()
  if (reply.body.toString() === 'false') return reply
  const hasChanged = stored().some((entry, at) => entry !== before[at])
  const mayRead = (service: string): boolean => rights.allows('service', 'read', service)
  const root = written.some(({ kind }) => kind === 'ingress-gateway') && activeRootOf(authorityIn(state))
  const rootPermits = root ? (await import('../ca/constraints.ts')).hostFilterOf(root.rootCert) : undefined
  const around = { state, datacenters: registry.datacenters(), domain, defaultPolicy, mayRead, rootPermits }
  const warnings = await runSteps(findWarnings(written, around), 1)
  if (changed.some((entry) => concernsApiGateways(entry, entriesOf(state)))) {
    const { gatewayWarnings } = await import('../api-gateway/warnings.ts')
    for (const warning of gatewayWarnings(changed, entriesOf(state), Date.now())) warnings.push(warning)
  }
  // Log only real changes, because controllers write the same entries repeatedly.
  if (hasChanged) logWarnings(log, warnings)
  return { ...reply, headers: { ...reply.headers, ...warningsHeaders(warnings) } }
}
