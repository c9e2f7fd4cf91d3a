/** Whether the source has a way into the mesh that leads to the destination. */
import { formatAddress } from '../../../base/net/address.ts'
import { proxyKind, type Upstream } from '../../../records/proxy.ts'
import { foldCase } from '../../../state/topics.ts'
import { about, valueOf, type CallerFacts, type Finding, type Instance, type Question } from './facts.ts'
import { faultOf } from './health.ts'
import { hidden, placeOf, shellWord, some } from './words.ts'

const say = about('caller')

export interface Callers {
  readonly kind: 'sidecar' | 'gateway' | 'native'
  /** Those of this agent come first. */
  readonly instances: readonly Instance[]
}

export function callersOf({ inMesh, named }: CallerFacts, { destination }: Question): Callers {
  const all = [
    ...(valueOf(inMesh) ?? []),
    ...(valueOf(named) ?? []).filter(({ kind }) => kind === 'ingress-gateway'),
  ]
  const of = (wanted: string): Instance[] =>
    all.filter(({ kind }) => kind === wanted).toSorted((a, b) => Number(b.isLocal) - Number(a.isLocal))
  const [sidecars, gateways, natives] = [of(proxyKind), of('ingress-gateway'), of('')]
  if (sidecars.some((each) => upstreamsOf(each, destination).length > 0))
    return { kind: 'sidecar', instances: sidecars }
  if (gateways.length > 0) return { kind: 'gateway', instances: gateways }
  return natives.length > 0
    ? { kind: 'native', instances: natives }
    : { kind: 'sidecar', instances: sidecars }
}

export function upstreamsOf({ proxy }: Instance, destination: string): Upstream[] {
  return proxy.upstreams.filter(
    (each) =>
      foldCase(each.destinationName) === foldCase(destination) &&
      each.destinationType !== 'prepared_query' &&
      each.destinationPeer === '',
  )
}

export function explainCaller(facts: CallerFacts, question: Question): Finding[] {
  const { kind, instances } = callersOf(facts, question)
  if (instances.length === 0) return [withoutProxy(facts, question)]
  if (kind === 'native') return [say('ok', `${question.source} speaks mutual TLS itself`)]
  const offers = kind === 'gateway' ? [listenersOf(facts, question)] : upstreamFindings(instances, question)
  const isPartial = [facts.inMesh, facts.named].some((fact) => 'problem' in fact || fact.isPartial)
  // Proxies that the token may not read could still work.
  return [...offers, ...notRunning(instances)].map((finding) =>
    isPartial && kind === 'sidecar' && finding.status === 'failed'
      ? { ...finding, status: 'partly' }
      : finding,
  )
}

function withoutProxy({ inMesh, named }: CallerFacts, { source }: Question): Finding {
  if ('problem' in inMesh) return say('unknown', `the proxies of ${source}: ${inMesh.problem}`)
  if ('problem' in named) return say('unknown', `the instances of ${source}: ${named.problem}`)
  if (inMesh.isPartial || named.isPartial)
    return say('unknown', `the token sees no proxy of ${source}`, hidden)
  const problem = named.value.length > 0 ? 'has no sidecar' : 'is not in the catalog'
  return say(
    'failed',
    `${source} ${problem}`,
    "register it with connect.sidecar_service; a proxy of 'connect proxy -service' needs none, and is not seen here",
  )
}

function upstreamFindings(sidecars: readonly Instance[], { source, destination }: Question): Finding[] {
  const remedy = `add { destination_name = ${JSON.stringify(destination)}, local_bind_port = PORT } to the upstreams of the sidecar`
  const lacking = sidecars.filter((each) => upstreamsOf(each, destination).length === 0)
  const first = sidecars.find((each) => upstreamsOf(each, destination).length > 0)
  const [upstream] = first ? upstreamsOf(first, destination) : []
  if (first && upstream) {
    const datacenters = new Set(
      sidecars.flatMap((each) => upstreamsOf(each, destination)).map((each) => each.datacenter),
    )
    return [
      say('ok', `${placeOf(first)} offers ${destination} at ${addressOf(upstream)}`),
      ...(lacking.length > 0
        ? [say('partly', `no upstream ${destination} in ${some(lacking.map(placeOf))}`, remedy)]
        : []),
      ...(datacenters.size > 1
        ? [say('unchecked', `${source} also has upstreams for ${destination} in other datacenters`)]
        : []),
    ]
  }
  const others = sidecars.flatMap(({ proxy }) => proxy.upstreams)
  const queries = others.filter(({ destinationType }) => destinationType === 'prepared_query')
  const names = (upstreams: readonly Upstream[]): string =>
    some(upstreams.map((each) => each.destinationName))
  const missing = `${source} has no upstream ${destination}`
  if (queries.length > 0)
    return [say('unknown', `${missing}, but the prepared query ${names(queries)} may lead there`)]
  if (sidecars.some(({ proxy }) => proxy.mode === 'transparent'))
    return [say('unknown', `${missing}, but a transparent proxy on an agent of Consul`)]
  return [say('failed', `${missing}${others.length > 0 ? `, only ${names(others)}` : ''}`, remedy)]
}

const addressOf = ({ localBindSocketPath, localBindAddress, localBindPort }: Upstream): string =>
  localBindSocketPath || formatAddress({ host: localBindAddress || '127.0.0.1', port: localBindPort })

function listenersOf(
  { links = { problem: 'not read' } }: CallerFacts,
  { source, destination }: Question,
): Finding {
  if ('problem' in links) return say('unknown', `the listeners of the gateway ${source}: ${links.problem}`)
  const found = links.value.filter(({ service }) => foldCase(service) === foldCase(destination))
  const ports = found.map(({ port, protocol, hosts }) =>
    protocol === 'tcp' ? `${port}` : `${port} for the host ${some(hosts) || `${destination}.ingress.*`}`,
  )
  if (found.length > 0)
    return say('ok', `the ingress gateway ${source} offers ${destination} on port ${some(ports)}`)
  if (links.isPartial)
    return say('unknown', `the token sees no listener of ${source} for ${destination}`, hidden)
  return say(
    'failed',
    `the ingress gateway ${source} has no listener for ${destination}`,
    `proconsul connect expose -ingress-gateway=${shellWord(source)} -service=${shellWord(destination)} -port=PORT`,
  )
}

/** Other failing checks keep callers away from a service, but do not keep it from calling. */
function notRunning(instances: readonly Instance[]): Finding[] {
  const faults = instances.flatMap((each) => faultOf(each) ?? [])
  const down = faults.filter(({ isDown }) => isDown)
  const [first = faults[0]] = down
  if (!first) return []
  if (down.length === 0) return [say('warning', first.message)]
  const more = down.length > 1 ? `, and ${down.length - 1} more` : ''
  return [say(down.length === instances.length ? 'failed' : 'partly', first.message + more, first.remedy)]
}
