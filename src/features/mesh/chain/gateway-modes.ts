/** Which targets of a chain one caller reaches through mesh gateways. Pure. */
import { isGatewayMode, type GatewayMode } from '../entries/gateway-modes.ts'
import type { Chain, ChainTarget } from './chain.ts'

export interface Origin {
  readonly datacenter: string
  /** The mode of the caller's upstream. Unless it is empty, it replaces the chain's modes. */
  readonly gatewayMode?: string | undefined
}

/** Replaces each mode while mesh gateway modes are not enabled. */
export const modeOff = 'off'

/** Undefined if the caller connects to the instances themselves. */
export function gatewayModeOf(
  { datacenter, meshGateway }: Pick<ChainTarget, 'datacenter'> & Partial<Pick<ChainTarget, 'meshGateway'>>,
  own: string,
): GatewayMode | undefined {
  const mode = meshGateway?.mode ?? ''
  return datacenter !== own && isGatewayMode(mode) ? mode : undefined
}

/** The mesh does not know the instances of an external service. */
const isElsewhere = (target: ChainTarget, own: string): boolean =>
  target.datacenter !== own && !target.external

/** Whether any target has a gateway mode. If not, `chainInEffect` has nothing to change. */
export function hasGatewayModes({ targets }: Chain, { datacenter, gatewayMode = '' }: Origin): boolean {
  return Object.values(targets).some(
    (each) => isElsewhere(each, datacenter) && [gatewayMode, each.meshGateway.mode].some(isGatewayMode),
  )
}

const variants = new WeakMap<Chain, Map<string, Chain>>()

/** Returns the chain with the modes that apply to this caller. Equal arguments return the same object. */
export function chainInEffect(chain: Chain, origin: Origin, areModesOn: boolean): Chain {
  const mode = areModesOn ? origin.gatewayMode : modeOff
  if (!mode || !hasGatewayModes(chain, origin)) return chain
  const known = variants.getOrInsertComputed(chain, () => new Map())
  return known.getOrInsertComputed(`${mode} ${origin.datacenter}`, () =>
    withMode(chain, origin.datacenter, mode),
  )
}

function withMode(chain: Chain, own: string, mode: string): Chain {
  const differs = (target: ChainTarget): boolean =>
    isElsewhere(target, own) && target.meshGateway.mode !== mode
  if (!Object.values(chain.targets).some(differs)) return chain
  const targets = Object.entries(chain.targets).map(
    ([id, target]) => [id, differs(target) ? { ...target, meshGateway: { mode } } : target] as const,
  )
  // The hash is part of Envoy's cluster names, so upstreams that reach a target in different ways do not share a cluster.
  const customizationHash = chain.customizationHash + (mode === modeOff ? '' : mode)
  return { ...chain, customizationHash, targets: Object.fromEntries(targets) }
}
