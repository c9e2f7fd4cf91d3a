/** Whether one service can reach another, and why. Pure. It follows each path that calls take: caller, branch and receiver. */
import type { Upstream } from '../../../records/proxy.ts'
import { withoutRouter } from '../api-gateway/chains.ts'
import { chainPath, type Chain } from '../chain/chain.ts'
import { withNormalPaths } from '../chain/spelling.ts'
import type { HeaderModifiers } from '../entries/kinds/shared.ts'
import { outboundLabel } from '../envoy/transparent.ts'
import { listenerRoutesOf, type ListenerRoute } from './api-gateway.ts'
import {
  branchesOf,
  nameOf,
  plainTarget,
  routingHeaders,
  splitsOf,
  unstatedHeader,
  withHeaders,
} from './branches.ts'
import {
  callersOf,
  chainPathOf,
  explainQueries,
  explainUpstream,
  queriesOf,
  unknownCallers,
  upstreamsOf,
  withoutUpstream,
} from './caller.ts'
import { explainAuthority } from './certificates.ts'
import { about, topics, valueOf, type Facts, type Finding, type Instance, type Status } from './facts.ts'
import { atHost, straysOf } from './host.ts'
import { explainListeners, linksTo, settingsOf } from './ingress.ts'
import { allOf, doubted, sharedBy, whichever, type Judgement } from './judgement.ts'
import { explainModes } from './mesh-gateways.ts'
import { partiesOf, type Party } from './parties.ts'
import { explainLimits } from './protocol.ts'
import { Receivers, tooMany } from './receivers.ts'
import { builtInRefusal, explainVirtualIp, isDerived } from './transparent.ts'
import type { Program } from '../xds/status/running.ts'
import { instanceLabel, roughly, some } from './words.ts'

/** The findings are ordered by topic. */
export type Explanation = Judgement

export const findingsMax = 200

const say = about('caller')
const route = about('route')
const worstFirst: readonly Status[] = ['failed', 'partly', 'unknown', 'warning', 'unchecked', 'ok']

export function explain(facts: Facts): Explanation {
  const { verdict, findings } = allOf([
    ...explainAuthority(facts),
    ...explainServers(facts),
    evaluateCallers(facts),
  ])
  const byMessage = [...Map.groupBy(findings, ({ message }) => message).values()]
  const rank = ({ status }: Finding): number => worstFirst.indexOf(status)
  const distinct = byMessage.map((same) => same.reduce((a, b) => (rank(b) < rank(a) ? b : a)))
  const kept = new Set(distinct.toSorted((a, b) => rank(a) - rank(b)).slice(0, findingsMax))
  const shown = distinct.filter((each) => kept.has(each))
  return { verdict, findings: shown.toSorted((a, b) => topics.indexOf(a.topic) - topics.indexOf(b.topic)) }
}

function explainServers({ unconfirmedMs }: Facts): Finding[] {
  if (unconfirmedMs === undefined) return []
  const message = `no leader has confirmed the data for ${roughly(unconfirmedMs)}; the proxies on this host have nothing newer`
  return [about('servers')('warning', message, "'proconsul info' gives the reason")]
}

/** One caller, as one type of proxy or application, on its path through one chain. */
interface Start {
  readonly service: string
  readonly program: Program
  /** The request path of the chain. */
  readonly path: string
  readonly upstream?: Upstream
  readonly isIngress?: boolean
  /** The header changes that an ingress gateway applies after routing. */
  readonly headers?: HeaderModifiers | undefined
  /** The rule of an API gateway, which takes the place of the router. */
  readonly listenerRoute?: ListenerRoute
}

function evaluateCallers(facts: Facts): Judgement {
  const { source, destination } = facts.question
  const receivers = new Receivers(facts)
  const settings = (each: Instance): unknown => [
    upstreamsOf(each, destination).map((upstream) => [
      chainPathOf(upstream),
      upstream.config,
      upstream.meshGateway,
    ]),
    [queriesOf(each), each.proxy.mode],
  ]
  const known = partiesOf(facts, 'caller', callersOf(facts), settings).map((party) =>
    evaluateParty(facts, receivers, party),
  )
  const unregistered = 'still runs without its registration, and with its last routes'
  const strays = [
    ...straysOf(facts, source).map(({ ProxyID }) =>
      about('envoy')('unknown', `${ProxyID} ${unregistered}`, 'stop it'),
    ),
    ...facts.strayNodes.map((node) =>
      about('elsewhere')('unknown', `an Envoy on ${node} ${unregistered}`, 'run this command there'),
    ),
  ].map((finding) => allOf([finding]))
  const judged = known.length > 0 ? [sharedBy([...known, ...strays])] : strays
  const others = unknownCallers(facts.caller, facts.question, known.length === 0)
  if (!others) return sharedBy(judged)
  // Unknown callers cannot turn a working call into a failure.
  if (known.length > 0 && judged[0]?.verdict !== 'no')
    return allOf([{ ...others, status: 'unchecked' }, ...judged])
  const cases = (['envoy', 'native'] as const).map((program) =>
    evaluateChain(facts, receivers, { service: source, program, path: chainPath(destination) }),
  )
  return sharedBy([...judged, allOf([others, whichever(cases, others)])])
}

function evaluateParty(facts: Facts, receivers: Receivers, party: Party): Judgement {
  if (!receivers.countPath()) return tooMany
  const { destination } = facts.question
  const { instance, instances } = party
  const path = chainPath(destination)
  // Without config entries, a client that follows the chain calls the same instances as a client that does not.
  const isPlain = party.programs[0] === 'native' && valueOf(facts.chains.get(path))?.default
  const programs = isPlain ? party.programs.slice(0, 1) : party.programs
  const { service } = instance
  const question = about('elsewhere')(
    'unknown',
    `it depends on what runs as ${some(instances.map(instanceLabel))}`,
  )
  const through = (offer: readonly Finding[], start: Omit<Start, 'service' | 'program'>): Judgement => {
    const cases = programs.map((program) => evaluateChain(facts, receivers, { ...start, service, program }))
    const targets = Object.values(valueOf(facts.chains.get(start.path))?.targets ?? {})
    const others = [...targets.map((target) => target.service), ...(start.listenerRoute?.names ?? [])]
    const names = [service, destination, ...others]
    const label = isDerived(start.upstream) ? outboundLabel : (start.upstream?.destinationName ?? destination)
    const listener = `${label}:`
    return atHost(facts, party, { service, names, listener }, allOf([...offer, whichever(cases, question)]))
  }
  if (instance.kind === '') return through([say('ok', `${service} handles mutual TLS itself`)], { path })
  const withoutPath = (reasons: readonly Finding[]): Judgement =>
    atHost(facts, party, { service, names: [service], listener: `${destination}:` }, allOf(reasons))
  if (instance.kind === 'api-gateway') {
    const { listenerRoutes, reasons } = listenerRoutesOf(facts)
    const judged = listenerRoutes.map((each) =>
      through(each.findings, { path: chainPath(each.service), listenerRoute: each }),
    )
    return judged.length > 0 ? sharedBy(judged) : withoutPath(reasons)
  }
  const isGateway = instance.kind === 'ingress-gateway'
  const paths = isGateway
    ? linksTo(facts.caller, destination).map((link) =>
        through(explainListeners(facts), {
          path: chainPath(link.service),
          isIngress: true,
          headers: settingsOf(facts.caller, link)?.requestHeaders,
        }),
      )
    : upstreamsOf(instance, destination).map((upstream) => {
        const start = { path: chainPathOf(upstream), upstream }
        const offer = isDerived(upstream)
          ? explainVirtualIp(instance, destination, valueOf(facts.chains.get(start.path)))
          : explainUpstream(instance, upstream)
        return withoutMootDoubts(through([...offer, ...explainQueries(instance)], start), offer)
      })
  if (paths.length > 0) return sharedBy(paths)
  return withoutPath(isGateway ? explainListeners(facts) : [withoutUpstream(instances, destination)])
}

/** A deny also takes the name off a transparent sidecar's list, and is the only reason worth telling. */
function withoutMootDoubts({ verdict, findings }: Judgement, offer: readonly Finding[]): Judgement {
  const isMoot = (finding: Finding): boolean => finding.status === 'unknown' && offer.includes(finding)
  return { verdict, findings: verdict === 'no' ? findings.filter((each) => !isMoot(each)) : findings }
}

function evaluateChain(facts: Facts, receivers: Receivers, start: Start): Judgement {
  const { destination, request } = facts.question
  const { service, program, path, upstream, headers, listenerRoute, isIngress = false } = start
  const direct = (): Judgement =>
    receivers.evaluate(
      { service, program, protocol: 'tcp' },
      { targets: [plainTarget(destination)], request, description: undefined },
    )
  if (program === 'native') return direct()
  if (program === 'built-in' && isDerived(upstream)) return allOf([builtInRefusal(destination)])
  const known = facts.chains.get(path) ?? { problem: 'the callers have too many different upstreams' }
  // The chain might lead to another service.
  if ('problem' in known)
    return allOf([
      route('unknown', `the discovery chain of ${destination}: ${known.problem}`),
      doubted(direct()),
    ])
  const routed = listenerRoute ? withoutRouter(known.value) : known.value
  const { chain, findings: ofModes } = explainModes(facts, routed, start)
  const first = chain.nodes[chain.startNode]?.type
  if (program === 'built-in' && first !== 'resolver') {
    const remedy = "run Envoy as the caller's sidecar, or set the protocol of its upstream to tcp"
    return allOf([route('failed', `the built-in proxy refuses calls with a service-${first}`, remedy)])
  }
  const caller = { service, program, protocol: chain.protocol }
  const isGrpc = program === 'grpc'
  const key = ['branches', path, isGrpc, isIngress, upstream?.meshGateway.mode]
  const branches = listenerRoute
    ? splitsOf(chain, { ...listenerRoute.step, next: chain.startNode })
    : receivers.once(key, () => branchesOf(isIngress ? withNormalPaths(chain) : chain, request, isGrpc))
  const paths: Judgement[] = []
  for (const branch of branches) {
    if (!receivers.countPath()) return sharedBy([...paths, tooMany])
    paths.push(
      receivers.evaluate(caller, {
        ...branch,
        request: branch.request && withHeaders(branch.request, headers),
      }),
    )
  }
  const doubts = receivers.once(['doubts', path, listenerRoute !== undefined], () =>
    doubtsAbout(facts, chain),
  )
  const judged = allOf([
    ...ofModes,
    ...(upstream ? explainLimits(upstream, caller) : []),
    paths.length > 0 ? sharedBy(paths) : direct(),
  ])
  const isOpen = doubts.length > 0 || ofModes.some(({ status }) => status === 'unknown')
  return isOpen ? doubted(allOf([...doubts, judged])) : judged
}

/** Why calls may take a different route than the chain specifies. */
function doubtsAbout({ targets, question: { request } }: Facts, chain: Chain): Finding[] {
  const isUnreadable = (id: string): boolean => {
    const selected = targets.get(id)?.selected
    return selected !== undefined && 'problem' in selected && !selected.isDenied
  }
  const stuck = Object.values(chain.nodes).flatMap(({ resolver }) =>
    resolver && !chain.default && [resolver.target, ...(resolver.failover?.targets ?? [])].every(isUnreadable)
      ? (chain.targets[resolver.target] ?? [])
      : [],
  )
  const header = request && unstatedHeader(routingHeaders(chain), request)
  const held = `the instances of ${some(stuck.map(nameOf))} cannot be read, so running proxies keep their earlier route and instances`
  return [
    ...(stuck.length > 0
      ? [route('unknown', held, 'correct the datacenter or the filter in the service-resolver')]
      : []),
    ...(header
      ? [
          route(
            'unknown',
            `a route matches on the header ${header}, which clients add`,
            'specify it with -header',
          ),
        ]
      : []),
  ]
}
