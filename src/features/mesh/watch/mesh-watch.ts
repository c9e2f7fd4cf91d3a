/** Watches everything that proxies need, over the HTTP API. */
import type { Logger } from '../../../base/logger.ts'
import { processLocal } from '../../../base/process-local.ts'
import { createFollow, type FollowParts } from '../../../follow/follow.ts'
import { SharedReplicas } from '../../../follow/shared-replicas.ts'
import { parseServiceUri } from '../names.ts'
import type { readApiGateway } from './api-gateway.ts'
import { derive, required, type Read } from './derive.ts'
import { readIngress, readTerminating } from './gateways.ts'
import { LostDatacenters } from './lost-datacenters.ts'
import type { readMeshGateway } from './mesh-gateway.ts'
import {
  WatchEnded,
  type CommonState,
  type Identity,
  type MeshWatch,
  type ProxyRequest,
  type ProxyState,
  type Registration,
  type UpstreamRequest,
  type UpstreamState,
} from './proxy-state.ts'
import { chainQuery, entryQuery, leafQuery, registrationQuery, rootsQuery } from './queries.ts'
import { readSidecar } from './sidecar.ts'
import { keepIfSame, keepUnchanged } from './unchanged.ts'
import { Reading, readUpstream, type KeptChains } from './upstream.ts'

/** The code for these gateway kinds is loaded on demand, because few agents serve them. */
const loaded: { 'api-gateway'?: typeof readApiGateway; 'mesh-gateway'?: typeof readMeshGateway } =
  processLocal(() => ({}))

export async function loadGatewayReader(kind: keyof typeof loaded): Promise<void> {
  if (kind === 'api-gateway') loaded[kind] = (await import('./api-gateway.ts')).readApiGateway
  else loaded[kind] = (await import('./mesh-gateway.ts')).readMeshGateway
}

/** The handler must also serve `/v1/agent/`. */
export interface WatchParts extends FollowParts {
  readonly log: Logger
  /** For the names in the certificates of ingress gateways. `consul` by default. */
  readonly dnsDomains?: readonly string[]
  /** The address that the agent advertises. Exposed checks may come from there. */
  readonly agentAddress?: string
  /** Whether transparent sidecars follow what their intentions allow. Only Envoy can serve that. */
  readonly derivesUpstreams?: boolean
  /** Without it, a new watch applies a chain that the last one held back. */
  readonly keptChainsOf?: (owner: string) => KeptChains
}

export function createMeshWatch(parts: WatchParts): MeshWatch {
  const follow = createFollow(parts)
  const sources = {
    replicas: new SharedReplicas(follow, parts.log),
    lost: new LostDatacenters(follow, parts.log),
  }
  const { dnsDomains = ['consul'], agentAddress, keptChainsOf, derivesUpstreams = false } = parts
  return {
    watchProxy(request) {
      const { proxy } = request
      const keptChains = typeof proxy === 'string' ? keptChainsOf?.(`proxy ${proxy}`) : undefined
      return derive<ProxyState>(sources, request, (read, previous) =>
        readProxy(read, { proxy, dnsDomains, agentAddress, keptChains, derivesUpstreams }, previous),
      )
    },
    watchUpstream(request) {
      const keptChains = keptChainsOf?.(`${request.instances} ${request.token ?? ''}`)
      return derive<UpstreamState>(sources, request, (read, previous) =>
        readOne(new Reading(read, keptChains), request, previous),
      )
    },
    watchIdentity: (request) =>
      derive<Identity>(sources, request, (read, previous) => {
        const roots = required(read(rootsQuery))
        const leaf = required(read(leafQuery(request.service)))
        return roots && leaf && keepIfSame(previous, { roots: roots.value, leaf: leaf.value })
      }),
  }
}

interface ProxyOptions extends Pick<ProxyRequest, 'proxy'> {
  readonly dnsDomains: readonly string[]
  readonly agentAddress: string | undefined
  readonly keptChains: KeptChains | undefined
  readonly derivesUpstreams: boolean
}

function readProxy(
  read: Read,
  wanted: ProxyOptions,
  previous: ProxyState | undefined,
): ProxyState | undefined | Promise<void> {
  const roots = required(read(rootsQuery))
  const mesh = required(read(entryQuery('mesh', 'mesh')))
  const proxyDefaults = required(read(entryQuery('proxy-defaults', 'global')))
  const registration = readRegistration(read, wanted, previous)
  if (!registration || !roots) return undefined
  const { kind } = registration
  if ((kind === 'api-gateway' || kind === 'mesh-gateway') && !loaded[kind]) return loadGatewayReader(kind)
  const reading = new Reading(read, wanted.keptChains)
  const own = readKind(reading, { ...wanted, registration, roots: roots.value }, previous)
  // Only the first state waits for upstreams. Later, a new upstream must not delay an intention.
  if (!own || !mesh || !proxyDefaults || (reading.isPending && !previous)) return undefined
  const isPartial = (previous?.isPartial ?? true) && (reading.isPending || reading.isLate)
  return keepIfSame(previous, {
    ...own,
    registration,
    roots: roots.value,
    mesh: mesh.value,
    proxyDefaults: proxyDefaults.value,
    problems: keepIfSame(previous?.problems, [...reading.problems]),
    heldBack: keepUnchanged(previous?.heldBack, reading.heldBack),
    isPartial,
    lacksServices: isPartial && reading.lacksServices,
  })
}

function readKind(
  reading: Reading,
  proxy: ProxyOptions & Pick<CommonState, 'registration' | 'roots'>,
  previous: ProxyState | undefined,
) {
  const { kind, id } = proxy.registration
  switch (kind) {
    case 'connect-proxy':
      return readSidecar(reading, proxy, previous?.kind === kind ? previous : undefined)
    case 'ingress-gateway':
      return readIngress(reading, proxy, previous?.kind === kind ? previous : undefined)
    case 'api-gateway':
      return loaded[kind]?.(reading, proxy.registration, previous?.kind === kind ? previous : undefined)
    case 'terminating-gateway':
      return readTerminating(reading, proxy.registration, previous?.kind === kind ? previous : undefined)
    case 'mesh-gateway':
      return loaded[kind]?.(reading, proxy.registration, previous?.kind === kind ? previous : undefined)
    default: {
      const is = `the service ${JSON.stringify(id)} has the kind ${JSON.stringify(kind)}`
      throw new WatchEnded(
        'unsupported',
        `${is}; expected connect-proxy, ingress-gateway, api-gateway, mesh-gateway or terminating-gateway`,
      )
    }
  }
}

function readRegistration(
  read: Read,
  { proxy, agentAddress }: ProxyOptions,
  previous: ProxyState | undefined,
): Registration | undefined {
  if (typeof proxy === 'string') {
    const answer = read(registrationQuery(proxy, agentAddress))
    if (answer.is !== 'absent' || !previous) return required(answer)?.value
    throw new WatchEnded('deregistered', `the proxy ${JSON.stringify(proxy)} is no longer registered`)
  }
  if (proxy.datacenter) return proxy
  // Takes the datacenter from the certificate, because the agent's self-description needs an extra permission.
  const leaf = required(read(leafQuery(proxy.proxy.destinationServiceName)))
  const datacenter = leaf && parseServiceUri(leaf.value.serviceUri)?.datacenter
  return datacenter ? keepIfSame(previous?.registration, { ...proxy, datacenter }) : undefined
}

function readOne(
  reading: Reading,
  { name, datacenter, instances }: UpstreamRequest,
  previous: UpstreamState | undefined,
): UpstreamState | undefined {
  const { read } = reading
  const local = read({ ...chainQuery(name, {}), checksToken: true })
  const own = required(local)?.value.datacenter
  if (own === undefined) return undefined
  const chain = datacenter && datacenter !== own ? read(chainQuery(name, { datacenter })) : local
  required(chain)
  const discovery = { datacenter: own, instances, sendsNoSni: true } as const
  const state = readUpstream(reading, { name, chain, discovery, previous })
  if (!state || (reading.heldBack.length === 0 && !state.heldBack)) return state
  return keepIfSame(previous, { ...state, heldBack: keepUnchanged(previous?.heldBack, reading.heldBack) })
}
