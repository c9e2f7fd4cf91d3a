/** One node with its checks and services. */
import type { ComponentChildren } from 'preact'
import type { Check, Endpoints, Instance, Timeline } from '../../sdk/src/gen/api.ts'
import { useLive } from '../data/live.ts'
import { request } from '../data/request.ts'
import { useFailingCalls } from '../graph/graph-data.ts'
import { OwnHistory } from '../history/own-history.tsx'
import { LastDay } from '../history/past.tsx'
import { useTimelines } from '../history/timelines.ts'
import { HostLink } from '../namespaces/reach.tsx'
import { ActionOutlet, useActions, type Actions } from '../parts/actions.tsx'
import { isInDefault, serviceLink, viewLink } from '../parts/addresses.ts'
import { classes } from '../parts/classes.ts'
import { SearchField } from '../parts/filters.tsx'
import { Breadcrumbs, Heading } from '../parts/heading.tsx'
import { CheckList } from '../parts/health.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { useTitle } from '../parts/navigation.ts'
import { Absence, mayOmit, type Responses } from '../parts/visibility.tsx'
import { isInDoubt } from '../parts/vocabulary.ts'
import { concerning, outdatedNodes } from './condition-groups.ts'
import { ConditionNotices, useConditions } from './condition-notices.tsx'
import { Enrolment } from './enrolment.tsx'
import { rateInstances, type RatedInstance } from './instance-verdicts.ts'
import { InstanceList, addressOf } from './instances.tsx'
import { MaintenanceButtons } from './maintenance.tsx'
import { Metadata } from './metadata.tsx'
import { failingCallsByService } from './needed-calls.ts'
import { AbsentOverrides, OverrideList, targetOf, useOverrides } from './overrides.tsx'
import { RoundTrips } from './round-trips.tsx'
import { RunButton } from './run-check.tsx'
import { useHiddenParts } from './service-health.tsx'
import { SessionList } from './sessions.tsx'
import { SilenceButton, SilenceCard } from './silences.tsx'

export function NodeDetail({ name }: { name: string }): ComponentChildren {
  useTitle(name)
  const actions = useActions()
  const node = useLive(request('GET /v1/catalog/node/{node}', { path: { node: name } }))
  const checks = useLive(request('GET /v1/health/node/{node}', { path: { node: name } }))
  const overrides = useOverrides({ node: name })
  const timeline = useTimelines({ of: 'nodes', node: [name] }, 2_000).on(name)
  const conditions = concerning(useConditions(name), [name])
  const outdated = outdatedNodes(conditions)
  const isOutdated = outdated.size > 0
  // The checks determine which actions are available.
  const isLoaded = node.isLoaded && checks.isLoaded
  const found = isLoaded ? node.value : undefined
  const own = checks.value?.filter(({ ServiceID }) => ServiceID === '') ?? []
  const seen = { outdated, responses: [node] }
  const instances = useRatedInstances(name, found ? instancesOf(found, checks.value ?? []) : [], seen)
  const target = targetOf(name)
  const override = overrides.of(target)
  const present = found ? [target, ...Object.values(found.Services).map((each) => targetOf(name, each))] : []
  const isDoubtful = timeline && isInDoubt(timeline.State, isOutdated)
  return (
    <>
      <NodeHeading name={name} address={found?.Node.Address}>
        {found && <SilenceButton kind="node" name={name} actions={actions} />}
        {found && <MaintenanceButtons target={target} checks={own} override={override} actions={actions} />}
      </NodeHeading>
      <ActionOutlet actions={actions} />
      <ConditionNotices groups={conditions} />
      <SilenceCard kind="node" name={name} actions={actions} />
      {isLoaded && !found && (
        <Absence responses={[node, checks]} hidden={sentence('nodeHidden', { name })}>
          <p class="empty">{sentence('noSuchNode', { name })}</p>
          {!isInDefault() && <HostLink node={name} />}
        </Absence>
      )}
      {found && (
        <>
          <Metadata meta={found.Node.Meta} />
          <Enrolment node={name} />
          <LastDay
            timeline={timeline}
            isOutdated={isOutdated}
            caveat={isDoubtful && say('lastKnownPassing')}
          />
          <OverrideList override={override} actions={actions} isCard />
          <h2>{say('checksOfNode')}</h2>
          <div class={classes(isOutdated && 'outdated')}>
            <NodeChecks checks={own} timeline={timeline} actions={actions} />
          </div>
          <header class="heading minor">
            <h2>{say('services')}</h2>
            {instances.length > 1 && <SearchField label={say('searchInstances')} />}
          </header>
          {instances.length === 0 ? (
            <Absence responses={[node]} hidden={say('servicesHidden')}>
              <p class="empty">{say('noServicesOnNode')}</p>
            </Absence>
          ) : (
            <InstanceList {...{ instances, actions, overrides, titleOf }} {...seen} isOnNode />
          )}
          <SessionList node={name} actions={actions} />
          <RoundTrips node={name} />
        </>
      )}
      {/* Content that arrives above a focused link would push it off the screen. */}
      {[node, checks].every((each) => each.isLoaded || each.error) && <OwnHistory node={name} />}
      {isLoaded && <AbsentOverrides overrides={overrides} present={present} actions={actions} />}
    </>
  )
}

function NodeHeading({
  name,
  address,
  children,
}: {
  name: string
  address: string | undefined
  children: ComponentChildren
}): ComponentChildren {
  return (
    <>
      <Breadcrumbs steps={[[say('nodes'), viewLink('nodes')]]} />
      <Heading title={verbatim(name)}>
        <span class="mono">{address}</span>
        <span class="actions">{children}</span>
      </Heading>
    </>
  )
}

function useRatedInstances(
  node: string,
  instances: readonly Instance[],
  { outdated, responses }: { outdated: ReadonlySet<string>; responses: Responses },
): RatedInstance[] {
  const timelines = useTimelines({ of: 'instances', node: [node] }, 2_000).all ?? []
  const graph = useFailingCalls().value
  const { parts } = useHiddenParts(mayOmit(...responses))
  return rateInstances(instances, {
    withHiddenProxies: new Set([...parts.keys()].filter((name) => parts.get(name) === 'proxies')),
    proxies: instances,
    timelines,
    outdated,
    failingCalls: graph && failingCallsByService(graph),
  })
}

type NodeServices = NonNullable<Endpoints['GET /v1/catalog/node/{node}']['response']>

function instancesOf({ Node, Services }: NodeServices, checks: readonly Check[]): Instance[] {
  const byService = Map.groupBy(checks, ({ ServiceID }) => ServiceID)
  return Object.values(Services).map((Service) => ({
    Node,
    Service,
    // Discovery skips all instances of a node that fails.
    Checks: ['', Service.ID].flatMap((id) => byService.get(id) ?? []),
  }))
}

function NodeChecks({
  checks,
  timeline,
  actions,
}: {
  checks: readonly Check[]
  timeline: Timeline | undefined
  actions: Actions
}): ComponentChildren {
  if (checks.length === 0) return <p class="empty">{say('noChecksOfNode')}</p>
  return (
    <div class="card">
      <CheckList
        checks={checks}
        timeline={timeline}
        buttonsOf={(check) => <RunButton check={check} actions={actions} />}
      />
    </div>
  )
}

function titleOf(instance: Instance): ComponentChildren {
  const { Service: name, ID: id } = instance.Service
  return (
    <>
      <a href={serviceLink(name)}>
        <b>{verbatim(name)}</b>
      </a>
      <small>
        <span class="mono">{addressOf(instance)}</span>
        {id !== name && [' · ', verbatim(id)]}
      </small>
    </>
  )
}
