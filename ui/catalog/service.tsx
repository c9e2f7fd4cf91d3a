/** One service with all its instances. */
import type { ComponentChildren } from 'preact'
import type { Instance } from '../../sdk/src/gen/api.ts'
import { link } from '../history/names.tsx'
import { OwnHistory } from '../history/own-history.tsx'
import { LastDay } from '../history/past.tsx'
import { ActionOutlet, useActions, type Actions } from '../parts/actions.tsx'
import { nodeLink, otherDatacenter, viewLink } from '../parts/addresses.ts'
import { SearchField } from '../parts/filters.tsx'
import { Breadcrumbs, Heading } from '../parts/heading.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { useTitle } from '../parts/navigation.ts'
import { dashboardOf } from '../parts/self.ts'
import { Absence, isPartial } from '../parts/visibility.tsx'
import { ImportedService } from '../peers/imported-service.tsx'
import { Receivers } from '../peers/source.tsx'
import { useSharedNames } from '../peers/summaries.ts'
import { ConditionNotices } from './condition-notices.tsx'
import { ServiceConsumers, useServiceConsumers } from './consumers.tsx'
import { InstanceList, addressOf } from './instances.tsx'
import { healthyOf, totalOf, type Listed } from './listed.ts'
import { CallFailures, MeshSections } from './mesh-part.tsx'
import { AbsentOverrides, targetOf, useOverrides } from './overrides.tsx'
import { ProtectionNotice } from './protection.tsx'
import { useInstances, useServiceData } from './service-data.ts'
import { DismissButton, caveatOf, lossOf, type Loss } from './service-health.tsx'
import { HowToRegister } from './services.tsx'
import { SilenceButton, SilenceCard } from './silences.tsx'
import { ShortTagList, TagList } from './tags.tsx'
import { InstanceShare, ShiftButton, TrafficCards, WeightButton, useTraffic } from './traffic.tsx'

/** In characters. Longer tag lists are shown in full only below the instances, which matter more. */
const tagsAboveMax = 80

export function ServiceDetail({ name }: { name: string }): ComponentChildren {
  const shared = useSharedNames().find(({ Name }) => Name.toLowerCase() === name.toLowerCase())
  // The instances may arrive before the shared names. Shown as local ones, they would get buttons that drain
  // or deregister whatever has their ID on a local node of the same name.
  const [first] = useInstances(name, !shared).value ?? []
  const peer = shared?.peer.Name ?? first?.Service.PeerName
  return peer ? <ImportedService peer={peer} name={name} isShared /> : <LocalService name={name} />
}

function LocalService({ name }: { name: string }): ComponentChildren {
  useTitle(name)
  const actions = useActions()
  const data = useServiceData(name)
  const { instances, listed, outdated } = data
  const found = instances.value ?? []
  const overrides = useOverrides({ service: name })
  const traffic = useTraffic(name, instances.value, actions)
  const consumers = useServiceConsumers(name).value ?? []
  const tags = sharedTags(found)
  const isShort = tags.join(' ').length <= tagsAboveMax
  const loss = found.length === 0 && listed?.timeline?.Gone
  const present = found.map(({ Node, Service }) => targetOf(Node.Node, Service))
  return (
    <>
      <ServiceHeading name={name} count={found.length} isWhole={!isPartial(instances)}>
        {isShort ? <TagList tags={tags} /> : <ShortTagList tags={tags} />}
        <DashboardLink name={name} />
        {(found.length > 0 || loss) && <SilenceButton kind="service" name={name} actions={actions} />}
        <ShiftButton traffic={traffic} />
      </ServiceHeading>
      <Receivers all={consumers} service={name} />
      <ActionOutlet actions={actions} />
      {loss && <GoneNotice name={name} loss={loss} actions={actions} />}
      <ConditionNotices groups={data.conditions} />
      {listed && <HealthCard service={listed} isOutdated={outdated.size > 0} />}
      <SilenceCard kind="service" name={name} actions={actions} />
      <CallFailures data={data} />
      <TrafficCards traffic={traffic} overrides={overrides.all} />
      <ProtectionNotice instances={found} />
      {data.isLoaded && found.length === 0 && !loss && (
        <Absence responses={[instances]} hidden={sentence('instancesHidden', { name })}>
          <HowToRegister name={name}>{sentence('noInstances', { name })}</HowToRegister>
        </Absence>
      )}
      {found.length > 0 && (
        <InstanceList
          instances={data.rated}
          responses={[instances]}
          actions={actions}
          overrides={overrides}
          outdated={outdated}
          sharedTags={tags}
          titleOf={titleOf}
          amountOf={(instance) => !traffic.isEven && <InstanceShare traffic={traffic} instance={instance} />}
          buttonsOf={(instance) => <WeightButton traffic={traffic} instance={instance} />}
        />
      )}
      {instances.isLoaded && <AbsentOverrides overrides={overrides} present={present} actions={actions} />}
      {(instances.isLoaded || instances.error) && <OwnHistory service={name} />}
      <MeshSections data={data} />
      <ServiceConsumers name={name} />
      {!isShort && (
        <>
          <h2>{say('tags')}</h2>
          <TagList tags={tags} />
        </>
      )}
    </>
  )
}

function ServiceHeading({
  name,
  count,
  isWhole,
  children,
}: {
  name: string
  count: number
  isWhole: boolean
  children: ComponentChildren
}): ComponentChildren {
  return (
    <>
      <Breadcrumbs steps={[[say('services'), viewLink('services')]]} />
      <Heading
        title={
          <>
            {verbatim(name)}{' '}
            <small>{count > 0 && say(isWhole ? 'countInstances' : 'countVisible', { count })}</small>
          </>
        }
      >
        {children}
        {count > 1 && <SearchField label={say('searchInstances')} />}
      </Heading>
    </>
  )
}

function DashboardLink({ name }: { name: string }): ComponentChildren {
  const href = dashboardOf(name, otherDatacenter())
  return (
    href && (
      <a class="button" href={href} rel="noreferrer">
        {say('dashboard')}
      </a>
    )
  )
}

function HealthCard({
  service: { decisive, verdict },
  isOutdated,
}: {
  service: Listed
  isOutdated: boolean
}): ComponentChildren {
  const counts = { healthy: healthyOf(decisive.instances), count: totalOf(decisive.instances) }
  // Only tokens that see all nodes get the timeline of a service.
  if (!decisive.timeline && decisive.Hidden)
    return (
      <p class="notice warning">
        {say(decisive.Hidden === 'instances' ? 'instancesPartlyHidden' : 'proxiesHidden')}
      </p>
    )
  return (
    <LastDay timeline={decisive.timeline} caveat={caveatOf(verdict)} isOutdated={isOutdated}>
      {!isOutdated && counts.count > 0 && (
        <span>{say(verdict.basis === 'sidecars' ? 'proxiesHealthy' : 'healthyOf', counts)}</span>
      )}
    </LastDay>
  )
}

function GoneNotice({
  name,
  loss,
  actions,
}: {
  name: string
  loss: Loss
  actions: Actions
}): ComponentChildren {
  return (
    <div class="notice loss">
      <div>
        <b>{sentence('hasNoInstance', { name })}</b>
        <p>{lossOf(loss)}</p>
        <p>{say('staysUntilDismissed')}</p>
      </div>
      <DismissButton name={name} actions={actions} />
    </div>
  )
}

/** Tags that all instances have, shown once above them. */
function sharedTags(instances: readonly Instance[]): string[] {
  const [first = [], ...others] = instances.map(({ Service }) => Service.Tags ?? [])
  return first.filter((tag) => others.every((tags) => tags.includes(tag)))
}

function titleOf(instance: Instance): ComponentChildren {
  const { Node: node } = instance.Node
  return (
    <>
      <b class="mono" translate={false}>
        {addressOf(instance)}
      </b>
      <small>
        {sentence('instanceOnNode', { id: instance.Service.ID, node: link(nodeLink(node), node) })}
      </small>
    </>
  )
}
