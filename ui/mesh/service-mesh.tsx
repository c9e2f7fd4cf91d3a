/** The mesh section of a service's page. */
import type { ComponentChildren } from 'preact'
import type { ConfigEntry, GatewayService, Graph, Instance } from '../../sdk/src/gen/api.ts'
import { worstChecksFirst } from '../catalog/causes.ts'
import { kindText } from '../catalog/proxies.ts'
import { statusOfInstance } from '../catalog/shares.ts'
import { useOptional, type Live } from '../data/live.ts'
import { request, type ApiRequest } from '../data/request.ts'
import { useNearbyCalls } from '../graph/nearby-calls.ts'
import { ActionOutlet, useActions } from '../parts/actions.tsx'
import { entryLink, viewLink, withParameters } from '../parts/addresses.ts'
import { tally } from '../parts/counts.ts'
import { reason } from '../parts/health.tsx'
import { list, say, sentence, verbatim } from '../parts/language.tsx'
import { StateMark, toneOf } from '../parts/states.tsx'
import { mayOmit } from '../parts/visibility.tsx'
import { stateOfCounts } from '../parts/vocabulary.ts'
import { Callees, Callers, type CallsProps } from './allowed-calls.tsx'
import { idOf } from './entry-text.ts'
import { explainer } from './explain.tsx'
import { current } from './reads.ts'
import { Routing } from './routing.tsx'
import { Rows, Unknown } from './rows.tsx'
import { linkTo } from './wording.tsx'

const intervalMs = 3_000

interface ServiceMeshProps {
  readonly name: string
  readonly kind: string
  readonly instances: Live<readonly Instance[]>
  readonly proxies: Live<readonly Instance[]>
  readonly graph: Live<Graph>
  readonly entries: Live<readonly ConfigEntry[]>
}

export function ServiceMesh({
  name,
  kind,
  instances,
  proxies,
  graph,
  entries,
}: ServiceMeshProps): ComponentChildren {
  const actions = useActions()
  const calls = useNearbyCalls(current(graph))
  const about = { service: name, calls, explain: explainer(actions, calls) }
  return (
    <section class="mesh">
      <h2>
        {say('serviceMesh')} <small>{kindText(kind)}</small>
      </h2>
      {kind === 'connect-proxy' ? (
        <OfProxy instances={instances.value ?? []} />
      ) : (
        <>
          {kind === '' ? <OfService {...about} proxies={proxies} /> : <OfGateway {...about} kind={kind} />}
          <p class="own-entries">
            <small>{say('configEntries')}</small>
            {current(entries)?.map((entry) => (
              <a key={entry.Kind} class="button" href={entryLink(idOf(entry))} translate={false}>
                {entry.Kind}
              </a>
            ))}
            <a class="button" href={withParameters(viewLink('entries/new'), { name, kind })}>
              {say('newEntry')}
            </a>
          </p>
        </>
      )}
      <ActionOutlet actions={actions} />
    </section>
  )
}

function OfService({ proxies, ...about }: CallsProps & Pick<ServiceMeshProps, 'proxies'>): ComponentChildren {
  const { service } = about
  const gateways = useOptional(request('GET /v1/health/ingress/{service}', { path: { service } }), intervalMs)
  const own = current(proxies) ?? []
  const all = [...own, ...(current(gateways) ?? [])]
  if (all.length === 0 && proxies.isLoaded && !mayOmit(proxies)) return <Routing service={service} />
  const failed = [proxies, gateways].find(({ error }) => error !== '')
  return (
    <div class="columns">
      <div>
        <h3>{say('whoMayCall')}</h3>
        <Callers {...about} />
      </div>
      <div>
        <h3>{say('whomItMayCall')}</h3>
        <Callees {...about} upstreams={own.flatMap(({ Service }) => Service.Proxy?.Upstreams ?? [])} />
      </div>
      <div>
        <h3>{say('reachedThrough')}</h3>
        {all.length > 0 && (
          <ul class="rows">
            {[...Map.groupBy(all, ({ Service }) => Service.Service)].map(([name, instances]) => (
              <ProxyRow key={name} name={name} instances={instances} />
            ))}
          </ul>
        )}
        {failed ? (
          <Unknown source={failed} />
        ) : (
          mayOmit(proxies, gateways) && <p class="empty">{say('upstreamsHidden')}</p>
        )}
      </div>
      <Routing service={service} />
    </div>
  )
}

function ProxyRow({ name, instances }: { name: string; instances: readonly Instance[] }): ComponentChildren {
  const counts = tally(instances, statusOfInstance)
  const state = stateOfCounts(counts)
  const failing = instances.flatMap(({ Checks }) => Checks.filter(({ Status }) => Status !== 'passing'))
  return (
    <li>
      <div class="row call">
        <StateMark state={state} />
        <b>{linkTo(name)}</b>
        <small>{kindText(instances[0]?.Service.Kind) || say('nativeInstances')}</small>
        <span class={`end ${toneOf(state)}`}>
          {say('healthyOf', { healthy: counts.passing, count: instances.length })}
        </span>
        {failing.length > 0 && <span class="why">{reason(worstChecksFirst(failing))}</span>}
      </div>
    </li>
  )
}

function OfProxy({ instances }: { instances: readonly Instance[] }): ComponentChildren {
  const names = new Set(instances.flatMap(({ Service }) => Service.Proxy?.DestinationServiceName ?? []))
  const links = [...names].map((name) => <u key={name}>{linkTo(name)}</u>)
  return links.length > 0 && <p>{sentence('proxyOf', { names: list(links) })}</p>
}

function linksRequest(gateway: string, kind: string): ApiRequest<GatewayService[] | null> {
  const path = { gateway }
  if (kind !== 'api-gateway') return request('GET /v1/catalog/gateway-services/{gateway}', { path })
  // With `links`, the response has the form of the public route.
  return request('GET /v1/internal/mesh/api-gateway/{gateway}', {
    path,
    query: { links: true },
  }) as ApiRequest<GatewayService[]>
}

/** A gateway into the mesh calls its services under its own name. */
function OfGateway({ kind, ...about }: CallsProps & { kind: string }): ComponentChildren {
  const links = useOptional(linksRequest(about.service, kind), intervalMs)
  const all = current(links) ?? []
  const note = mayOmit(links) ? say('linksHidden') : all.length === 0 && say('nothingBehind')
  return (
    <div class="columns">
      <div>
        <h3>{say('behindGateway')}</h3>
        {all.length > 0 && (
          <Rows
            items={all}
            row={(link) => <LinkRow key={`${link.Port} ${link.Service.Name}`} link={link} />}
          />
        )}
        {current(links) === undefined ? <Unknown source={links} /> : note && <p class="empty">{note}</p>}
      </div>
      {(kind === 'ingress-gateway' || kind === 'api-gateway') && (
        <div>
          <h3>{say('whomItMayCall')}</h3>
          <Callees {...about} upstreams={all.map(({ Service }) => ({ DestinationName: Service.Name }))} />
        </div>
      )}
    </div>
  )
}

function LinkRow({ link }: { link: GatewayService }): ComponentChildren {
  const { Service, Port, Protocol, Hosts = [] } = link
  const facts = [Port && say('onPort', { port: String(Port) }), verbatim(Protocol), ...Hosts.map(verbatim)]
  return (
    <li>
      <div class="row plain call">
        <b>{linkTo(Service.Name)}</b>
        <small>{list(facts)}</small>
      </div>
    </li>
  )
}
