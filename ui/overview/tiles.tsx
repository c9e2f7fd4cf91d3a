/** How many services and nodes are in each state. */
import type { ComponentChildren } from 'preact'
import { stateOfNode } from '../catalog/causes.ts'
import { outdatedNodes } from '../catalog/condition-groups.ts'
import { caveatOf } from '../catalog/service-health.tsx'
import { isUnseen } from '../catalog/service-verdict.ts'
import { viewLink } from '../parts/addresses.ts'
import { HealthBar } from '../parts/health.tsx'
import { say, written } from '../parts/language.tsx'
import { StateMark, stateWord } from '../parts/states.tsx'
import { countStates, isInDoubt, rankOf, type State } from '../parts/vocabulary.ts'
import { withSharedNames } from '../peers/imports.ts'
import type { Facts } from './verdict.ts'

interface Counted {
  readonly state: State
  /** Replaces the word for the state. */
  readonly caveat?: string | undefined
}

export function Tiles({
  facts: { services, nodes, conditions, timelineOf, sharedDown = [], lacksServices, lacksNodes },
}: {
  facts: Facts
}): ComponentChildren {
  const count = services.reduce((sum, { InstanceCount }) => sum + InstanceCount, 0)
  const outdated = outdatedNodes(conditions)
  const ofServices = withSharedNames(services, sharedDown).map((each): Counted => {
    if ('peer' in each) return { state: 'down' }
    const { verdict } = each
    return {
      state: verdict.state,
      caveat:
        verdict.basis === 'calls'
          ? say('withFailingCalls')
          : isUnseen(verdict)
            ? say('partlyHidden')
            : caveatOf(verdict),
    }
  })
  const ofNodes = nodes.map((node): Counted => {
    const state = stateOfNode(node, timelineOf?.(node.name))
    return isInDoubt(state, outdated.has(node.name))
      ? { state: 'warning', caveat: say('lastKnownPassing') }
      : { state }
  })
  return (
    <div class="tiles">
      <Tile view="services" all={ofServices} note={say('countInstances', { count })} isPart={lacksServices} />
      <Tile view="nodes" all={ofNodes} isPart={lacksNodes} />
    </div>
  )
}

function Tile({
  view,
  all,
  note,
  isPart,
}: {
  view: 'services' | 'nodes'
  all: readonly Counted[]
  note?: string
  isPart: boolean | undefined
}): ComponentChildren {
  const legend = [...Map.groupBy(all, ({ state, caveat }) => caveat ?? stateWord(state))]
    .map(([word, alike]) => ({ word, count: alike.length, state: alike[0]?.state ?? 'passing' }))
    .sort((a, b) => rankOf(a.state) - rankOf(b.state))
  return (
    <a class="tile" href={viewLink(view)}>
      <span>
        {isPart ? say(view === 'nodes' ? 'visibleNodes' : 'visibleServices') : say(view)}{' '}
        <small>{note}</small>
      </span>
      <strong>{written(all.length)}</strong>
      <HealthBar counts={countStates(all, ({ state }) => state)} />
      <small class="legend">
        {legend.map(({ word, count, state }) => (
          <span key={word}>
            <StateMark state={state} label="" />
            <b>{written(count)}</b> {word}{' '}
          </span>
        ))}
      </small>
    </a>
  )
}
