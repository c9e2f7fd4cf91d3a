/** Which services a gateway serves: a pure function of its config entry, the defaults and the catalog. */
import { compareKeys } from '../../../base/order.ts'
import type { ServiceNames } from '../../../state/reader.ts'
import { foldCase } from '../../../state/topics.ts'
import { protocolOf } from '../chain/resolve-defaults.ts'
import type { Entries } from '../entries/entry.ts'
import type { IngressGateway } from '../entries/kinds/ingress-gateway.ts'
import type { TerminatingGateway } from '../entries/kinds/terminating-gateway.ts'
import { gatewayService, type GatewayService } from './gateway-service.ts'

export type Gateway = IngressGateway | TerminatingGateway

export const wildcard = '*'

/** The facts that decide whether the wildcard `*` covers a service. */
export interface Candidate {
  readonly name: string
  /** Whether the service has a proxy or a native instance. */
  isInMesh(): boolean
  /** Whether the service has an instance that cannot use mutual TLS. */
  isPlain(): boolean
  protocol(): string
}

type Links = ReadonlyMap<string, readonly GatewayService[]>

const blank = gatewayService.read(undefined)
const declared = new WeakMap<Gateway, Links>()

/** The links as declared in the entry, keyed by case-folded service name. */
export function declaredLinks(entry: Gateway): Links {
  return declared.getOrInsertComputed(entry, () =>
    Map.groupBy(listedIn(entry), ({ service }) => foldCase(service)),
  )
}

function listedIn(entry: Gateway): readonly GatewayService[] {
  const { name: gateway, kind: gatewayKind, createIndex, modifyIndex } = entry
  const base = { ...blank, gateway, gatewayKind, createIndex, modifyIndex }
  if (entry.kind === 'ingress-gateway') {
    return entry.listeners.flatMap(({ port, protocol, services }) =>
      services.map(({ name, hosts }) => ({ ...base, service: name, port, protocol, hosts })),
    )
  }
  return entry.services.map(({ name, caFile, certFile, keyFile, sni, disableAutoHostRewrite }) => {
    return {
      ...base,
      service: name,
      caFile,
      certFile,
      keyFile,
      sni,
      autoHostRewrite: !disableAutoHostRewrite,
    }
  })
}

/** Sorted by port. A link that names the service replaces the `*` link, and inherits nothing from it. */
export function linksTo(entry: Gateway, candidate: Candidate): readonly GatewayService[] {
  if (candidate.name === wildcard) return []
  const links = declaredLinks(entry)
  const named = links.get(foldCase(candidate.name)) ?? []
  const matched = (links.get(wildcard) ?? [])
    .filter((link) => !named.some(({ port }) => port === link.port) && matches(link, candidate))
    .map((link) => ({ ...link, service: candidate.name, fromWildcard: true }))
  return [...named, ...matched].toSorted((a, b) => a.port - b.port)
}

function matches({ gatewayKind, protocol }: GatewayService, candidate: Candidate): boolean {
  // The servers register themselves under this name.
  if (candidate.name === 'consul') return false
  if (gatewayKind === 'terminating-gateway') return candidate.isPlain()
  return candidate.isInMesh() && candidate.protocol() === protocol
}

/** Sorted by service, then by port. */
export function allLinks(entry: Gateway, names: ServiceNames, entries: Entries): readonly GatewayService[] {
  const [inMesh, plain] = [new Set(names.inMesh.map(foldCase)), new Set(names.plain.map(foldCase))]
  const named = [...declaredLinks(entry).values()].flat().map(({ service }) => service)
  const all = declaredLinks(entry).has(wildcard) ? [...names.inMesh, ...names.plain, ...named] : named
  return [...new Map(all.map((name) => [foldCase(name), name]))]
    .toSorted(compareKeys)
    .flatMap(([folded, name]) => {
      const [isInMesh, isPlain] = [() => inMesh.has(folded), () => plain.has(folded)]
      const links = linksTo(entry, { name, isInMesh, isPlain, protocol: () => protocolOf(entries, name) })
      const isRegistered = entry.kind === 'terminating-gateway' && (isInMesh() || isPlain())
      return isRegistered ? links.map((link) => ({ ...link, serviceKind: 'service' })) : links
    })
}
