/** The part of the state that only a sidecar has. */
import type { Upstream } from '../../../records/proxy.ts'
import { unappliedGuard, unappliedOutboundGuard } from '../entries/unapplied.ts'
import { required } from './derive.ts'
import { destinationOf, readDestination } from './destination.ts'
import { denyAll, type CommonState, type SidecarState, type SidecarUpstream } from './proxy-state.ts'
import { intentionsQuery, leafQuery } from './queries.ts'
import { readDerived } from './transparent.ts'
import { keepIfSame } from './unchanged.ts'
import type { Reading } from './upstream.ts'

interface Sidecar extends Pick<CommonState, 'registration' | 'roots'> {
  readonly derivesUpstreams: boolean
}

export function readSidecar(
  reading: Reading,
  { registration, roots, derivesUpstreams }: Sidecar,
  previous: SidecarState | undefined,
): Omit<SidecarState, keyof CommonState> | undefined {
  const { kind, proxy } = registration
  const service = proxy.destinationServiceName
  const isClosed = reading.closes(`to ${JSON.stringify(service)}`, unappliedGuard(kind, proxy))
  const isCutOff = reading.closes('to upstreams', unappliedOutboundGuard(proxy))
  const isOpen = (upstream: Upstream): boolean =>
    !reading.closes(`to ${JSON.stringify(upstream.destinationName)}`, unappliedOutboundGuard(proxy, upstream))
  const definitions = isCutOff ? [] : proxy.upstreams.filter(isOpen)
  const leaf = required(reading.read(leafQuery(service)))
  const intentions = required(reading.read(intentionsQuery(service)))
  const before = new Map(previous?.upstreams.map((each) => [destinationOf(each.definition), each]))
  const own = { datacenter: registration.datacenter, trustDomain: roots.trustDomain }
  const upstreams = definitions.flatMap((definition): SidecarUpstream[] => {
    const last = before.get(destinationOf(definition))
    const state = readDestination(reading, definition, { own, previous: last?.state })
    if (state) return [keepIfSame(last, { definition, state })]
    // An address that switches to another destination stays open during the switch.
    const isReplaced = (each: SidecarUpstream): boolean =>
      each !== last && bindingOf(each.definition) === bindingOf(definition)
    return reading.isPending ? (previous?.upstreams.filter(isReplaced) ?? []) : []
  })
  if (!leaf || !intentions) return undefined
  const caller = { proxy, intentions: intentions.value, own }
  const isTransparent = derivesUpstreams && !isCutOff && proxy.mode === 'transparent'
  const derived = isTransparent ? readDerived(reading, caller, previous?.derived) : undefined
  return {
    kind: 'connect-proxy',
    leaf: leaf.value,
    intentions: isClosed ? denyAll : intentions.value,
    upstreams: keepIfSame(previous?.upstreams, upstreams),
    ...(derived && { derived }),
  }
}

const bindingOf = ({ localBindSocketPath, localBindAddress, localBindPort }: Upstream): string =>
  localBindSocketPath || `${localBindAddress}:${localBindPort}`
