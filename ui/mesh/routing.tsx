/** A discovery chain in a few lines. */
import type { ComponentChildren } from 'preact'
import type { DiscoveryChain, ServiceRoute } from '../../sdk/src/gen/api.ts'
import { useOptional } from '../data/live.ts'
import { duration, list, percent, say, sentence } from '../parts/language.tsx'
import { chainRequest, current } from './reads.ts'
import { Unknown } from './rows.tsx'
import { Arrow, conditionsOf, linkTo } from './wording.tsx'

const defaultConnectTimeout = '5s'

export function Routing({ service }: { service: string }): ComponentChildren {
  const source = useOptional(chainRequest(service), 3_000)
  const chain = current(source)?.Chain
  return (
    <div>
      <h3>
        {say('routing')} {chain && <small>{sentence('protocolIs', { protocol: chain.Protocol })}</small>}
      </h3>
      {chain ? <Routes chain={chain} /> : <Unknown source={source} />}
    </div>
  )
}

function Routes({ chain }: { chain: DiscoveryChain }): ComponentChildren {
  if (chain.Default) return <p class="empty">{say('noRouting')}</p>
  const routes = chain.Nodes[chain.StartNode]?.Routes ?? [{ Definition: {}, NextNode: chain.StartNode }]
  return (
    <ol class="card rules routes">
      {routes.map(({ Definition, NextNode }, at) => (
        <li key={at}>
          {/* The last route matches all requests. */}
          {(at < routes.length - 1 && conditionsOf(Definition.Match?.HTTP)) ||
            say(at > 0 ? 'otherRequests' : 'everyRequest')}
          <Arrow />
          {destination(chain, NextNode)}
          {treatment(Definition.Destination)}
        </li>
      ))}
    </ol>
  )
}

/** What a route does besides choosing a service. */
function treatment(route: ServiceRoute['Destination'] = {}): ComponentChildren {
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
  return facts.length > 0 && <small class="treatment">{facts}</small>
}

/** @param node a splitter or a resolver */
function destination(chain: DiscoveryChain, node: string): ComponentChildren {
  const { Splits: splits = [], Resolver: resolver } = chain.Nodes[node] ?? {}
  if (!resolver) {
    return (
      <ul>
        {splits.map(({ Weight = 0, NextNode }, at) => (
          <li key={at}>
            <b>{percent(Weight / 100)}</b> {destination(chain, NextNode)}
          </li>
        ))}
      </ul>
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

function target(chain: DiscoveryChain, id: string): ComponentChildren {
  const { Service = id, ServiceSubset: subset, Datacenter: datacenter } = chain.Targets[id] ?? {}
  const isHere = datacenter === chain.Datacenter
  const service = isHere ? linkTo(Service) : Service
  const name = subset ? sentence('subsetOf', { name: service, subset }) : service
  return isHere ? name : sentence('inDatacenter', { name, datacenter })
}
