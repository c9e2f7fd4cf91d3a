/** Through which listeners and rules an API gateway leads to the destination, and what they do with a request. */
import { foldCase } from '../../../state/topics.ts'
import { serviceNamesOn, type BoundGateway, type OpenPort } from '../api-gateway/bound.ts'
import { inlineDates } from '../api-gateway/conditions.ts'
import { pathOf, rulesByHost, type Rule, type Share } from '../api-gateway/rules.ts'
import { hostOf } from '../ca/api/dns-names.ts'
import { entryLabel } from '../entries/entry.ts'
import { tlsOf } from '../entries/kinds/api-gateway.ts'
import { matches, unstatedHeader, withHeaders, type Step } from './branches.ts'
import { explainSupplied } from './certificates.ts'
import { about, valueOf, type CallerFacts, type Facts, type Finding, type Request } from './facts.ts'
import { isNormalizedFirst } from './protocol.ts'
import { some } from './words.ts'

const say = about('caller')

/** One path from a listener into the destination's chain. */
export interface ListenerRoute {
  /** The service name as the route spells it. */
  readonly service: string
  readonly findings: readonly Finding[]
  readonly step: Omit<Step, 'next'>
  /** The host and the services whose data the gateway needs for it. */
  readonly names: readonly string[]
}

/** How the routes of the gateway spell the destination. */
export function routedNames({ bound }: CallerFacts, destination: string): string[] {
  return serviceNamesOn(valueOf(bound)?.ports ?? []).filter((name) => isSame(name, destination))
}

const isSame = (a: string, b: string): boolean => foldCase(a) === foldCase(b)

/** If there is no listener route, `reasons` explains why. */
export function listenerRoutesOf(facts: Facts): { listenerRoutes: ListenerRoute[]; reasons: Finding[] } {
  const { source, destination } = facts.question
  const { bound: known = { problem: 'not read' } } = facts.caller
  if ('problem' in known)
    return {
      listenerRoutes: [],
      reasons: [say('unknown', `the routes of the gateway ${source}: ${known.problem}`)],
    }
  const bound = known.value
  const ports = bound.ports.filter((port) => serviceNamesOn([port]).some((name) => isSame(name, destination)))
  const found = ports.flatMap((port) =>
    pathsOn(port, facts).map((result) =>
      'step' in result
        ? { ...result, findings: [...result.findings, ...explainPort(port, bound, facts)] }
        : result,
    ),
  )
  const listenerRoutes = found.filter((result) => 'step' in result)
  const misses = found.filter((result): result is Finding => 'status' in result)
  // A port or host that may lead to the destination takes precedence over those that do not.
  const open = misses.filter(({ status }) => status === 'unknown')
  const reasons = open.length > 0 ? open : misses
  return { listenerRoutes, reasons: reasons.length > 0 ? reasons : [withoutRoute(bound, facts)] }
}

function withoutRoute({ hasEntry, unbound }: BoundGateway, { question }: Facts): Finding {
  const { source, destination } = question
  if (!hasEntry)
    return say('failed', `the API gateway ${source} has no config entry`, `write api-gateway/${source}`)
  const wanted = unbound.find(({ services }) => services.some((name) => isSame(name, destination)))
  if (wanted) return say('failed', `${wanted.label} is not bound: ${wanted.reason}`)
  const remedy = 'write an http-route or a tcp-route with the gateway in its Parents, and a match of its own'
  return say('failed', `no route of the API gateway ${source} leads to ${destination}`, remedy)
}

function pathsOn(port: OpenPort, facts: Facts): (ListenerRoute | Finding)[] {
  const { question } = facts
  const { source, destination, request } = question
  const offer = `the API gateway ${source} exposes ${destination} on port ${port.listener.port}`
  const [tcp] = port.tcpRoutes
  if (tcp) {
    const step = { steps: [entryLabel(tcp)], request }
    return serviceNamesOn([port]).map((service) => ({
      service,
      findings: [say('ok', offer)],
      step,
      names: [],
    }))
  }
  const byHost = rulesByHost(port)
  const leadsThere = ({ service }: Share): boolean => isSame(service, destination)
  const offered = [...byHost].filter(([, rules]) => rules.some(({ shares }) => shares.some(leadsThere)))
  const asked = request?.headers['host'] ?? request?.headers[':authority']
  const chosen = asked === undefined ? undefined : bestHost([...byHost.keys()], hostOf(asked))
  const hosts = offered.filter(([host]) => asked === undefined || host === chosen)
  if (offered.length > 0 && hosts.length === 0)
    return [
      say('failed', `${offer} for the host ${some(offered.map(([host]) => host))}, and not for ${asked}`),
    ]
  return hosts.flatMap(([host, rules]): (ListenerRoute | Finding)[] => {
    const location = `${offer} for the host ${host}`
    const enter = (rule: Rule): ListenerRoute[] =>
      rule.shares.filter(leadsThere).map((share) => entranceOf(rule, share, { host, location, request }))
    if (!request) return rules.flatMap(enter)
    const at = rules.findIndex(({ match, destination }) => matches(match, destination, request))
    const doubt = doubtAbout(facts, at < 0 ? rules : rules.slice(0, at + 1), request)
    if (doubt) return [doubt]
    const taken = rules[at]
    if (taken?.shares.some(leadsThere)) return enter(taken)
    const instead = taken
      ? `matches a rule of http-route/${taken.route} that does not lead there`
      : 'matches no rule'
    return [say('failed', `${location}, but this request ${instead}`)]
  })
}

/** Chooses as Envoy does: an exact match, or else the longest wildcard. */
function bestHost(hosts: readonly string[], asked: string): string | undefined {
  const fitting = hosts.filter((host) => host.startsWith('*') && asked.endsWith(host.slice(1)))
  return hosts.includes(asked) ? asked : fitting.toSorted((a, b) => b.length - a.length)[0]
}

/** Why the gateway may choose a different rule than the given request suggests. */
function doubtAbout(facts: Facts, rules: readonly Rule[], request: Request): Finding | undefined {
  const route = about('route')
  if (isNormalizedFirst(facts, request))
    return route(
      'unknown',
      'the gateway normalizes this path before it chooses a rule',
      'specify the normalized path',
    )
  const header = unstatedHeader(
    rules.flatMap(({ match }) => match.header.map(({ name }) => name)),
    request,
  )
  if (header === undefined) return undefined
  return route(
    'unknown',
    `a rule matches on the header ${header}, which clients add`,
    'specify it with -header',
  )
}

interface RouteContext {
  readonly host: string
  /** Describes this location in messages. */
  readonly location: string
  readonly request: Request | undefined
}

function entranceOf(rule: Rule, share: Share, { host, location, request }: RouteContext): ListenerRoute {
  const steps = [`http-route/${rule.route}`, ...(share.percent < 100 ? [`${share.percent} %`] : [])]
  const changed =
    request && withHeaders({ ...request, path: rewritten(request.path, rule) }, share.requestHeaders)
  return {
    service: share.service,
    findings: [say('ok', `${location} and the path ${pathOf(rule.match) || '/'}`)],
    step: { steps, request: changed, timeoutMs: rule.destination.requestTimeoutMs, origin: 'http-route' },
    names: [host, share.service],
  }
}

/** A regular expression matches the whole path. */
function rewritten(path: string, { match, destination: { prefixRewrite } }: Rule): string {
  if (prefixRewrite === '') return path
  return prefixRewrite + (match.pathRegex === '' ? path.slice(pathOf(match).length || 1) : '')
}

function explainPort({ listener }: OpenPort, { certificates }: BoundGateway, { nowMs }: Facts): Finding[] {
  if (!tlsOf(listener)) return []
  const labels = new Set(listener.tls.certificates.map(entryLabel))
  const own = certificates.filter((each) => labels.has(entryLabel(each))).flatMap(inlineDates)
  const assumed = `assuming that callers on port ${listener.port} get the gateway's certificate and accept its TLS`
  return [...explainSupplied(own, nowMs), about('tls')('unchecked', assumed)]
}
