/** A proxy's queries to its agent. Registry reads use `?stale`, so a client agent serves them from its cache. */
import { urlOf, type ResponseOf } from '../../../../sdk/src/transport/request.ts'
import { decodeJson } from '../../../follow/follow.ts'
import { apiCall, apiRequest, isPartial, type ApiHandler } from '../../../ports/request.ts'
import { serviceProxy, type ServiceProxy } from '../../../records/proxy.ts'
import { serviceFields } from '../../../records/service.ts'
import { leaf, roots, type Leaf, type Roots } from '../ca/records.ts'
import { gatewayServices, type GatewayService } from '../catalog/gateway-service.ts'
import { chainPath, readChain, type Chain, type ChainOverrides, type ChainTarget } from '../chain/chain.ts'
import type { Origin } from '../chain/gateway-modes.ts'
import { entryFromJson, type EntryKind, type EntryOf } from '../entries/entry.ts'
import { allowedPath, allowedServices, upstreamTo } from '../intentions/allowed.ts'
import { defaultPolicyHeader, matchPath, readMatches, wildcard } from '../intentions/intention.ts'
import { querySni, serviceUri } from '../names.ts'
import { endpointsOf, isImported, type HealthRow } from './endpoints.ts'
import type { Query } from './answers.ts'
import type {
  DerivedUpstream,
  Endpoint,
  Intentions,
  Registration,
  TargetState,
  UpstreamState,
} from './proxy-state.ts'

const stale = { stale: true } as const
const quoted = JSON.stringify

/** The result's `kind` may not be a proxy kind. */
export function registrationQuery(id: string, agentAddress?: string): Query<Registration> {
  return {
    subject: `the registration of ${quoted(id)}`,
    target: urlOf('GET /v1/agent/service/{id}', { path: { id: id.toWellFormed() } }),
    decode(reply) {
      const json = decodeJson(reply) as Readonly<Record<string, unknown>>
      return {
        kind: (json.Kind ?? '') as Registration['kind'],
        id: json.ID as string,
        name: json.Service as string,
        datacenter: json.Datacenter as string,
        address: json.Address as string,
        port: json.Port as number,
        taggedAddresses: serviceFields.taggedAddresses.type.fromJson(json.TaggedAddresses) ?? {},
        proxy: serviceProxy.fromJson(json.Proxy),
        agentAddress,
      }
    },
  }
}

export const rootsQuery: Query<Roots> = {
  subject: 'the root certificates',
  target: urlOf('GET /v1/agent/connect/ca/roots', { query: stale }),
  decode(reply) {
    const answer = roots.fromJson(decodeJson(reply))
    if (answer.roots.length === 0) throw new Error('the certificate authority has no root yet')
    return answer
  },
}

export function leafQuery(service: string, dnsNames: readonly string[] = []): Query<Leaf> {
  const query = { 'dns-san': dnsNames.map((name) => name.toWellFormed()) }
  return {
    subject: `the certificate of ${quoted(service)}`,
    target: urlOf('GET /v1/agent/connect/ca/leaf/{service}', {
      path: { service: service.toWellFormed() },
      query,
    }),
    checksToken: true,
    decode: (reply) => leaf.fromJson(decodeJson(reply)),
  }
}

export function entryQuery<Kind extends EntryKind>(
  kind: Kind,
  name: string,
): Query<EntryOf<Kind> | undefined> {
  return {
    subject: `the entry ${kind}/${name}`,
    target: urlOf('GET /v1/config/{kind}/{name}', {
      path: { kind, name: name.toWellFormed() },
      query: stale,
    }),
    mayBeAbsent: true,
    decode: (reply) => (reply.status === 404 ? undefined : entryFromJson(kind, decodeJson(reply))),
  }
}

export function intentionsQuery(service: string): Query<Intentions> {
  return {
    subject: `the intentions of ${quoted(service)}`,
    target: `${matchPath(service)}&stale`,
    async decode(reply, ask) {
      const list = readMatches(decodeJson(reply), service)
      const policy = reply.headers[defaultPolicyHeader]
      if (policy !== undefined) return { list, defaultAllow: policy === 'allow' }
      // With a wildcard intention, the default policy never decides a connection.
      const isHidden = list.some(({ sourceName, sourcePeer }) => sourceName === wildcard && !sourcePeer)
      return { list, defaultAllow: !isHidden && (await allowsUnknownSource(service, ask)) }
    },
  }
}

/** Consul agents do not report their default policy, so test a caller that no intention names. */
async function allowsUnknownSource(Target: string, ask: ApiHandler): Promise<boolean> {
  const ClientCertURI = serviceUri({
    trustDomain: 'any.consul',
    datacenter: 'any',
    service: 'no-such-caller',
  })
  const reply = await ask(apiCall('POST /v1/agent/connect/authorize', { body: { Target, ClientCertURI } }))
  const { Authorized, Reason } = decodeJson(reply) as ResponseOf<'POST /v1/agent/connect/authorize'>
  if (Reason.startsWith('Matched')) throw new Error('the agent still applies an earlier intention')
  return Authorized
}

export type Allowed = Omit<DerivedUpstream, 'state'>

export function allowedQuery(proxy: ServiceProxy, { defaultAllow }: Intentions): Query<readonly Allowed[]> {
  return {
    subject: `the services that ${quoted(proxy.destinationServiceName)} may call`,
    target: `${allowedPath(proxy, defaultAllow ? 'allow' : 'deny')}&stale`,
    decode: (reply) =>
      allowedServices
        .fromJson(decodeJson(reply))
        .map((each) => ({ virtualIp: each.address, definition: upstreamTo(each) })),
  }
}

export function gatewayServicesQuery(gateway: string): Query<readonly GatewayService[]> {
  return {
    subject: `the services of the gateway ${quoted(gateway)}`,
    target: urlOf('GET /v1/catalog/gateway-services/{gateway}', {
      path: { gateway: gateway.toWellFormed() },
      query: stale,
    }),
    decode: (reply) => gatewayServices.fromJson(decodeJson(reply)),
  }
}

export function chainQuery(service: string, overrides: ChainOverrides): Query<Chain> {
  const path = chainPath(service, overrides)
  return {
    subject: `the discovery chain of ${quoted(service)}`,
    target: `${path}${path.includes('?') ? '&' : '?'}stale`,
    async decode(reply, ask) {
      const chain = readChain(decodeJson(reply))
      const { protocol } = overrides
      if (!protocol || chain.protocol === protocol.toLowerCase()) return chain
      // Consul accepts overrides only in a request body.
      return readChain(decodeJson(await ask(apiRequest('POST', path, { OverrideProtocol: protocol }))))
    },
  }
}

/** The caller that is discovering instances. */
export interface DiscoveryContext extends Origin {
  readonly instances: 'connect' | 'service'
  /** The caller sends no SNI in its handshake, so it cannot pass a mesh gateway. */
  readonly sendsNoSni?: true
  /** A terminating gateway would otherwise carry calls to a peer under the identity of a local service. */
  readonly skipsImports?: true
}

type Selection = Pick<ChainTarget, 'service' | 'datacenter' | 'subset'>

export function endpointsQuery(
  selection: Selection,
  discovery: DiscoveryContext,
): Query<readonly Endpoint[]> {
  const { service, datacenter } = selection
  const { filter, onlyPassing } = selection.subset
  const isRemote = datacenter !== discovery.datacenter
  const query = {
    ...stale,
    dc: isRemote && datacenter.toWellFormed(),
    filter: filter.toWellFormed() || undefined,
  }
  return {
    subject: `the instances of ${quoted(service)} in ${datacenter}`,
    target: urlOf(`GET /v1/health/${discovery.instances}/{service}`, {
      path: { service: service.toWellFormed() },
      query,
    }),
    variant: discovery.skipsImports ? `${onlyPassing} local` : String(onlyPassing),
    mayMissToken: isRemote,
    decode(reply) {
      const rows = (decodeJson(reply) as HealthRow[] | null) ?? []
      const wanted = discovery.skipsImports ? rows.filter((row) => !isImported(row)) : rows
      return endpointsOf(wanted, { onlyPassing, isRemote })
    },
  }
}

/** The same for every chain with this target. */
export function targetState(target: ChainTarget, endpoints: readonly Endpoint[]): TargetState {
  const { id, sni, name, service, datacenter } = target
  const trustDomain = name.split('.').slice(-2).join('.')
  return { id, sni, identities: [serviceUri({ trustDomain, datacenter, service })], endpoints }
}

export function targetQuery(target: ChainTarget, discovery: DiscoveryContext): Query<TargetState> {
  const query = endpointsQuery(target, discovery)
  return {
    ...query,
    variant: `${query.variant} ${target.name} ${target.sni}`,
    async decode(reply, ask) {
      const state = targetState(target, await query.decode(reply, ask))
      const isHidden = state.endpoints.length === 0 && isPartial(reply)
      return isHidden ? { ...state, isHidden: true } : state
    },
  }
}

interface QueryResult {
  readonly Service: string
  readonly Datacenter: string
  readonly Nodes: readonly HealthRow[] | null
}

export function preparedQuery(
  { name, datacenter }: { readonly name: string; readonly datacenter: string },
  own: { readonly trustDomain: string; readonly datacenter: string },
): Query<UpstreamState> {
  const { trustDomain } = own
  const sni = querySni({ trustDomain, datacenter, service: name })
  const query = {
    ...stale,
    connect: 'true',
    dc: datacenter !== own.datacenter && datacenter.toWellFormed(),
  } as const
  return {
    subject: `the prepared query ${quoted(name)}`,
    target: urlOf('GET /v1/query/{query}/execute', { path: { query: name.toWellFormed() }, query }),
    variant: sni,
    mayMissToken: true,
    isPolled: true,
    decode(reply) {
      const { Service, Datacenter, Nodes } = decodeJson(reply) as QueryResult
      const identities = [serviceUri({ trustDomain, datacenter: Datacenter, service: Service })]
      const endpoints = endpointsOf(Nodes, {
        onlyPassing: undefined,
        isRemote: Datacenter !== own.datacenter,
      })
      return { name, chain: undefined, targets: new Map([[sni, { id: sni, sni, identities, endpoints }]]) }
    },
  }
}
