/** A target behind mesh gateways has the gateways as its endpoints, and keeps its own server name and identity. */
import { decodeJson } from '../../../follow/follow.ts'
import { isPartial } from '../../../ports/request.ts'
import { membersOf } from '../../../records/decode.ts'
import type { Chain, ChainTarget } from '../chain/chain.ts'
import { chainInEffect, gatewayModeOf, hasGatewayModes } from '../chain/gateway-modes.ts'
import type { GatewayMode } from '../entries/gateway-modes.ts'
import { gatewaysPath, modesPath } from '../mesh-gateways/routes.ts'
import { endpointsOf, isReallyHealthy, type HealthRow } from './endpoints.ts'
import type { Answer, Query } from './answers.ts'
import type { Endpoint, TargetState } from './proxy-state.ts'
import { targetQuery, targetState, type DiscoveryContext } from './queries.ts'
import type { Reading } from './upstream.ts'

/** Consul lacks the endpoint. */
const modesQuery: Query<boolean> = {
  subject: 'whether mesh gateway modes are enabled',
  target: `${modesPath}?stale`,
  mayBeAbsent: true,
  decode: (reply) => reply.status === 200 && membersOf(decodeJson(reply))['Enabled'] === true,
}

export interface Gateways {
  readonly endpoints: readonly Endpoint[]
  /** Why gateways may exist although none is listed. */
  readonly problem?: string
}

/** Gateways in a datacenter other than `own` are listed with their WAN addresses. */
export function gatewaysQuery(datacenter: string, own: string): Query<Gateways> {
  const isRemote = datacenter !== own
  const name = `the mesh gateways in ${datacenter}`
  return {
    subject: `the instances of ${name}`,
    target: `${gatewaysPath}?stale${isRemote ? `&dc=${encodeURIComponent(datacenter.toWellFormed())}` : ''}`,
    mayMissToken: isRemote,
    decode(reply) {
      const endpoints = endpointsOf(decodeJson(reply) as HealthRow[] | null, { onlyPassing: false, isRemote })
      if (endpoints.length > 0 || !isPartial(reply)) return { endpoints }
      return { endpoints, problem: `the token may not read ${name}; it needs service:read and node:read` }
    },
  }
}

export function readChainInEffect(
  reading: Reading,
  chain: Answer<Chain>,
  discovery: DiscoveryContext,
): Answer<Chain> {
  if (chain.is !== 'known' || discovery.instances !== 'connect' || !hasGatewayModes(chain.value, discovery))
    return chain
  const areOn = reading.read(modesQuery)
  return areOn.is === 'known'
    ? { is: 'known', value: chainInEffect(chain.value, discovery, areOn.value) }
    : areOn
}

export function readTarget(
  reading: Reading,
  target: ChainTarget,
  discovery: DiscoveryContext,
): Answer<TargetState> {
  const own = discovery.datacenter
  const mode = discovery.instances === 'connect' ? gatewayModeOf(target, own) : undefined
  if (!mode) return reading.read(targetQuery(target, discovery))
  if (discovery.sendsNoSni) return { is: 'known', value: outOfReach(target, mode) }
  const instances = reading.read(targetQuery(target, discovery))
  const last = reading.read(gatewaysQuery(target.datacenter, own))
  const first = mode === 'local' ? reading.read(gatewaysQuery(own, own)) : last
  if (instances.is !== 'known') return instances
  if (first.is !== 'known') return first
  if (last.is === 'pending') return last
  if (first.value.problem) reading.problems.add(first.value.problem)
  // The local gateway has a token of its own, and may see gateways that this caller does not.
  const isCut =
    last.is === 'known' && !last.value.problem && !last.value.endpoints.some(({ isHealthy }) => isHealthy)
  return { is: 'known', value: behind(first.value, instances.value, mode, isCut) }
}

const unreachable = new WeakMap<ChainTarget, TargetState>()

function outOfReach(target: ChainTarget, gatewayMode: GatewayMode): TargetState {
  return unreachable.getOrInsertComputed(target, () => ({ ...targetState(target, []), gatewayMode }))
}

interface Joined {
  readonly isCut: boolean
  readonly state: TargetState
}

const joined = new WeakMap<TargetState, WeakMap<Gateways, Joined>>()

/** Each target gets its own copy of the endpoints, because the built-in proxy tracks failures and sessions per endpoint object. */
function behind(
  gateways: Gateways,
  target: TargetState,
  gatewayMode: GatewayMode,
  isCut: boolean,
): TargetState {
  const byGateways = joined.getOrInsertComputed(target, () => new WeakMap())
  const known = byGateways.get(gateways)
  if (known?.isCut === isCut) return known.state
  const isOpen = !isCut && target.endpoints.some(({ isHealthy }) => isHealthy)
  const isKept = isOpen && !target.endpoints.some(isReallyHealthy)
  const endpoints = gateways.endpoints.map((each): Endpoint => ({
    ...each,
    isHealthy: each.isHealthy && isOpen,
    ...(isKept && { isKept }),
  }))
  const state = { ...target, endpoints, gatewayMode }
  byGateways.set(gateways, { isCut, state })
  return state
}
