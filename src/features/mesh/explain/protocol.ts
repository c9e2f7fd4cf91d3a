/** Whether the receiver understands what the caller sends, and whether the caller's limits let it send at all. */
import type { Upstream } from '../../../records/proxy.ts'
import { isHttpLike } from '../chain/chain.ts'
import { limitsOf, numberSetting, textSetting, usesHttp2, type Config } from '../envoy/settings.ts'
import type { Guard } from './access.ts'
import { isAbnormal } from './branches.ts'
import { about, valueOf, type Facts, type Finding, type Instance, type Request } from './facts.ts'
import type { Program } from '../xds/status/running.ts'
import { instanceLabel } from './words.ts'

const protocol = about('protocol')
const limits = about('limits')

export interface End {
  readonly program: Program
  readonly protocol: string
}

export function l4OnlyReasonOf(instance: Instance, receiver: End): Guard['l4Only'] {
  const label = instanceLabel(instance)
  const remedy = 'give the intention an Action'
  if (receiver.program === 'native') return { reason: `${label} calls 'authorize'`, remedy }
  if (receiver.program === 'built-in')
    return { reason: `${label} is the built-in proxy`, remedy: `run Envoy, or ${remedy}` }
  if (receiver.program === 'grpc' || isHttpLike(receiver.protocol)) return undefined
  const reason = `${label} has the protocol ${receiver.protocol}`
  // The catalog shows the merged protocol. It may come from the registration, or from defaults that the agent
  // can no longer update because the token of the registration was deleted.
  const hasProtocol = textSetting(instance.proxy.config, 'protocol') !== ''
  const how = hasProtocol ? 'with a valid token and without a protocol' : 'with a valid token'
  return { reason, remedy: `register ${label} again ${how}, so that the defaults apply` }
}

export function explainProtocol(caller: End, receiver: End, instance: Instance): Finding[] {
  const label = instanceLabel(instance)
  const isSidecar = instance.kind === 'connect-proxy'
  const { localServicePort, localServiceSocketPath, config } = instance.proxy
  if (isSidecar && localServicePort === 0 && localServiceSocketPath === '') {
    const isNamed = receiver.program === 'built-in' && textSetting(config, 'local_service_address') !== ''
    if (!isNamed)
      return [protocol('failed', `${label} has no port for its service`, 'set local_service_port')]
  }
  if (caller.program === 'grpc') {
    if (instance.kind === 'terminating-gateway')
      return [
        protocol(
          'failed',
          `gRPC without a proxy cannot call the terminating gateway ${label}`,
          'give the caller a sidecar',
        ),
      ]
    if (!isSidecar || usesHttp2(receiver.protocol)) return []
    const message = `${label} has the protocol ${receiver.protocol}, which most gRPC libraries reject`
    return [protocol('unknown', message, 'set Protocol = "grpc" in its service-defaults')]
  }
  if (caller.program !== 'envoy' || !isHttpLike(caller.protocol)) {
    if (receiver.program !== 'grpc' || caller.program === 'native' || caller.protocol === 'grpc') return []
    const message = `the caller's proxy does not request HTTP/2 in the handshake, which the gRPC server ${label} may require`
    return [protocol('unknown', message, 'give the upstream the protocol grpc')]
  }
  const version = (name: string): string => (usesHttp2(name) ? 'HTTP/2' : 'HTTP/1.1')
  if (receiver.program === 'grpc' && !usesHttp2(caller.protocol))
    return [
      protocol(
        'failed',
        `the caller sends HTTP/1.1 to the gRPC server ${label}`,
        'set Protocol = "grpc" in its service-defaults',
      ),
    ]
  const isTranslated = receiver.program === 'envoy' && isHttpLike(receiver.protocol)
  if (instance.kind === '' || isTranslated || caller.protocol === receiver.protocol) return []
  const message = `the caller sends ${version(caller.protocol)}, and ${label} has the protocol ${receiver.protocol}; assuming that the service understands it`
  return [protocol('unchecked', message)]
}

/** The built-in proxy treats 0 as unlimited, and has no request limits. */
export function explainLimits({ config }: Upstream, caller: End): Finding[] {
  const { maxConnections, maxPendingRequests, maxConcurrentRequests } = limitsOf(config)
  const isHttp = isHttpLike(caller.protocol)
  const given = Object.entries({
    // For HTTP, Envoy always opens one connection.
    MaxConnections:
      maxConnections === 0 && (isHttp || caller.program !== 'envoy') ? undefined : maxConnections,
    MaxPendingRequests: caller.program === 'envoy' ? maxPendingRequests : undefined,
    MaxConcurrentRequests: caller.program === 'envoy' && isHttp ? maxConcurrentRequests : undefined,
  }).filter(([, limit]) => limit !== undefined)
  const zero = given.filter(([, limit]) => limit === 0).map(([name]) => name)
  if (zero.length > 0)
    return [
      limits(
        'failed',
        `the upstream has ${zero.join(' and ')} of 0, so Envoy blocks all calls`,
        'raise or remove these Limits',
      ),
    ]
  const listed = given.map(([name, limit]) => `${name} = ${limit}`).join(', ')
  return listed ? [limits('unchecked', `assuming that calls stay within ${listed}`)] : []
}

export function explainInboundLimit(service: string, config: Config): Finding[] {
  const limit = numberSetting(config, 'max_inbound_connections')
  return limit
    ? [limits('unchecked', `assuming that a proxy of ${service} has fewer than ${limit} callers`)]
    : []
}

/** Whether a gateway may change the path before it chooses a route. */
export function isNormalizedFirst({ mesh }: Facts, { path: requested }: Request): boolean {
  const rules = valueOf(mesh)?.http?.incoming?.requestNormalization
  return (
    isAbnormal(requested) ||
    (rules?.mergeSlashes === true && requested.includes('//')) ||
    (/UNESCAPE|REJECT/.test(rules?.pathWithEscapedSlashesAction ?? '') && /%2f|%5c/i.test(requested))
  )
}

/** Envoy may reject or rewrite a request before intentions are applied. */
export function explainNormalization({ mesh }: Facts, request: Request | undefined): Finding[] {
  const rules = valueOf(mesh)?.http?.incoming?.requestNormalization
  if (!rules || !request) return []
  const { headersWithUnderscoresAction: underscores, pathWithEscapedSlashesAction: slashes } = rules
  const { path: requested, headers } = request
  const setting =
    (/REJECT|DROP/.test(underscores) &&
      Object.keys(headers).some((name) => name.includes('_')) &&
      underscores) ||
    (/REJECT|REDIRECT/.test(slashes) && /%2f|%5c/i.test(requested) && slashes)
  return setting ? [protocol('unknown', `the mesh config entry has ${setting} for such a request`)] : []
}
