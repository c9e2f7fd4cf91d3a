/** Changes while the page is open. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { say, timeOf } from '../parts/language.tsx'
import { useFirst } from '../parts/show-more.tsx'
import { useSteadyRows } from '../parts/steady-rows.ts'
import type { Observation } from './observations.ts'

type Observations = ReadonlyMap<string, Observation>

interface Change {
  readonly at: Date
  readonly about: ComponentChildren
  readonly href: string
  readonly isGood: boolean
}

const changesMax = 200

function* changesBetween(before: Observations, after: Observations): Generator<Change> {
  const at = new Date()
  for (const [id, { ends, href, isGood }] of before)
    if (ends && !after.has(id)) yield { at, about: ends(), href, isGood: !isGood }
  for (const [id, { state, begins, href, isGood }] of after)
    if (before.get(id)?.state !== state) yield { at, about: begins(), href, isGood }
}

export function Chronicle({ observations }: { observations: Observations }): ComponentChildren {
  const last = useRef(observations)
  const [changes, setChanges] = useState<readonly Change[]>([])
  useLayoutEffect(() => {
    const added = [...changesBetween(last.current, observations)].reverse()
    last.current = observations
    if (added.length > 0) setChanges((earlier) => [...added, ...earlier].slice(0, changesMax))
  }, [observations])
  const [shown, more] = useFirst(useSteadyRows(changes), 10)
  if (shown.length === 0) return <p class="empty">{say('noChanges')}</p>
  return (
    <>
      <ol class="chronicle" aria-live="polite">
        {shown.map((change) => (
          <li key={change} class={change.isGood ? 'passing' : 'critical'}>
            <time>{timeOf(change.at)}</time>
            <a href={change.href}>{change.about}</a>
          </li>
        ))}
      </ol>
      {more}
    </>
  )
}
