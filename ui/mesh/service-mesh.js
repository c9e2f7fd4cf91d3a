/** The mesh section of a service's page. */
import { worstChecksFirst } from '../catalog/causes.js'
import { statusOfInstance } from '../catalog/instances.js'
import { kindText } from '../catalog/proxies.js'
import { callsOf } from '../graph/calls.js'
import { healthMark } from '../graph/wording.js'
import { entryLink, viewLink, withParameters } from '../parts/addresses.ts'
import { tally } from '../parts/counts.ts'
import { h } from '../parts/dom.js'
import { reason } from '../parts/health.js'
import { list, say, sentence, verbatim } from '../parts/language.js'
import { optional } from '../parts/live.js'
import { stateMark, toneOf } from '../parts/states.js'
import { stateOfCounts } from '../parts/vocabulary.ts'
import { mayOmit } from '../parts/visibility.js'
import { Rows, callees, callers, followChain, unknown } from './calls.js'
import { Explainer } from './explain.js'
import { current } from './reads.js'
import { routingOf } from './routing.js'
import { linkTo } from './wording.js'

/**
 * @import { Chain, GatewayService, Instance } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Live, Page } from '../parts/live.js'
 * @import { Entry, Graph } from './answers.d.ts'
 * @import { About } from './calls.js'
 * @typedef {{ instances: Live<Instance[]>, proxies: Live<Instance[]>, graph: Live<Graph>, entries: Live<Entry[]> }} Known
 */

const everyMs = 3_000

/** Returns the function that draws the section. @param {Page} page @param {string} name @param {string} kind @param {Known} known */
export function meshSection(page, name, kind, { instances, proxies, graph, entries }) {
  const explainer = new Explainer(page, graph)
  /** @type {About} */
  const about = (source, destination, other) => {
    const known = current(graph)
    const calls = known && callsOf(known)
    const vertex = calls?.named(other)
    return {
      health: calls && vertex && healthMark(calls, vertex),
      explain: explainer.button({ source, destination }),
      isDead: vertex !== undefined && calls?.lookOf(vertex) === 'critical',
    }
  }
  const draw =
    kind === ''
      ? ofService(page, name, proxies, about)
      : kind === 'connect-proxy'
        ? () => ofProxy(instances.value ?? [])
        : ofGateway(page, name, kind, about)
  return () =>
    h(
      'section.mesh',
      h('h2', say('serviceMesh'), ' ', h('small', kindText(kind))),
      draw(),
      kind !== 'connect-proxy' && entryLinks(name, kind, current(entries) ?? []),
      explainer.draw(),
    )
}

/** @param {string} name @param {string} kind @param {readonly Entry[]} entries */
function entryLinks(name, kind, entries) {
  return h(
    'p.own-entries',
    h('small', say('configEntries')),
    entries.map((entry) => h('a.button', { href: entryLink(entry), translate: 'no' }, entry.Kind)),
    h('a.button', { href: withParameters(viewLink('entries/new'), { name, kind }) }, say('newEntry')),
  )
}

/** @param {Child} title @param {readonly Child[]} content */
const part = (title, ...content) => h('div', h('h3', title), content)

/** @param {Page} page @param {string} name @param {Live<Instance[]>} proxies @param {About} about */
function ofService(page, name, proxies, about) {
  /** @type {Live<Instance[]>} */
  const gateways = optional(`/v1/health/ingress/${encodeURIComponent(name)}`, page, everyMs)
  const routing = followChain(page, name)
  const [drawCallers, drawCallees] = [callers(page, name, about), callees(page, name, about)]
  return () => {
    const own = current(proxies) ?? []
    const all = [...own, ...(current(gateways) ?? [])]
    const chain = current(routing)?.Chain
    if (all.length === 0 && proxies.known && !mayOmit(proxies)) return routingPart(chain, routing)
    const refused = [proxies, gateways].find(({ refusal }) => refusal !== '')
    return h(
      'div.columns',
      part(say('whoMayCall'), drawCallers()),
      part(say('whomItMayCall'), drawCallees(own.flatMap(({ Service }) => Service.Proxy?.Upstreams ?? []))),
      part(
        say('reachedThrough'),
        all.length > 0 && h('ul.rows', [...Map.groupBy(all, ({ Service }) => Service.Service)].map(proxyRow)),
        refused ? unknown(refused) : mayOmit(proxies, gateways) && h('p.empty', say('upstreamsHidden')),
      ),
      routingPart(chain, routing),
    )
  }
}

/** @param {Chain | undefined} chain @param {Live<unknown>} live */
function routingPart(chain, live) {
  return part(
    [say('routing'), ' ', chain && h('small', sentence('protocolIs', { protocol: chain.Protocol }))],
    chain ? routingOf(chain) : unknown(live),
  )
}

/** @param {[string, Instance[]]} group the instances with one name */
function proxyRow([name, instances]) {
  const counts = tally(instances, statusOfInstance)
  const state = stateOfCounts(counts)
  const failing = instances.flatMap(({ Checks }) => Checks.filter(({ Status }) => Status !== 'passing'))
  return h(
    'li',
    { key: name },
    h(
      'div.row.call',
      stateMark(state),
      h('b', linkTo(name)),
      h('small', kindText(instances[0]?.Service.Kind) || say('nativeInstances')),
      h(
        'span.end',
        { class: toneOf(state) },
        say('healthyOf', { healthy: counts.passing, count: instances.length }),
      ),
      failing.length > 0 && h('span.why', reason(worstChecksFirst(failing))),
    ),
  )
}

/** @param {readonly Instance[]} instances */
function ofProxy(instances) {
  const names = [...new Set(instances.flatMap(({ Service }) => Service.Proxy?.DestinationServiceName ?? []))]
  return (
    names.length > 0 &&
    h('p', sentence('proxyOf', { names: list(names.map((name) => h('u', linkTo(name)))) }))
  )
}

/** A gateway into the mesh calls its services under its own name. @param {Page} page @param {string} name @param {string} kind @param {About} about */
function ofGateway(page, name, kind, about) {
  const path =
    kind === 'api-gateway'
      ? `/v1/internal/mesh/api-gateway/${encodeURIComponent(name)}?links`
      : `/v1/catalog/gateway-services/${encodeURIComponent(name)}`
  /** @type {Live<GatewayService[] | null>} */
  const links = optional(path, page, everyMs)
  const rows = new Rows(page.redraw)
  const drawCallees = (kind === 'ingress-gateway' || kind === 'api-gateway') && callees(page, name, about)
  return () => {
    const answer = current(links)
    const all = answer ?? []
    const note = mayOmit(links) ? say('linksHidden') : all.length === 0 && say('nothingBehind')
    return h(
      'div.columns',
      part(
        say('behindGateway'),
        all.length > 0 && rows.draw(all, linkRow),
        answer === undefined ? unknown(links) : note && h('p.empty', note),
      ),
      drawCallees &&
        part(
          say('whomItMayCall'),
          drawCallees(all.map(({ Service }) => ({ DestinationName: Service.Name }))),
        ),
    )
  }
}

/** @param {GatewayService} link */
function linkRow({ Service: { Name: name }, Port: port, Protocol: protocol, Hosts: hosts = [] }) {
  const facts = [port && say('onPort', { port: String(port) }), verbatim(protocol), ...hosts.map(verbatim)]
  return h(
    'li',
    { key: `${port} ${name}` },
    h('div.row.plain.call', h('b', linkTo(name)), h('small', list(facts))),
  )
}
