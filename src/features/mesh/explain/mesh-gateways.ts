/** Whether calls to another datacenter get through the mesh gateways on their path. */
import type { Chain } from '../chain/chain.ts'
import { chainInEffect, gatewayModeOf, hasGatewayModes } from '../chain/gateway-modes.ts'
import { modesPath } from '../mesh-gateways/routes.ts'
import { streamsOf, type Program } from '../xds/status/running.ts'
import { nameOf, type Target } from './branches.ts'
import { about, valueOf, type Facts, type Finding, type Instance, type Instances } from './facts.ts'
import { isFailing, sharesOf } from './health.ts'
import { runningAs } from './parties.ts'
import { hidden, oneLine, instanceLabel, some } from './words.ts'

const route = about('route')

interface Caller {
  readonly program: Program
  readonly upstream?: { readonly datacenter: string; readonly meshGateway: { readonly mode: string } }
}

/** The chain as this caller follows it, with findings if its gateway modes may not apply. */
export function explainModes(
  { meshGateways }: Facts,
  chain: Chain,
  { program, upstream }: Caller,
): { readonly chain: Chain; readonly findings: readonly Finding[] } {
  if (!meshGateways) return { chain, findings: [] }
  const { datacenter, areModesOn } = meshGateways
  const origin = { datacenter, gatewayMode: upstream?.meshGateway.mode }
  if (!hasGatewayModes(chain, origin)) return { chain, findings: [] }
  if ('problem' in areModesOn) {
    const finding = route('unknown', `whether calls pass through mesh gateways: ${areModesOn.problem}`)
    return { chain: chainInEffect(chain, origin, false), findings: [finding] }
  }
  const inEffect = chainInEffect(chain, origin, areModesOn.value)
  if (areModesOn.value) return { chain: inEffect, findings: [] }
  const off = 'mesh gateway modes are not enabled'
  const remedy = `start the gateways, and send PUT ${modesPath}`
  const isRefused =
    program === 'built-in' &&
    upstream !== undefined &&
    !['', datacenter].includes(upstream.datacenter) &&
    ['local', 'remote'].includes(upstream.meshGateway.mode)
  const finding = isRefused
    ? route('failed', `${off}, so the built-in proxy refuses this upstream`, remedy)
    : route('warning', `${off}, so calls to other datacenters go directly`, remedy)
  return { chain: inEffect, findings: [finding] }
}

/** One finding for each datacenter whose gateways the calls traverse. Callers skip a target for which one of these failed. */
export function explainPassage(facts: Facts, target: Target, program: Program): Finding[] {
  const { meshGateways } = facts
  const mode = meshGateways && gatewayModeOf(target, meshGateways.datacenter)
  if (!meshGateways || !mode) return []
  if (program === 'grpc') {
    const message = `${nameOf(target)} is behind mesh gateways, which gRPC without a proxy cannot use`
    return [route('failed', message, 'call it through a sidecar, or set MeshGateway.Mode to "none"')]
  }
  const datacenters = [...(mode === 'local' ? [meshGateways.datacenter] : []), target.datacenter]
  return datacenters.map((each) => explainGateways(facts, each, meshGateways.instances.get(each)))
}

/** A gateway that passes its listening check may still lack the route. Only agents in this datacenter report that. */
function doubtAbout(facts: Facts, gateway: Instance): string[] {
  const { state } = runningAs(facts, gateway)
  if (state !== 'behind' && state !== 'lacking') return []
  const streams = gateway.isLocal ? streamsOf(gateway, valueOf(facts.streams) ?? []) : []
  const reasons = streams.flatMap(({ Reason, Missing = [] }) => Reason || Missing).map(oneLine)
  const problem = state === 'behind' ? 'is out of sync with its agent' : 'lacks part of its configuration'
  return [`${instanceLabel(gateway)} ${problem}${reasons.length > 0 ? `: ${some(reasons)}` : ''}`]
}

function explainGateways(
  facts: Facts,
  datacenter: string,
  instances: Instances = { problem: 'not read' },
): Finding {
  const name = `the mesh gateways in ${datacenter}`
  if ('problem' in instances) return route('unknown', `${name}: ${instances.problem}`)
  const { called, healthy, faults } = sharesOf(instances.value, false)
  const reasons = faults.length > 0 ? `; ${some(faults.map(({ message }) => message))}` : ''
  const summary = `calls pass through ${name}: ${healthy} of ${instances.value.length} healthy${reasons}`
  const remedy = faults[0]?.remedy
  if (called.some(isFailing)) return route('unknown', summary, remedy)
  const doubts = called.flatMap((each) => doubtAbout(facts, each))
  if (doubts.length > 0)
    return route(
      'unknown',
      `${summary}; ${some(doubts)}`,
      'check that it runs, with a global token that reads all services and nodes',
    )
  if (called.length > 0)
    return route('unchecked', `${summary}; assuming that they are in sync and reachable`, remedy)
  if (instances.isPartial) return route('unknown', `${name}: the token sees no healthy one`, hidden)
  return route(
    'failed',
    summary,
    remedy ?? 'start one there: proconsul connect envoy -gateway=mesh -register',
  )
}
