/** A discovery chain in a few lines. */
import { h } from '../parts/dom.js'
import { duration, list, percent, say, sentence } from '../parts/language.js'
import { arrow, conditionsOf, linkTo } from './wording.js'

/**
 * @import { Chain, RouteDestination } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 */

const defaultConnectTimeout = '5s'

/** @param {Chain} chain */
export function routingOf(chain) {
  if (chain.Default) return h('p.empty', say('noRouting'))
  const { Routes: routes = [] } = chain.Nodes[chain.StartNode] ?? {}
  // The last route matches all requests.
  const lines = routes.map(({ Definition, NextNode }, at) => [
    (at < routes.length - 1 && conditionsOf(Definition.Match?.HTTP)) ||
      say(at > 0 ? 'otherRequests' : 'everyRequest'),
    arrow(),
    destination(chain, NextNode),
    treatment(Definition.Destination),
  ])
  const all = lines.length > 0 ? lines : [[say('everyRequest'), arrow(), destination(chain, chain.StartNode)]]
  return h(
    'ol.card.rules.routes',
    all.map((line) => h('li', line)),
  )
}

/** What a route does besides choosing a service. @param {RouteDestination} [route] */
function treatment(route = {}) {
  const { PrefixRewrite: prefix, RequestTimeout: request, IdleTimeout: idle, NumRetries: count = 0 } = route
  const reasons = [
    ...new Set([
      ...(route.RetryOnConnectFailure ? ['connect-failure'] : []),
      ...(route.RetryOn ?? []),
      ...(route.RetryOnStatusCodes ?? []).map(String),
    ]),
  ]
  const facts = list([
    prefix && sentence('prefixBecomes', { prefix }),
    request && say('requestTimeout', { time: duration(request) }),
    idle && say('idleTimeout', { time: duration(idle) }),
    reasons.length > 0
      ? sentence('retriesOn', { count: count || 1, reasons: reasons.join(' | ') })
      : count > 0 && say('retriesNever', { count }),
  ])
  return facts.length > 0 && h('small.treatment', facts)
}

/** @param {Chain} chain @param {string} node a splitter or a resolver @returns {Child} */
function destination(chain, node) {
  const { Splits: splits = [], Resolver: resolver } = chain.Nodes[node] ?? {}
  if (!resolver) {
    return h(
      'ul',
      splits.map(({ Weight = 0, NextNode }) =>
        h('li', h('b', percent(Weight / 100)), ' ', destination(chain, NextNode)),
      ),
    )
  }
  const others = (resolver.Failover?.Targets ?? []).map((id) => target(chain, id))
  const { ConnectTimeout: connect = defaultConnectTimeout, RequestTimeout: request } = resolver
  // The resolver's timeout is in nanoseconds.
  const timeout = typeof request === 'number' ? `${request / 1e9}s` : request
  return list([
    target(chain, resolver.Target),
    connect !== defaultConnectTimeout && say('connectTimeout', { time: duration(connect) }),
    timeout && say('requestTimeout', { time: duration(timeout) }),
    others.length > 0 && sentence('failsOver', { targets: list(others) }),
  ])
}

/** @param {Chain} chain @param {string} id */
function target(chain, id) {
  const { Service = id, ServiceSubset: subset, Datacenter: datacenter } = chain.Targets[id] ?? {}
  const isHere = datacenter === chain.Datacenter
  const service = isHere ? linkTo(Service) : Service
  const name = subset ? sentence('subsetOf', { name: service, subset }) : service
  return isHere ? name : sentence('inDatacenter', { name, datacenter })
}
