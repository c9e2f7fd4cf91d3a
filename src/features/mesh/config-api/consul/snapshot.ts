/** Entries in Consul's snapshots, in both directions. Pure. */
import {
  encodeValues,
  foreignScopeOf,
  kindAndFieldsOf,
  listOf,
  fieldsOf,
  plain,
  textOf,
  type Fields,
} from '../../../../formats/msgpack/value.ts'
import type { ConsulForm, ConversionTools } from '../../../../state/schema/table.ts'
import { entriesOfOldIntentions, oldIntentionsOf } from '../../intentions/old-snapshot.ts'
import { configEntry, entryLabel, isEntryKind, type ConfigEntry } from '../../entries/entry.ts'
import { isApiGatewayKind } from '../../entries/kinds/api-gateway.ts'
import {
  intentionSource,
  type IntentionSource,
  type ServiceIntentions,
} from '../../entries/kinds/service-intentions.ts'
import type { ServiceResolver } from '../../entries/kinds/service-resolver.ts'
import { normalizeEntry } from '../../entries/normalize.ts'
import { entryFieldsIn, packedEntry } from './msgpack.ts'

/** Consul 1.8 has the other kinds. */
const firstMinors: Partial<Record<ConfigEntry['kind'], number>> = {
  'service-intentions': 9,
  mesh: 10,
  'exported-services': 13,
  'api-gateway': 15,
  'http-route': 15,
  'tcp-route': 15,
  'inline-certificate': 15,
  'file-system-certificate': 19,
}

export const consulForm: ConsulForm<ConfigEntry> = {
  type: 22,
  unwrap: (value) => entryFieldsIn(kindAndFieldsOf(value)),
  wrap: (entry) => encodeValues(entry.kind, { Entry: packedEntry(entry) }),
  convert,
  since({ kind }) {
    const minor = firstMinors[kind]
    return minor === undefined ? undefined : { minor, what: `${kind} entries` }
  },
  older: { type: 12, convert: entriesOfOldIntentions, revert: oldIntentionsOf },
}

/** Anything that would have a different meaning here is changed or dropped, and reported together with the original entry. */
function convert(fields: Fields, { omit }: ConversionTools): ConfigEntry | undefined {
  const kind = textOf(fields['Kind'])
  // Consul's leader derives this entry again after a migration back.
  if (kind === 'bound-api-gateway') return undefined
  // The status that Consul has stored would be outdated by the next write.
  if (isApiGatewayKind(kind)) return normalizeEntry(configEntry.read(fields))
  const report = (type: string, name: string): void => omit({ type, name, data: plain(fields) })
  if (!isEntryKind(kind)) {
    report(kind, textOf(fields['Name']))
    return undefined
  }
  const sources = listOf(fields['Sources'])
  const local = sources.filter(
    (source) => !foreignScopeOf(fieldsOf(source)) && !textOf(fieldsOf(source)['Peer']),
  )
  const given = configEntry.read({ ...fields, Sources: local })
  if (local.length < sources.length) report('source in a peer or namespace of service-intentions', given.name)
  if (given.kind !== 'service-intentions') {
    const entry = withoutPeers(given)
    if (JSON.stringify(entry) !== JSON.stringify(given))
      report('reference to a peer in config entry', entryLabel(given))
    return entry
  }
  const hasJwt = given.jwt ?? given.sources.some(({ permissions }) => permissions.some(({ jwt }) => jwt))
  if (hasJwt) report('JWT of service-intentions (calls that need one are now denied)', given.name)
  const entry = hasJwt ? denyingJwt(given) : given
  return entry.sources.length > 0 ? entry : undefined
}

/** No proxy here verifies a JWT, so whatever depends on one is denied. */
function denyingJwt({ jwt: forAll, ...entry }: ServiceIntentions): ServiceIntentions {
  const closed = (source: IntentionSource): IntentionSource => {
    if (forAll) return { ...source, action: 'deny', permissions: [] }
    const permissions = source.permissions.map(({ jwt, ...permission }) =>
      jwt ? { ...permission, action: 'deny' } : permission,
    )
    return { ...source, permissions }
  }
  const needsWildcard = forAll && !entry.sources.some(({ name }) => name === '*')
  const sources = [...entry.sources, ...(needsWildcard ? [intentionSource.fromJson({ Name: '*' })] : [])]
  return normalizeEntry({ ...entry, sources: sources.map(closed) })
}

/** Without its peer, a reference would name a local service. */
function withoutPeers(entry: ConfigEntry): ConfigEntry {
  if (entry.kind === 'service-resolver') return localResolver(entry)
  if (entry.kind !== 'service-defaults' || !entry.upstreamConfig) return entry
  const overrides = entry.upstreamConfig.overrides.filter(({ peer }) => peer === '')
  return { ...entry, upstreamConfig: { ...entry.upstreamConfig, overrides } }
}

function localResolver(entry: ServiceResolver): ServiceResolver {
  const { redirect, ...others } = entry
  const failover = Object.entries(entry.failover).flatMap(([subset, each]) => {
    const targets = each.targets.filter(({ peer }) => !peer)
    const isRemote = Boolean(each.samenessGroup) || (targets.length === 0 && each.targets.length > 0)
    return isRemote ? [] : [[subset, { ...each, targets }] as const]
  })
  return {
    ...(redirect?.peer || redirect?.samenessGroup ? others : entry),
    failover: Object.fromEntries(failover),
  }
}
