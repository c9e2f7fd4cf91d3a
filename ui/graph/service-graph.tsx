/** The graph around one service, on its page. */
import type { ComponentChildren } from 'preact'
import { useMemo, useRef } from 'preact/hooks'
import type { Graph } from '../../sdk/src/gen/api.ts'
import type { Live } from '../data/live.ts'
import { explainer } from '../mesh/explain.tsx'
import { ActionOutlet, useActions } from '../parts/actions.tsx'
import { viewLink, withParameters } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import { callsOf, type Edge } from './calls.ts'
import { CallList, Gaps, PathsToCauses, meshCallOf } from './lists.tsx'
import { useNearbyCalls } from './nearby-calls.ts'
import { Picture } from './picture.tsx'
import { around } from './selection.ts'
import { urlOf } from './wording.tsx'

interface Props {
  readonly name: string
  readonly graph: Live<Graph>
}

export function FailingCalls({ name, graph }: Props): ComponentChildren {
  const calls = graph.value && callsOf(graph.value)
  const id = calls?.named(name)?.ID
  return calls && id && <PathsToCauses calls={calls} id={id} />
}

/** `isListed`: the lists are open, because no section on the mesh follows. */
export function ServiceGraph({ name, graph, isListed }: Props & { isListed: boolean }): ComponentChildren {
  const actions = useActions()
  const lists = useRef<HTMLDetailsElement>(null)
  const calls = useNearbyCalls(graph.value)
  const id = calls?.named(name)?.ID
  const part = useMemo(() => calls && id && around(calls, id), [calls, id])
  if (!calls || !id || !part) return undefined
  const explain = explainer(actions, calls)
  const openLists = (): void => {
    lists.current?.setAttribute('open', '')
    lists.current?.querySelector('summary')?.focus()
  }
  const onEdge = (edge: Edge): void => {
    const call = meshCallOf(calls, edge)
    if (call) explain(call)
    else openLists()
  }
  return (
    <section class="calls">
      <div class="heading minor">
        <h2>{say('whoCallsWhom')}</h2>
        <a href={withParameters(viewLink('graph'), { service: name })}>{say('openGraph')}</a>
      </div>
      <Picture
        calls={calls}
        part={part}
        subject={id}
        selected={id}
        targetOf={(vertex) => (vertex.ID !== id && urlOf(vertex)) || openLists}
        onEdge={onEdge}
      />
      <Gaps graph={graph} />
      <details class="inline" open={isListed} ref={lists}>
        <summary>{say('callsAsLists')}</summary>
        <div class="columns">
          <CallList calls={calls} id={id} end="From" explain={explain} />
          <CallList calls={calls} id={id} end="To" explain={explain} />
        </div>
      </details>
      <ActionOutlet actions={actions} />
    </section>
  )
}
