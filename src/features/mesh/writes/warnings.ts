/** Warns where a valid entry may not do what its author expects: it fails on some proxies, or depends on something absent. Pure. */
import { configWarnings } from '../../../consul-json/proxy-advice.ts'
import type { StateReader } from '../../../state/reader.ts'
import { hostOf, whyNotInLeaf } from '../ca/api/dns-names.ts'
import { dnsNamesMax } from '../ca/records.ts'
import { behindGateway } from '../entries/references.ts'
import { protocolOf } from '../chain/resolve-defaults.ts'
import { areModesOn, gatewayModesIn } from '../entries/gateway-modes.ts'
import { isHiddenByGrpc } from '../entries/hidden-headers.ts'
import { openPathWarnings } from './open-paths.ts'
import { entryLabel, type EntryData } from '../entries/entry.ts'
import type { HttpRule } from '../entries/kinds/api-routes.ts'
import type { UpstreamConfig } from '../entries/kinds/service-defaults.ts'
import { entriesOf } from '../entries/table.ts'
import { whyEnvoyMisreads } from '../entries/validation/envoy-pattern.ts'
import { showsLeaf } from '../entries/validation/gateways.ts'
import { patternsIn } from '../entries/validation/patterns.ts'
import { inEach, quoted, within, type Problems } from '../entries/validation/rules.ts'
import { fitsLeaves, listenerTls } from '../entries/validation/tls.ts'

/** The cluster after the write. */
export interface WarningContext {
  readonly state: StateReader
  readonly datacenters: readonly string[]
  /** The DNS domain. */
  readonly domain: string
  readonly defaultPolicy: 'allow' | 'deny'
  /** A warning must not reveal anything about a service that the author may not read. */
  readonly mayRead: (service: string) => boolean
  /** Whether the root's name constraints permit a host. Absent if it has none. */
  readonly rootPermits?: ((host: string) => boolean) | undefined
}

/** Yields undefined between the warnings of a long entry, so that the caller can pause. */
export function* warningsAbout(entry: EntryData, around: WarningContext): Generator<string | undefined> {
  const label = entryLabel(entry).slice(0, 100)
  for (const warning of ofKind(entry, around)) yield warning && `${label}: ${warning}`
  for (const warning of meshGatewayWarnings(entry, around)) yield `${label}: ${warning}`
  for (const { field, regex } of patternsIn(entry)) {
    const why = whyEnvoyMisreads(regex)
    yield why && `${label}: ${field} ${quoted(regex)}: ${why}`
  }
  if (around.defaultPolicy === 'allow') yield* openPathWarnings(entry)
}

function ofKind(entry: EntryData, around: WarningContext): Iterable<string | undefined> {
  switch (entry.kind) {
    case 'service-defaults':
      return [
        ...within('UpstreamConfig.Defaults', limitWarnings(entry.upstreamConfig?.defaults)),
        ...inEach('UpstreamConfig.Overrides', entry.upstreamConfig?.overrides ?? [], limitWarnings),
      ]
    case 'proxy-defaults':
      return within('Config', configWarnings(entry.config))
    case 'service-resolver':
      return resolverWarnings(entry, around)
    case 'service-router':
      return grpcWarnings(
        entry.name,
        around,
        entry.routes.map(({ destination }) => destination),
      )
    case 'service-splitter':
      return grpcWarnings(entry.name, around, entry.splits)
    case 'service-intentions':
      return intentionWarnings(entry, around)
    case 'ingress-gateway':
      return ingressWarnings(entry, around)
    case 'terminating-gateway':
      return terminatingWarnings(entry, around)
    case 'http-route':
      return inEach('Rules', entry.rules, zeroWeightWarnings)
    default:
      return []
  }
}

/** The author may not have written that 0. */
function* zeroWeightWarnings({ services }: HttpRule): Problems {
  for (const { name, weight } of services) {
    if (weight === 0)
      yield `${quoted(name)} has the Weight 0, and gets NO TRAFFIC. Consul's Go client and its agents send 0 for an omitted weight; to give it traffic, state its Weight`
  }
}

function* meshGatewayWarnings(entry: EntryData, { state, datacenters }: WarningContext): Problems {
  if (gatewayModesIn(entry).length === 0) return
  if (!areModesOn(state))
    yield 'MeshGateway.Mode has NO EFFECT until the modes are enabled; see the condition mesh-gateway-modes-off'
  else if (datacenters.length > 1 && state.meshGatewayNames().run().value.length === 0)
    yield "this datacenter has no mesh gateway, so calls that need one here FAIL; start one with 'proconsul connect envoy -gateway=mesh -register'"
}

/** Only a warning, because Envoy is the only proxy that applies all of these limits. */
function* limitWarnings(upstream: UpstreamConfig | undefined): Problems {
  const { maxConnections, maxPendingRequests, maxConcurrentRequests } = upstream?.limits ?? {}
  const limits = {
    MaxConnections: maxConnections,
    MaxPendingRequests: maxPendingRequests,
    MaxConcurrentRequests: maxConcurrentRequests,
  }
  const zeros = Object.entries(limits).flatMap(([name, limit]) => (limit === 0 ? name : []))
  if (zeros.length > 0)
    yield `Limits has 0 for ${zeros.join(', ')}, so Envoy can refuse every call; for its default of 1024, omit the field`
}

function* resolverWarnings(entry: EntryData<'service-resolver'>, around: WarningContext): Problems {
  const isUnknown = (name: string): boolean => name !== '' && !around.datacenters.includes(name)
  const target = entry.redirect?.datacenter ?? ''
  if (isUnknown(target))
    yield `Redirect.Datacenter ${quoted(target)} is not a known datacenter. Until it joins, running proxies KEEP CALLING the former instances, and new ones reach none`
  const failovers = Object.values(entry.failover)
  const named = failovers.flatMap((each) => [...each.datacenters, ...each.targets.map((to) => to.datacenter)])
  for (const name of new Set(named.filter(isUnknown)))
    yield `Failover names ${quoted(name)}, which is not a known datacenter; no call goes there until it joins`
  if (failovers.length > 0 && isBehindGateway(entry.name, around)) yield noFailover(entry.name)
}

function isBehindGateway(service: string, { state }: WarningContext): boolean {
  const lists = (name: string): boolean =>
    entriesOf(state).referring(behindGateway('terminating-gateway', name)).length > 0
  return lists(service) || lists('*')
}

const noFailover = (service: string): string =>
  `callers see the health of the terminating gateway, so ${quoted(service)} fails over when the gateway fails, and not when its own instances do`

interface Changes {
  readonly prefixRewrite?: string
  readonly requestHeaders?: object
  readonly responseHeaders?: object
}

const speaksGrpc = (service: string, { state }: WarningContext): boolean =>
  protocolOf(entriesOf(state), service) === 'grpc'

function* grpcWarnings(
  service: string,
  around: WarningContext,
  all: readonly (Changes | undefined)[],
): Problems {
  const changes = (value: object = {}): boolean =>
    Object.values(value).some((each: object) => Object.keys(each).length > 0)
  const isChanging = all.some(
    (each) => each?.prefixRewrite || changes(each?.requestHeaders) || changes(each?.responseHeaders),
  )
  if (isChanging && speaksGrpc(service, around))
    yield 'only Envoy applies PrefixRewrite, RequestHeaders and ResponseHeaders; gRPC without a proxy ignores them'
}

function* intentionWarnings(
  { name: destination, sources }: EntryData<'service-intentions'>,
  around: WarningContext,
): Generator<string | undefined> {
  const isGrpc = speaksGrpc(destination, around)
  for (const { name, permissions } of sources) {
    const other = otherSpelling(name, around)
    yield (
      other &&
      `the source ${quoted(name)} has NO EFFECT on the registered service ${quoted(other)}; a source must have the same case`
    )
    const headers = isGrpc ? permissions.flatMap(({ http }) => http?.header ?? []) : []
    const hidden = headers.find((header) => isHiddenByGrpc(header.name))
    if (hidden)
      yield `gRPC servers without a proxy cannot see the header ${quoted(hidden.name)}, so they deny all calls of ${quoted(name)} that its permission might apply to`
  }
}

/** Undefined if the name is registered with exactly this spelling, or not registered at all. */
function otherSpelling(name: string, { state, mayRead }: WarningContext): string | undefined {
  const registered = [
    ...state
      .instances(name)
      .run()
      .value.map(({ service }) => service.name),
    ...state
      .connectInstances(name)
      .run()
      .value.map(({ service }) => service.proxy?.destinationServiceName || service.name),
  ]
  return registered.includes(name) ? undefined : [...new Set(registered)].find(mayRead)
}

function* ingressWarnings(
  entry: EntryData<'ingress-gateway'>,
  { domain, rootPermits }: WarningContext,
): Problems {
  const listeners = entry.listeners.filter((listener) => showsLeaf(listener, entry))
  const hostsOf = (some: typeof entry.listeners): Set<string> =>
    new Set(some.flatMap(({ services }) => services.flatMap(({ hosts }) => hosts)))
  for (const host of hostsOf(listeners)) {
    const isForbidden = rootPermits?.(hostOf(host)) === false
    const why =
      whyNotInLeaf(hostOf(host), domain) ??
      (isForbidden ? "the root's name constraints forbid it" : undefined)
    if (why !== undefined)
      yield `the host ${quoted(host)} is left out of the gateway's certificate, because ${why}; callers that verify the name fail. Use another name, or TLS.SDS`
  }
  // The leaf also has up to four names of its own, and the hosts of listeners without TLS.
  const count = hostsOf(entry.listeners).size
  if (listeners.length > 0 && count > dnsNamesMax - 4)
    yield `the gateway has ${count} hosts, and its certificate at most ${dnsNamesMax} names; use wildcards, or TLS.SDS`
  for (const { port, tls } of listeners) {
    const { cipherSuites } = listenerTls(entry.tls, tls)
    if (cipherSuites.length > 0 && !cipherSuites.some(fitsLeaves))
      yield `port ${port} accepts only TLS 1.3, because its certificate has an ECDSA key, and CipherSuites has no suite for that`
  }
}

function* terminatingWarnings(
  { services }: EntryData<'terminating-gateway'>,
  around: WarningContext,
): Problems {
  for (const { name, sni, caFile } of services) {
    if (sni !== '' && caFile === '')
      yield `SNI of ${quoted(name)} has NO EFFECT, and the last hop is plain text; set CAFile to turn on TLS`
    if (name === '*')
      yield '"*" also links the services that have a sidecar. Some of their calls then pass the gateway, and go on to the port of the service itself, in PLAIN TEXT unless CAFile is set; name the services instead'
    const resolver = entriesOf(around.state).get('service-resolver', name)
    if (Object.keys(resolver?.failover ?? {}).length > 0 && around.mayRead(name)) yield noFailover(name)
  }
}
