/** Handles requests for a service's discovery chain and defaults. */
import type { Call } from '../../../api/call.ts'
import { joined } from '../../../api/reading/narrowing.ts'
import { read, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { visibleToAll } from '../../../api/reading/visibility.ts'
import { parseDurationMs } from '../../../base/duration.ts'
import { badRequest, failure } from '../../../base/failure.ts'
import { encodeJson } from '../../../consul-json/encode.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { decodeBody, duration, object, text } from '../../../records/decode.ts'
import { virtualIpQuery } from '../virtual-ips.ts'
import type { Entries } from '../entries/entry.ts'
import { selectEntries } from '../entries/table.ts'
import { chain, type Chain, type ChainOverrides } from './chain.ts'
import { compileChain, type ChainRequest } from './compile.ts'
import { resolvedDefaults } from './defaults.ts'
import { resolveDefaults } from './resolve-defaults.ts'
import { ChainError } from './targets.ts'
import { trustDomainQuery } from './trust-domain.ts'

/** The maximum number of upstreams that one proxy can have. */
const upstreamsMax = 10_000

export function getChain(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { query } = call
  const timeout = query.first('override-connect-timeout')
  const connectTimeoutMs = timeout ? parseDurationMs(timeout) : 0
  if (connectTimeoutMs === undefined) {
    throw badRequest(
      `Invalid override-connect-timeout ${JSON.stringify(timeout)}: expected a duration such as "10s"`,
    )
  }
  const [protocol = '', meshGatewayMode = ''] = [
    query.first('override-protocol'),
    query.first('override-mesh-gateway'),
  ]
  return answerChain(context, call, { protocol, connectTimeoutMs, meshGatewayMode })
}

const lenient = { snakeCase: true, unknown: 'ignored' } as const
const readOverrides = object(
  {
    OverrideProtocol: text,
    OverrideConnectTimeout: duration,
    OverrideMeshGateway: object({ Mode: text }, lenient),
  },
  lenient,
)

export function postChain(context: RegistryContext, call: Call): Promise<ApiReply> {
  const body = decodeBody(call.request.body, readOverrides, 'Request decoding failed')
  return answerChain(context, call, {
    protocol: body.OverrideProtocol,
    connectTimeoutMs: body.OverrideConnectTimeout,
    meshGatewayMode: body.OverrideMeshGateway.Mode,
  })
}

function answerChain(
  context: RegistryContext,
  call: Call,
  overrides: Required<Omit<ChainOverrides, 'datacenter'>>,
): Promise<ApiReply> {
  const { state, datacenter } = context.registry
  const service = call.rest
  if (service === '') throw badRequest('Missing chain name')
  const request = {
    service,
    datacenter: call.query.first('compile-dc') || datacenter,
    protocol: overrides.protocol.toLowerCase(),
    connectTimeoutMs: Math.max(0, overrides.connectTimeoutMs),
    meshGatewayMode: gatewayMode('OverrideMeshGateway.Mode', overrides.meshGatewayMode),
  }
  const trustDomain = trustDomainQuery(state)
  const compiled = selectEntries(state, `chain ${JSON.stringify(request)}`, (entries) =>
    chainOrError(entries, { ...request, trustDomain: trustDomain.run().value ?? '' }),
  )
  const names = joined('', [trustDomain, virtualIpQuery(state, service)], ([domain, ip]) => ({ domain, ip }))
  return read(context, call, {
    query: joined('', [compiled, names], ([found, ofService]) => ({ found, ...ofService })),
    form: '',
    cacheable: true,
    visible: visibleToAll,
    encode({ found, domain, ip }) {
      if (found instanceof ChainError) throw failure('api.failed', { reason: found.message })
      if (domain === undefined) throw failure('api.failed', { reason: 'The cluster has no trust domain yet' })
      const addresses = ip !== undefined && { AutoVirtualIPs: [ip], ManualVirtualIPs: [] }
      return encodeJson({ Chain: { ...chain.toJson(found), ...addresses } })
    },
  })
}

/** A query must not throw. Replicated or restored entries may be inconsistent, and an override may reach unvalidated entries. */
function chainOrError(entries: Entries, request: ChainRequest): Chain | ChainError {
  try {
    return compileChain(entries, request)
  } catch (error) {
    if (error instanceof ChainError) return error
    throw error
  }
}

export function getDefaults(context: RegistryContext, call: Call): Promise<ApiReply> {
  const upstreams = [...new Set(call.query.all('upstream'))]
  if (call.rest === '') throw badRequest('Missing service name')
  if (upstreams.length > upstreamsMax) {
    throw badRequest(`${upstreams.length} upstreams are given; a proxy can have ${upstreamsMax}`)
  }
  const meshGatewayMode = gatewayMode('mesh-gateway', call.query.first('mesh-gateway') ?? '')
  const request = { service: call.rest, upstreams, meshGatewayMode }
  return read(context, call, {
    query: selectEntries(context.registry.state, `defaults ${JSON.stringify(request)}`, (entries) =>
      resolveDefaults(entries, request),
    ),
    form: '',
    cacheable: true,
    visible: visibleToAll,
    encode: (resolved) => encodeJson(resolvedDefaults.toJson(resolved)),
  })
}

/** Proxies on Consul's agents may use mesh gateways. */
function gatewayMode(name: string, mode: string): string {
  if (['', 'none', 'local', 'remote'].includes(mode)) return mode
  throw badRequest(`Invalid ${name} parameter ${JSON.stringify(mode)}: expected none, local or remote`)
}
