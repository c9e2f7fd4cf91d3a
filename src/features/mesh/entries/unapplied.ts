/**
 * Envoy extensions and raw listeners, which writes refuse, but which arrive with Consul's snapshots and data directories.
 * Any of them may be what rejects a call. Our proxies cannot apply them, so they refuse the calls instead. Pure.
 */
import { proxyKind, type ServiceProxy, type Upstream } from '../../../records/proxy.ts'
import type { ConfigEntry } from './entry.ts'

type Extension = ServiceProxy['envoyExtensions'][number]

export const onlyLogs = ({ name }: Extension): boolean => name === 'builtin/otel-access-logging'

/** Consul reads the names of arguments and settings in any case. */
function valueIn(settings: Extension['arguments'], name: RegExp): unknown {
  return Object.entries(settings).find(([key, value]) => name.test(key) && value)?.[1]
}

/** The extensions that may reject a call at this kind of proxy, or at any. Consul's mesh gateways apply none. */
export function guardingExtensions(all: readonly Extension[] = [], kind?: string): readonly Extension[] {
  if (kind === 'mesh-gateway') return []
  const isForKind = (each: Extension): boolean =>
    kind === undefined || (valueIn(each.arguments, /^ProxyType$/i) ?? kind) === kind
  return all.filter((each) => !onlyLogs(each) && isForKind(each))
}

export function extensionLabel([first]: readonly Extension[]): string | undefined {
  return first && `the Envoy extension ${first.name.slice(0, 100) || 'without a name'}`
}

/** What keeps this proxy from accepting any caller. */
export function unappliedGuard(kind: string, proxy: ServiceProxy): string | undefined {
  const isRaw = kind === proxyKind && valueIn(proxy.config, /^envoy_public_listener_json$/i) !== undefined
  return isRaw
    ? 'envoy_public_listener_json'
    : extensionLabel(guardingExtensions(proxy.envoyExtensions, kind))
}

/** What keeps a sidecar from passing its own service's calls to this upstream. */
export function unappliedOutboundGuard(proxy: ServiceProxy, upstream?: Upstream): string | undefined {
  if (upstream && valueIn(upstream.config, /^envoy_listener_json$/i) !== undefined)
    return 'envoy_listener_json'
  const isOutbound = (each: Extension): boolean =>
    valueIn(each.arguments, /^Listener(?:Type)?$/i) === 'outbound'
  return extensionLabel(guardingExtensions(proxy.envoyExtensions, proxyKind).filter(isOutbound))
}

/** What in this entry closes the proxies that get it as their defaults. */
export function guardOfEntry(entry: ConfigEntry): string | undefined {
  if (entry.kind !== 'proxy-defaults' && entry.kind !== 'service-defaults') return undefined
  const isRaw =
    entry.kind === 'proxy-defaults'
      ? valueIn(entry.config, /^envoy_public_listener_json$/i) !== undefined
      : [entry.upstreamConfig?.defaults, ...(entry.upstreamConfig?.overrides ?? [])].some(
          (each) => each?.envoyListenerJson,
        )
  return isRaw ? 'a raw listener' : extensionLabel(guardingExtensions(entry.envoyExtensions))
}

const closureStart = 'it refuses all calls '

export const closure = (calls: string, guard: string): string =>
  `${closureStart}${calls}, because it cannot apply ${guard}; remove that from the defaults or the registration`

export const isClosure = (problem: string): boolean => problem.startsWith(closureStart)
