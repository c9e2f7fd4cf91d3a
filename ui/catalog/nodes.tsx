/** The list of all nodes. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import type { Timeline } from '../../sdk/src/gen/api.ts'
import { useCluster } from '../data/cluster.ts'
import { useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { Past } from '../history/past.tsx'
import { useTimelines } from '../history/timelines.ts'
import { nodeLink } from '../parts/addresses.ts'
import { classes } from '../parts/classes.ts'
import { SearchField } from '../parts/filters.tsx'
import { Heading } from '../parts/heading.tsx'
import { reason } from '../parts/health.tsx'
import { say, verbatim } from '../parts/language.tsx'
import { Listing } from '../parts/listing.tsx'
import { useTitle } from '../parts/navigation.ts'
import { RowMark, stateWord, toneOf } from '../parts/states.tsx'
import { Count } from '../parts/visibility.tsx'
import { isInDoubt, isMaintenance, shownState } from '../parts/vocabulary.ts'
import { alive, stateOfNode, worstChecksFirst } from './causes.ts'
import type { ClusterNode } from './cluster-nodes.ts'
import { freezesHealth, outdatedNodes } from './condition-groups.ts'
import { ConditionNotices, useConditions } from './condition-notices.tsx'
import { useNodes } from './members.ts'
import { newestRelease, releaseOf } from './releases.ts'
import { SilenceLabel, useSilences } from './silences.tsx'

export function NodeList(): ComponentChildren {
  useTitle(say('nodes'))
  useSilences()
  const { nodes, isLoaded, sources } = useNodes()
  const responses = sources.slice(0, 1)
  const timelines = useTimelines({ of: 'nodes' })
  const services = useServicesByNode()
  const roles = new Map(
    useCluster().value?.Servers.map(({ Node, Leader }) => [Node, say(Leader ? 'leader' : 'server')]),
  )
  const newest = useMemo(() => newestRelease(nodes.map(({ tags }) => tags)), [nodes])
  const conditions = useConditions().filter(freezesHealth)
  const outdated = outdatedNodes(conditions)
  return (
    <>
      <Heading
        title={
          <>
            {say('nodes')} {isLoaded && <Count count={nodes.length} responses={responses} />}
          </>
        }
      >
        <SearchField label={say('searchNodes')} />
      </Heading>
      <ConditionNotices groups={conditions} />
      {isLoaded && (
        <Listing
          items={nodes}
          responses={responses}
          nameOf={({ name }) => name}
          textOf={textOf}
          statusOf={(node) => shownState(stateOfNode(node, timelines.on(node.name)), outdated.has(node.name))}
          row={(node) => (
            <NodeRow
              key={node.name}
              node={node}
              role={roles.get(node.name)}
              newest={newest}
              serviceCount={services.get(node.name)?.length ?? 0}
              timeline={timelines.on(node.name)}
              isOutdated={outdated.has(node.name)}
            />
          )}
        />
      )}
    </>
  )
}

/** An entry for each service on the node, except sidecars. */
function useServicesByNode(): ReadonlyMap<string, readonly unknown[]> {
  const { value } = useOptional(request('GET /v1/internal/ui/services', { query: { health: true } }), 10_000)
  return useMemo(() => {
    const hosts = value?.flatMap(({ Nodes, ProxyFor }) => (ProxyFor ? [] : (Nodes ?? [])))
    return Map.groupBy(hosts ?? [], (name) => name)
  }, [value])
}

const textOf = ({ id, name, address, meta, tags }: ClusterNode): string =>
  [id, name, address, releaseOf(tags), ...Object.entries(meta).map((entry) => entry.join('='))].join(' ')

interface NodeRowProps {
  readonly node: ClusterNode
  readonly role: string | undefined
  /** The newest release in the cluster. */
  readonly newest: string
  readonly serviceCount: number
  readonly timeline: Timeline | undefined
  readonly isOutdated: boolean
}

function NodeRow({
  node,
  role,
  newest,
  serviceCount: count,
  timeline,
  isOutdated,
}: NodeRowProps): ComponentChildren {
  const { name, address, checks, tags } = node
  const release = releaseOf(tags)
  const isOld = release !== newest
  const state = stateOfNode(node, timeline)
  const isDoubtful = isInDoubt(state, isOutdated)
  const explaining = state === 'maintenance' ? checks.filter(isMaintenance) : worstChecksFirst(checks)
  return (
    <li class={classes(isOutdated && 'outdated')}>
      <a class="row cells" href={nodeLink(name)}>
        <RowMark state={state} isDoubtful={isDoubtful} />
        <span class="name">
          <b>{verbatim(name)}</b>
          {role && <span class="kind">{role}</span>}
          <SilenceLabel kind="node" name={name} />
        </span>
        <span class="about always">
          <span class="mono">{address}</span>
          {release && (
            <span class={classes('release', isOld && 'warning')}>
              {say(isOld ? 'outdated' : 'release', { release })}
            </span>
          )}
        </span>
        <span class="amount unknown">{count > 0 && say('countServices', { count })}</span>
        <Past timeline={timeline} caveat={isDoubtful && say('lastKnownPassing')}>
          <span class={`past word ${toneOf(state)}`}>{stateWord(state)}</span>
        </Past>
        <span class="why">
          {node.state === alive || state === 'maintenance' ? reason(explaining) : say('notResponding')}
        </span>
      </a>
    </li>
  )
}
