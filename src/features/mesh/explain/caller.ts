/** Finds the source's callers, and whether each has an entry point into the mesh that leads to the destination. */
import { formatAddress } from '../../../base/address.ts'
import { emptyProxy, proxyKind, type Upstream } from '../../../records/proxy.ts'
import { foldCase } from '../../../state/topics.ts'
import { chainPath } from '../chain/chain.ts'
import { numberSetting, textSetting } from '../envoy/settings.ts'
import { routedNames } from './api-gateway.ts'
import {
  about,
  valueOf,
  type CallerFacts,
  type Facts,
  type Finding,
  type Instance,
  type Question,
} from './facts.ts'
import { linksTo } from './ingress.ts'
import { isGrpc } from '../xds/status/running.ts'
import { derivedUpstream, isTransparent } from './transparent.ts'
import { hidden, instanceLabel, some } from './words.ts'

const say = about('caller')

const entranceKinds = ['ingress-gateway', 'api-gateway']

type Known = Pick<Facts, 'question' | 'caller' | 'local' | 'streams'>

/** A sidecar without the upstream does not count as a caller if the source has another entry point. */
export function callersOf({ question, caller: { inMesh, named }, local, streams }: Known): Instance[] {
  const { source, destination } = question
  const isSource = ({ service }: { readonly service: string }): boolean =>
    foldCase(service) === foldCase(source)
  const all = [
    ...(valueOf(inMesh) ?? local.filter(isSource)).filter(({ kind }) => kind === proxyKind || kind === ''),
    ...(valueOf(named) ?? local.filter(isSource)).filter(({ kind }) => entranceKinds.includes(kind)),
  ]
  const program = valueOf(streams)?.find((each) => isGrpc(each) && isSource({ service: each.Service }))
  if (program && !all.some(({ kind, isLocal }) => kind === '' && isLocal))
    all.push(unregistered(program.Service))
  const others = all.filter(({ kind }) => kind !== proxyKind)
  const hasUpstream = all.some((each) => upstreamsOf(each, destination).length > 0)
  return hasUpstream || others.length === 0 ? all : others
}

/** A gRPC application needs no registration to call others. */
function unregistered(service: string): Instance {
  const health = { checks: [], weights: { passing: 1, warning: 1 }, isProtected: false }
  return {
    node: 'this host',
    id: service,
    kind: '',
    service,
    port: 0,
    proxy: emptyProxy,
    ...health,
    isLocal: true,
  }
}

/** Other spellings only count if no upstream has the exact spelling in the question. */
export function upstreamsOf(instance: Instance, destination: string): Upstream[] {
  const all = instance.proxy.upstreams.filter(
    (each) =>
      foldCase(each.destinationName) === foldCase(destination) &&
      each.destinationType !== 'prepared_query' &&
      each.destinationPeer === '' &&
      (each.localBindPort > 0 || each.localBindSocketPath !== ''),
  )
  if (all.length === 0 && isTransparent(instance)) return [derivedUpstream(instance, destination)]
  const exact = all.filter(({ destinationName }) => destinationName === destination)
  return exact.length > 0 ? exact : all
}

/** Includes the upstream's overrides, and matches its proxy's request exactly, so that the response is cached. */
export function chainPathOf({ destinationName, datacenter, config }: Upstream): string {
  const protocol = textSetting(config, 'protocol')
  return chainPath(destinationName, {
    datacenter,
    protocol,
    connectTimeoutMs: numberSetting(config, 'connect_timeout_ms') ?? 0,
  })
}

/** The request paths of all chains that the callers follow. The first is for callers without an upstream or a listener. */
export function chainPathsOf(known: Known): string[] {
  const { destination } = known.question
  const upstreams = callersOf(known).flatMap((each) => upstreamsOf(each, destination))
  const links = linksTo(known.caller, destination).map(({ service }) => chainPath(service))
  const routed = routedNames(known.caller, destination).map((name) => chainPath(name))
  return [...new Set([chainPath(destination), ...upstreams.map(chainPathOf), ...links, ...routed])]
}

/** Why there may be unknown callers. `isAlone` means that no caller is known. */
export function unknownCallers(
  { inMesh, named }: CallerFacts,
  { source }: Question,
  isAlone: boolean,
): Finding | undefined {
  if ('problem' in inMesh) return say('unknown', `the proxies of ${source}: ${inMesh.problem}`)
  if ('problem' in named) return say('unknown', `the instances of ${source}: ${named.problem}`)
  if (inMesh.isPartial || named.isPartial)
    return say('unknown', `the token may not see ${isAlone ? 'any' : 'every'} proxy of ${source}`, hidden)
  if (!isAlone) return undefined
  return say(
    'unknown',
    `${source} ${named.value.length > 0 ? 'has no sidecar' : 'is not in the catalog'}`,
    "register it with connect.sidecar_service; callers without a registration, such as 'connect proxy -service', are not seen here",
  )
}

export function explainUpstream(sidecar: Instance, upstream: Upstream): Finding[] {
  const { destinationName, localBindSocketPath, localBindAddress, localBindPort } = upstream
  const address =
    localBindSocketPath || formatAddress({ host: localBindAddress || '127.0.0.1', port: localBindPort })
  return [say('ok', `${instanceLabel(sidecar)} exposes ${destinationName} at ${address}`)]
}

export function explainQueries(sidecar: Instance): Finding[] {
  const queries = queriesOf(sidecar)
  return queries ? [say('unchecked', `calls through the prepared query ${queries} are not evaluated`)] : []
}

const namesOf = (upstreams: readonly Upstream[]): string =>
  some(upstreams.map((each) => each.destinationName))

export const queriesOf = ({ proxy }: Instance): string =>
  namesOf(proxy.upstreams.filter(({ destinationType }) => destinationType === 'prepared_query'))

export function withoutUpstream(sidecars: readonly Instance[], destination: string): Finding {
  const first = sidecars[0] as Instance
  const missing = `no upstream ${destination} in ${some(sidecars.map(instanceLabel))}`
  if (queriesOf(first))
    return say('unknown', `${missing}, but the prepared query ${queriesOf(first)} may lead there`)
  const others = namesOf(first.proxy.upstreams)
  const remedy = `add { destination_name = ${JSON.stringify(destination)}, local_bind_port = PORT } to the upstreams of the sidecar`
  return say('failed', `${missing}${others && `, only ${others}`}`, remedy)
}
