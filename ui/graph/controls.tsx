/** The controls of the datacenter's graph. The URL stores their state. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { parameter, setParameter } from '../parts/addresses.ts'
import { say, written } from '../parts/language.tsx'
import type { Calls } from './calls.ts'
import { type Vertex } from './calls.ts'
import { byName, defaultGrouping, groupingKeys, groupsOf, type Group } from './groups.ts'
import { isLarge, type SceneOptions } from './scene.ts'
import { groupName, nameOf } from './wording.tsx'

type Changes = Partial<
  Record<'as' | 'by' | 'focus' | 'group' | 'search' | 'service' | 'show' | 'status', string>
>

export function setView(changes: Changes): void {
  for (const [name, value] of Object.entries(changes)) setParameter(name, value)
}

/** Services of this datacenter have their names in the URL. */
export const inUrl = (id: string): string => id.replace(/^more /, '').replace(/^\//, '')

export function vertexIn(name: 'service' | 'focus', calls: Calls): Vertex | undefined {
  const value = parameter(name)
  return calls.named(value) ?? (calls.has(value) ? calls.vertex(value) : undefined)
}

/** A metadata key, `byName`, or an empty string for no groups. */
export function groupingOf(calls: Calls): string {
  if (parameter('by') || !isLarge(calls)) return parameter('by')
  const usual = defaultGrouping(calls)
  // A link may name a group by its prefix, if the services had no such metadata then.
  const hasOpenGroup = (by: string) => groupsOf(calls, by).some(({ key }) => key === parameter('group'))
  return parameter('group') ? ([usual, byName].find(hasOpenGroup) ?? usual) : usual
}

export function GroupingSelect({ calls, by }: { calls: Calls; by: string }): ComponentChildren {
  const keys = useMemo(() => groupingKeys(calls), [calls])
  const offered = new Set([...(isLarge(calls) ? [] : ['']), ...keys, byName, by])
  return (
    <select
      aria-label={say('grouping')}
      value={by}
      onChange={(event) =>
        setView({ by: event.currentTarget.value, show: 'all', as: '', group: '', service: '', focus: '' })
      }
    >
      {[...offered].map((key) => (
        <option key={key} value={key}>
          {key === '' ? say('noGroups') : key === byName ? say('groupByName') : say('groupByKey', { key })}
        </option>
      ))}
    </select>
  )
}

export function ViewChoices({
  calls,
  options,
  group,
}: {
  calls: Calls
  options: SceneOptions
  group: Group | undefined
}): ComponentChildren {
  const { matches, onlyProblems, focus, groups } = options
  // A selected service would open its group.
  const closed = { focus: '', group: '', ...(groups.length > 0 && { service: '' }) }
  const isList = parameter('as') === 'list'
  const choice = (text: string, isOn: boolean, to: Changes, counted?: readonly Vertex[]) => (
    <button aria-pressed={isOn} onClick={() => setView(to)}>
      {text} {counted && <small>{written(counted.length)}</small>}
    </button>
  )
  return (
    <div class="choices" role="group" aria-label={say('graphView')}>
      {choice(
        say('allWithCalls'),
        !focus && !group && !onlyProblems,
        { ...closed, show: 'all' },
        matches.filter(({ Name }) => Name),
      )}
      {choice(
        say('onlyUnhealthy'),
        !focus && onlyProblems,
        { ...closed, show: 'trouble' },
        matches.filter(calls.hasProblem),
      )}
      {focus && choice(say('aroundService', { name: nameOf(focus) }), true, { focus: '' })}
      {group && choice(say('groupNamed', { name: groupName(group) }), true, closed)}
      {choice(say('asList'), isList, { as: isList ? '' : 'list' })}
    </div>
  )
}
