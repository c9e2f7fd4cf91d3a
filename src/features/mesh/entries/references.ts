/** The references in an entry, for the index that finds the entries affected by a change or a query. Pure. */
import { foldCase } from '../../../state/topics.ts'
import type { EntryData } from './entry.ts'

/** Routers, splitters, resolvers and ingress gateways that lead to the service. */
export const toService = (name: string): string => `service:${foldCase(name)}`
/** The gateways of one kind that list the service, which may be `*`. */
export const behindGateway = (kind: 'ingress-gateway' | 'terminating-gateway', name: string): string =>
  `${kind}:${foldCase(name)}`
/** The routes that have this API gateway among their parents. */
export const toGateway = (name: string): string => `parent:${foldCase(name)}`
/** Intentions with this source. */
export const fromSource = (name: string): string => `source:${name}`
/** The entry that contains the legacy intention with this ID. */
export const withLegacyId = (id: string): string => `id:${id.toLowerCase()}`

export function referencesOf(entry: EntryData): readonly string[] {
  if (entry.kind === 'http-route' || entry.kind === 'tcp-route')
    return [...new Set(entry.parents.map(({ name }) => toGateway(name)))]
  if (entry.kind === 'terminating-gateway')
    return entry.services.map(({ name }) => behindGateway(entry.kind, name))
  if (entry.kind !== 'service-intentions') {
    const services = [...new Set(servicesIn(entry).filter(Boolean))]
    const listed =
      entry.kind === 'ingress-gateway' ? services.map((name) => behindGateway(entry.kind, name)) : []
    return [...services.map(toService), ...listed]
  }
  return entry.sources.flatMap(({ name, legacyId }) =>
    legacyId ? [fromSource(name), withLegacyId(legacyId)] : fromSource(name),
  )
}

function servicesIn(entry: EntryData): readonly string[] {
  if (entry.kind === 'service-router')
    return entry.routes.map(({ destination }) => destination?.service ?? '')
  if (entry.kind === 'service-splitter') return entry.splits.map(({ service }) => service)
  if (entry.kind === 'ingress-gateway') {
    return entry.listeners.flatMap(({ services }) => services.map(({ name }) => name))
  }
  if (entry.kind !== 'service-resolver') return []
  const failovers = Object.values(entry.failover).flatMap((rule) => [rule, ...rule.targets])
  return [entry.redirect?.service ?? '', ...failovers.map(({ service }) => service)]
}
