/** The list of all services. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import type { Check, SharedName } from '../../sdk/src/gen/api.ts'
import { useNamespaces } from '../data/namespaces.ts'
import { facts } from '../history/names.tsx'
import { Past } from '../history/past.tsx'
import { onlyNamespace } from '../namespaces/port.ts'
import { command, localCommand, otherDatacenter, serviceLink, viewLink } from '../parts/addresses.ts'
import { classes } from '../parts/classes.ts'
import { SearchField, searchWords } from '../parts/filters.tsx'
import { Heading } from '../parts/heading.tsx'
import { HealthBar, reason } from '../parts/health.tsx'
import { list, say, sentence, verbatim } from '../parts/language.tsx'
import { Listing } from '../parts/listing.tsx'
import { useTitle } from '../parts/navigation.ts'
import { toneOf } from '../parts/states.tsx'
import { Count, mayOmit, type Responses } from '../parts/visibility.tsx'
import { isFailure, stateOfCounts, worstState } from '../parts/vocabulary.ts'
import { ImportRow, shownStateOf } from '../peers/import-row.tsx'
import { withSharedNames, type Imported } from '../peers/imports.ts'
import { useSharedNames } from '../peers/summaries.ts'
import { unexpected, worstChecksFirst } from './causes.ts'
import { freezesHealth } from './condition-groups.ts'
import { ConditionNotices, useConditions } from './condition-notices.tsx'
import { useInstanceSearch } from './instance-search.ts'
import { healthyOf, shareDown, totalOf, type Listed, type Rated } from './listed.ts'
import { ProtectedMark } from './protection.tsx'
import { kindText, searchableServices } from './proxies.ts'
import {
  HealthyShare,
  VerdictMark,
  caveatOf,
  failingCallsText,
  lossOf,
  useFailingChecks,
  useServiceHealth,
} from './service-health.tsx'
import { isUnseen } from './service-verdict.ts'
import { SilenceLabel, useSilences } from './silences.tsx'
import { ShortTagList } from './tags.tsx'

export function ServiceList(): ComponentChildren {
  useTitle(say('services'))
  useSilences()
  const { services: local, isLoaded, summaries } = useServiceHealth()
  const shared = useSharedNames()
  const services = useMemo(() => withSharedNames(local, shared), [local, shared])
  // Users without permissions do not even see the servers.
  const hasOnlyServers = services.length > 0 && services.every(({ Name }) => Name === 'consul')
  return (
    <>
      <Heading
        title={
          <>
            {say('services')} {isLoaded && <Count count={services.length} responses={[summaries]} />}
          </>
        }
      >
        <NamespacesLink />
        <SearchField label={say('searchServices')} />
      </Heading>
      <ConditionNotices groups={useConditions().filter(freezesHealth)} />
      {isLoaded && <ServiceRows services={services} responses={[summaries]} />}
      {hasOnlyServers && !mayOmit(summaries) && <HowToRegister name="web">{say('noServices')}</HowToRegister>}
    </>
  )
}

function ServiceRows({
  services,
  responses,
}: {
  responses: Responses
  services: readonly (Listed | Imported<SharedName>)[]
}): ComponentChildren {
  const { textOf, isFound } = searchableServices(useInstanceSearch(searchWords()))
  const failing = useFailingChecks()
  const checks = useMemo(() => unexpected(failing ?? []), [failing])
  return (
    <Listing
      kind="services"
      items={services}
      responses={responses}
      textOf={(each) => ('peer' in each ? `${each.Name} ${each.peer.Name}` : textOf(each))}
      isFound={(each) => !('peer' in each) && isFound?.(each) === true}
      nameOf={({ Name }) => Name}
      statusOf={(each) => ('peer' in each ? shownStateOf(each) : each.verdict.state)}
      severityOf={(each) => ('peer' in each ? 0 : shareDown(each.decisive))}
      row={(each) =>
        'peer' in each ? (
          <ImportRow key={each.Name} service={each} href={serviceLink(each.Name)} isAmongLocal />
        ) : (
          <CachedRow key={each.Name} service={each} failing={checks} />
        )
      }
    />
  )
}

interface RowProps {
  readonly service: Listed
  readonly failing: readonly Check[]
}

/** Each response replaces all services, but changes few of them. */
function CachedRow({ service, failing }: RowProps): ComponentChildren {
  const content = useMemo(() => JSON.stringify(service), [service])
  return useMemo(
    () => <ServiceRow service={service} failing={failing} />,
    [content, isFailure(service.state) && failing],
  )
}

function ServiceRow({ service, failing }: RowProps): ComponentChildren {
  const { Name: name, state, decisive, verdict } = service
  return (
    <li class={classes(verdict.basis === 'outdated' && 'outdated')}>
      <a class="row cells" href={serviceLink(name)}>
        <VerdictMark verdict={verdict} />
        <span class="name">
          <b>{verbatim(name)}</b>
          {service.InstancesProtected !== undefined && <ProtectedMark />}
          <MeshMark service={service} />
          <SilenceLabel kind="service" name={name} />
        </span>
        <span class="about">
          <ShortTagList tags={service.Tags} />
        </span>
        <span class="amount">
          <InstanceHealth service={service} />
        </span>
        <Past timeline={decisive.timeline} caveat={caveatOf(verdict)} />
        <span class="why">{isFailure(state) ? whyOf(decisive, failing) : exceptions(service)}</span>
      </a>
    </li>
  )
}

function whyOf({ Name, Nodes, timeline, state }: Rated, failing: readonly Check[]): ComponentChildren {
  if (timeline?.Gone) return lossOf(timeline.Gone)
  const own = failing.filter(({ ServiceName }) => ServiceName === Name)
  if (own.length > 0) return reason(worstChecksFirst(own))
  const ofNodes = worstChecksFirst(
    failing.filter(({ ServiceID, Node }) => !ServiceID && Nodes?.includes(Node)),
  )
  if (!ofNodes[0]) return state === 'flapping' && say('failsOften')
  return sentence('onNode', { node: ofNodes[0].Node, reason: reason(ofNodes) })
}

/** What is unusual about a service without failing checks. */
function exceptions({ instances: { maintenance, starting }, verdict }: Listed): ComponentChildren {
  return facts([
    failingCallsText(verdict.failingCalls),
    maintenance > 0 && say('instancesInMaintenance', { count: maintenance }),
    starting > 0 && say('instancesStarting', { count: starting }),
  ])
}

/** Shows no health status for proxies that the user cannot see. */
function MeshMark({ service }: { service: Listed }): ComponentChildren {
  const { Kind, proxies, ConnectedWithProxy, ConnectNative, state } = service
  const count = proxies.reduce((sum, { instances }) => sum + totalOf(instances), 0)
  const ofProxies = worstState(proxies.map((proxy) => proxy.state))
  if (count === 0 || !isFailure(ofProxies) || !isFailure(state)) {
    const text = kindText(Kind) || ((count > 0 || ConnectedWithProxy || ConnectNative) && say('inMesh'))
    return text && <span class="kind">{text}</span>
  }
  const healthy = proxies.reduce((sum, { instances }) => sum + healthyOf(instances), 0)
  return <span class={`kind ${toneOf(ofProxies)}`}>{say('proxiesHealthy', { healthy, count })}</span>
}

/** Counts instances, because the passing checks of their nodes do not help an instance that fails. */
function InstanceHealth({ service }: { service: Listed }): ComponentChildren {
  const { InstanceCount: count, ChecksPassing, ChecksWarning, ChecksCritical, instances, verdict } = service
  if (verdict.basis === 'outdated') return <span class="unknown">{say('countInstances', { count })}</span>
  if (count > 0 && ChecksPassing + ChecksWarning + ChecksCritical === 0)
    return <span class="unknown">{list([say('countInstances', { count }), say('noChecks')])}</span>
  const state = verdict.basis === 'sidecars' ? stateOfCounts(instances) : service.state
  return (
    <>
      {!isUnseen(verdict) && <HealthBar counts={instances} />}
      <HealthyShare service={{ ...service, state }} />
    </>
  )
}

/** The way to the first namespace. In the footer, arriving content would push it away with the focus. */
function NamespacesLink(): ComponentChildren {
  if (!useNamespaces().value?.length || onlyNamespace.value) return undefined
  return (
    <a class="to-namespaces" href={viewLink('namespaces')}>
      {say('namespaces')}
    </a>
  )
}

/** An agent registers in its own datacenter. For another one, the command must run on a host there. */
export function HowToRegister({
  name,
  children,
}: {
  name: string
  children: ComponentChildren
}): ComponentChildren {
  const forAgent = otherDatacenter() ? localCommand : command
  return (
    <div class="empty">
      <p>{children}</p>
      <pre translate={false} tabIndex={0}>
        {forAgent('services register', `-name=${name}`, '-port=8080')}
      </pre>
    </div>
  )
}
