/** What the page of a service says about its part in the mesh. */
import './resources.js'
import { worstChecksFirst } from '../catalog/causes.js'
import { statusOfInstance } from '../catalog/instances.js'
import { kindText } from '../catalog/proxies.js'
import { tally, worst } from '../parts/counts.js'
import { h } from '../parts/dom.js'
import { mark, reason } from '../parts/health.js'
import { list, say, sentence, verbatim } from '../parts/language.js'
import { optional } from '../parts/live.js'
import { mayOmit } from '../parts/visibility.js'
import { Rows, callees, callers, followChain, unknown } from './calls.js'
import { current } from './reads.js'
import { routingOf } from './routing.js'
import { linkTo } from './wording.js'

/**
 * @import { GatewayService, Instance } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Live, Page } from '../parts/live.js'
 * @typedef {{ instances: Live<Instance[]>, proxies: Live<Instance[]> }} Known
 */

const everyMs = 3_000

/** Returns the function that draws the section. @param {Page} page @param {string} name @param {string} kind @param {Known} known */
export function meshSection(page, name, kind, { instances, proxies }) {
  const draw =
    kind === ''
      ? ofService(page, name, proxies)
      : kind === 'connect-proxy'
        ? () => ofProxy(instances.value ?? [])
        : ofGateway(page, name, kind)
  return () => h('section.mesh', h('h2', say('serviceMesh'), ' ', h('small', kindText(kind))), draw())
}

/** @param {Child} title @param {readonly Child[]} content */
const part = (title, ...content) => h('div', h('h3', title), content)

/** @param {Page} page @param {string} name @param {Live<Instance[]>} proxies */
function ofService(page, name, proxies) {
  /** @type {Live<Instance[]>} */
  const gateways = optional(`/v1/health/ingress/${encodeURIComponent(name)}`, page, everyMs)
  const routing = followChain(page, name)
  const [drawCallers, drawCallees] = [callers(page, name), callees(page, name)]
  return () => {
    const own = current(proxies) ?? []
    const all = [...own, ...(current(gateways) ?? [])]
    const chain = current(routing)?.Chain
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
      part(
        [say('routing'), ' ', chain && h('small', sentence('protocolIs', { protocol: chain.Protocol }))],
        chain ? routingOf(chain) : unknown(routing),
      ),
    )
  }
}

/** @param {[string, Instance[]]} group the instances with one name */
function proxyRow([name, instances]) {
  const counts = tally(instances, statusOfInstance)
  const failing = instances.flatMap(({ Checks }) => Checks.filter(({ Status }) => Status !== 'passing'))
  return h(
    'li',
    { key: name },
    h(
      'div.row.call',
      mark(worst(counts)),
      h('b', linkTo(name)),
      h('small', kindText(instances[0]?.Service.Kind) || say('nativeInstances')),
      h(
        'span.end',
        { class: worst(counts) },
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

/** An ingress gateway calls its services under its own name. @param {Page} page @param {string} name @param {string} kind */
function ofGateway(page, name, kind) {
  /** @type {Live<GatewayService[] | null>} */
  const links = optional(`/v1/catalog/gateway-services/${encodeURIComponent(name)}`, page, everyMs)
  const rows = new Rows(page.redraw)
  const drawCallees = kind === 'ingress-gateway' && callees(page, name)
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
