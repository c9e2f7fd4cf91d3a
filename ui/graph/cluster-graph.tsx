/** Who calls whom in the whole datacenter. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import { freezesHealth } from '../catalog/condition-groups.ts'
import { ConditionNotices, useConditions } from '../catalog/condition-notices.tsx'
import { useInstanceSearch } from '../catalog/instance-search.ts'
import type { Listed } from '../catalog/listed.ts'
import { searchableServices } from '../catalog/proxies.ts'
import { useServiceHealth } from '../catalog/service-health.tsx'
import { explainer } from '../mesh/explain.tsx'
import { ActionOutlet, useActions } from '../parts/actions.tsx'
import { parameter } from '../parts/addresses.ts'
import { SearchField, StateFilter, matching, searchWords, selectedStates } from '../parts/filters.tsx'
import { Heading } from '../parts/heading.tsx'
import { say, sentence } from '../parts/language.tsx'
import { useTitle } from '../parts/navigation.ts'
import { countStates } from '../parts/vocabulary.ts'
import { Calls, type Edge, type ListFacts, type Vertex } from './calls.ts'
import { GroupingSelect, ViewChoices, groupingOf, inUrl, setView, vertexIn } from './controls.tsx'
import { useGraph } from './graph-data.ts'
import { groupsOf } from './groups.ts'
import { Gaps, meshCallOf } from './lists.tsx'
import { LikelyCauses, Panel, VertexList } from './panels.tsx'
import { Picture } from './picture.tsx'
import { sceneOf, type Scene, type SceneOptions } from './scene.ts'

/** A larger graph opens filtered to problems, if there are any. */
const verticesAtOnceMax = 15

export function ClusterGraph(): ComponentChildren {
  useTitle(say('whoCallsWhom'))
  const graph = useGraph({}, true)
  const conditions = useConditions()
  const { services } = useServiceHealth(undefined, conditions)
  const calls = useMemo(
    () => new Calls(graph.value ?? { Vertices: [], Edges: [] }, services.map(factsOf)),
    [graph.value, services],
  )
  const found = useSearch(calls, services)
  const by = groupingOf(calls)
  const options = useSceneOptions(calls, found, by)
  const scene = useMemo(() => sceneOf(calls, options), [calls, options])
  const hasCalls = calls.edges.length > 0
  const counts = countStates(
    found.flatMap((vertex) => calls.verdictOf(vertex) ?? []),
    ({ state }) => state,
  )
  return (
    <>
      <Heading title={say('whoCallsWhom')}>{hasCalls && <SearchField label={say('searchGraph')} />}</Heading>
      {hasCalls ? (
        <>
          <div class="graph-controls">
            <StateFilter kind="services" counts={counts} />
            <GroupingSelect calls={calls} by={by} />
            <ViewChoices calls={calls} options={options} group={scene.group} />
          </div>
          <ConditionNotices groups={conditions.filter(freezesHealth)} />
          <Stage calls={calls} options={options} scene={scene} />
        </>
      ) : (
        graph.value && (
          <div class="empty">
            <p>{say('noCalls')}</p>
          </div>
        )
      )}
      {graph.isLoaded && <Gaps graph={graph} />}
    </>
  )
}

const factsOf = ({ Name: name, verdict: { basis, state } }: Listed): ListFacts => ({
  name,
  sidecars: basis === 'sidecars' ? state : undefined,
  isOutdated: basis === 'outdated',
})

/** Finds what the list of services finds. If nothing matches all words, each word is a name, so that several services can be shown together. */
function useSearch(calls: Calls, services: readonly Listed[]): readonly Vertex[] {
  const words = searchWords()
  const byInstance = useInstanceSearch(words)
  return useMemo(() => {
    const listed = new Set(
      matching(services, searchableServices(byInstance)).map(({ Name }) => calls.named(Name)),
    )
    const found = matching(calls.vertices, { textOf: searchText, isFound: (vertex) => listed.has(vertex) })
    const names = words.toLowerCase().split(/\s+/).filter(Boolean)
    if (found.length > 0 || words.includes('=')) return found
    return calls.vertices.filter((vertex) => names.some((name) => vertex.Name?.toLowerCase().includes(name)))
  }, [calls, services, words, byInstance])
}

const searchText = ({ Name, Hosts = [], Meta = {} }: Vertex): string =>
  [Name, ...Hosts, ...Object.entries(Meta).map((pair) => pair.join('='))].join(' ')

const filterText = (): string => `${searchWords()} ${parameter('status')}`.trim()

function useSceneOptions(calls: Calls, found: readonly Vertex[], by: string): SceneOptions {
  const [selected, focus, filter] = [vertexIn('service', calls), vertexIn('focus', calls), filterText()]
  // Decided once, so that the picture does not change by itself.
  const opensWithProblems = useMemo(
    () =>
      !selected &&
      !filter &&
      !parameter('by') &&
      !parameter('group') &&
      calls.vertices.length > verticesAtOnceMax &&
      calls.vertices.some(calls.isInvolved),
    [calls.edges.length > 0],
  )
  const lastFilter = useRef(filter)
  useLayoutEffect(() => {
    // A new filter looks at all services.
    if (filter !== '' && filter !== lastFilter.current) setView({ show: 'all', focus: '', group: '' })
    lastFilter.current = filter
  }, [filter])
  const groups = useMemo(() => (by ? groupsOf(calls, by) : []), [calls, by])
  const onlyProblems = parameter('show') ? parameter('show') === 'trouble' : opensWithProblems
  const openKey = parameter('group')
  return useMemo(() => {
    const wanted = selectedStates('services')
    const matches = found.filter(
      (vertex) => wanted.length === 0 || wanted.some((state) => state === calls.verdictOf(vertex)?.state),
    )
    return { matches, onlyProblems, groups, openKey, selected, focus }
  }, [calls, found, filter, onlyProblems, groups, openKey, selected, focus])
}

function Stage({
  calls,
  options,
  scene,
}: {
  calls: Calls
  options: SceneOptions
  scene: Scene
}): ComponentChildren {
  const { selected, focus, onlyProblems } = options
  const { part, listed, group } = scene
  const actions = useActions()
  const explain = explainer(actions, calls)
  const onEdge = (edge: Edge): void => {
    const call = meshCallOf(calls, edge)
    if (call) explain(call)
    else setView({ service: inUrl(edge.From) })
  }
  const subject = focus?.ID ?? JSON.stringify([filterText(), onlyProblems, parameter('by'), group?.key])
  return (
    <>
      <div class="calls whole stage">
        {listed.length === 0 ? (
          <p class="empty" role="status">
            {whyEmpty(calls, options)}
          </p>
        ) : parameter('as') === 'list' ? (
          <VertexList calls={calls} vertices={listed} />
        ) : (
          <Picture
            calls={calls}
            part={part}
            subject={subject}
            selected={selected?.ID}
            dims={!focus}
            fillsWindow
            targetOf={(vertex) => () => openBox(vertex, scene)}
            onEdge={onEdge}
          />
        )}
        <div class="beside">
          {selected && (
            <Panel calls={calls} vertex={selected} isFocus={selected === focus} explain={explain} />
          )}
          <LikelyCauses calls={calls} />
        </div>
      </div>
      <ActionOutlet actions={actions} />
    </>
  )
}

function whyEmpty(calls: Calls, { matches, onlyProblems }: SceneOptions): ComponentChildren {
  if (onlyProblems && matches.length > 0)
    return say(calls.vertices.some(calls.isInvolved) ? 'problemsElsewhere' : 'noTroubledCalls')
  return parameter('status')
    ? say('noneWithStatus', { count: calls.vertices.length })
    : sentence('noServiceInGraph', { words: searchWords() })
}

/** The open group stays when one of its services is selected. */
function openBox({ ID, Kind, Group, Members }: Vertex, { group, part }: Scene): void {
  if (!Members) {
    setView({ group: group?.key ?? '', service: inUrl(ID) })
    // On a phone, the panel is below the picture.
    requestAnimationFrame(() => document.getElementById('selected')?.scrollIntoView({ block: 'nearest' }))
    return
  }
  // The box that has the focus goes away.
  document.querySelector('h1')?.focus()
  if (Kind === 'rest') return setView({ as: 'list' })
  // A box beside the matches of a filter stands for services that do not match.
  if (!part.isGrouped) setView({ search: '', status: '' })
  setView({ group: Group?.key ?? '', service: '' })
}
