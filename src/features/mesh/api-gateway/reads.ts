/** API gateway reads: config entries with their status and without keys, and a gateway with its bound routes. */
import type { Call } from '../../../api/call.ts'
import type { Question } from '../../../api/reading/answers.ts'
import { read, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { visibleToAll } from '../../../api/reading/visibility.ts'
import { nameOf } from '../../../api/v1/catalog.ts'
import { encodeJson } from '../../../consul-json/encode.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { Query, StateReader } from '../../../state/reader.ts'
import { foldCase } from '../../../state/topics.ts'
import { derivedQuery } from '../catalog/derived-query.ts'
import { entryKinds, isEntryKind } from '../entries/entry.ts'
import type { ConfigEntry, Entries, EntryKind } from '../entries/entry.ts'
import { hidingKeys, withoutKey, writesKeys } from '../entries/keys.ts'
import { visibleEntries } from '../entries/rights.ts'
import { entriesOf, entryTable, selectEntries } from '../entries/table.ts'
import { Bindings } from './binding.ts'
import { boundGateway, serviceNamesOn, type BoundGateway } from './bound.ts'
import { withStatus } from './status.ts'

type Shown<T> = Pick<Question<T>, 'query' | 'visible'>

/** Client agents cache such responses on disk. */
const mayBeCopied = ({ request: { scope } }: Call): boolean => scope.consistency === 'stale' || scope.isCached

function shown(some: readonly ConfigEntry[], entries: Entries, isCopy: boolean): ConfigEntry[] {
  const bindings = new Bindings(entries)
  return some.map((entry) => withStatus(isCopy ? withoutKey(entry) : entry, bindings))
}

/** All entries if `kind` is empty. */
export function shownList(state: StateReader, call: Call, kind: string): Shown<readonly ConfigEntry[]> {
  const isCopy = mayBeCopied(call)
  const id = `shown entries ${isCopy} ${kind}`
  const query: Query<readonly ConfigEntry[]> = isEntryKind(kind)
    ? selectEntries(state, id, (entries) => shown(entries.list(kind), entries, isCopy))
    : derivedQuery(id, (use) => {
        const all = use(state.table(entryTable).all())
        return () => shown(all(), entriesOf(state), isCopy)
      })
  return { query, visible: hidingKeys(visibleEntries(isEntryKind(kind) ? [kind] : entryKinds)) }
}

export function shownEntry(
  state: StateReader,
  call: Call,
  { kind, name }: { readonly kind: EntryKind; readonly name: string },
): Shown<ConfigEntry | undefined> {
  const isCopy = mayBeCopied(call)
  return {
    query: selectEntries(state, `shown entry ${isCopy} ${kind}/${foldCase(name)}`, (entries) => {
      const entry: ConfigEntry | undefined = entries.get(kind, name)
      return entry && shown([entry], entries, isCopy)[0]
    }),
    visible: {
      isOpenTo: (authorizer) => kind !== 'inline-certificate' || writesKeys(authorizer),
      partFor: (entry) => entry && withoutKey(entry),
      lacksRows: () => false,
    },
  }
}

/**
 * `?keys` adds the private keys, if the token may also run the gateway. `?links` returns rows like
 * those of `/v1/catalog/gateway-services`, for the web UI.
 */
export function readBound(context: RegistryContext, call: Call): Promise<ApiReply> {
  const name = nameOf(call, 'gateway name')
  const form = ['keys', 'links'].find((each) => call.query.has(each)) ?? 'routes'
  const query = selectEntries(context.registry.state, `api-gateway ${foldCase(name)}`, (entries) => ({
    stored: entries.get('api-gateway', name)?.name,
    bound: new Bindings(entries).bound(name),
  }))
  return read(context, call, {
    query,
    form: `${form} `,
    visible: visibleToAll,
    // Entry names are case-insensitive, but policy rules are case-sensitive.
    permission: ({ value: { stored = name } }) =>
      form === 'keys' && call.rights.allows('mesh', 'read', '')
        ? { resource: 'service', access: 'write', name: stored }
        : { resource: 'mesh', access: 'read', name: '' },
    encode({ bound }) {
      if (form === 'links') return encodeJson(linksOf(bound))
      return encodeJson(boundGateway.toJson(form === 'keys' ? bound : keyless(bound)))
    },
  })
}

function keyless(bound: BoundGateway): BoundGateway {
  return { ...bound, certificates: bound.certificates.map((each) => withoutKey(each)) }
}

function linksOf({ ports }: BoundGateway): object[] {
  return ports.flatMap((each) => {
    const { port: Port, protocol: Protocol } = each.listener
    return serviceNamesOn([each]).map((Name) => ({ Service: { Name }, Port, Protocol }))
  })
}
