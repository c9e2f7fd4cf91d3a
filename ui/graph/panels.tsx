/** The text beside the picture of the datacenter, or in its place. */
import type { ComponentChildren } from 'preact'
import type { Explain } from '../mesh/explain.tsx'
import { Rows } from '../mesh/rows.tsx'
import { CallEnds, DecisionMark } from '../mesh/wording.tsx'
import { list, say, sentence, verbatim } from '../parts/language.tsx'
import type { Calls } from './calls.ts'
import { type Cause, type Vertex } from './calls.ts'
import { inUrl, setView } from './controls.tsx'
import { CallList, PathsToCauses } from './lists.tsx'
import { HealthMark, detailsOf, linkOf, nameOf } from './wording.tsx'

const causesMax = 6
const affectedShownMax = 3
const looks = ['critical', 'warning', 'passing', 'unknown']

function selectButton(vertex: Vertex): ComponentChildren {
  const select = (): void => {
    // The group of the selected service opens.
    setView({ group: '', service: inUrl(vertex.ID) })
    requestAnimationFrame(() => document.getElementById('selected')?.focus())
  }
  return (
    <button class="name" onClick={select}>
      {verbatim(nameOf(vertex))}
    </button>
  )
}

export function VertexList({
  calls,
  vertices,
}: {
  calls: Calls
  vertices: readonly Vertex[]
}): ComponentChildren {
  const rank = (vertex: Vertex) => looks.indexOf(calls.lookOf(vertex))
  const row = (vertex: Vertex) => {
    const [into, outOf] = [calls.into(vertex.ID), calls.outOf(vertex.ID)]
    const failing = outOf.filter(calls.fails).map(({ To }) => verbatim(nameOf(calls.vertex(To))))
    return (
      <li key={vertex.ID}>
        <div class="link">
          <b>{selectButton(vertex)}</b>
          <HealthMark calls={calls} vertex={vertex} />
          <small>{say('countsOfCalls', { callers: into.length, upstreams: outOf.length })}</small>
          {failing.length > 0 && (
            <span class="why critical">{sentence('callsFailTo', { names: list(failing) })}</span>
          )}
        </div>
      </li>
    )
  }
  return (
    <div>
      <Rows
        items={vertices.toSorted((a, b) => rank(a) - rank(b) || a.ID.localeCompare(b.ID))}
        row={row}
        atOnce={100}
      />
    </div>
  )
}

function closePanel(): void {
  const origin = document.querySelector<HTMLElement>('.vertex[tabindex="0"]') ?? document.querySelector('h1')
  origin?.focus()
  setView({ service: '' })
}

export function Panel({
  calls,
  vertex,
  isFocus,
  explain,
}: {
  calls: Calls
  vertex: Vertex
  isFocus: boolean
  explain: Explain
}): ComponentChildren {
  const about = { calls, id: vertex.ID, titleOf: selectButton }
  return (
    <section
      class="panel"
      aria-labelledby="selected"
      onKeyDown={({ key }) => key === 'Escape' && closePanel()}
    >
      <h2 id="selected" tabIndex={-1}>
        {linkOf(vertex)}
      </h2>
      <p role="status">
        <HealthMark calls={calls} vertex={vertex} />
      </p>
      <p class="why">{detailsOf(vertex)}</p>
      <div class="actions">
        <button aria-pressed={isFocus} onClick={() => setView({ focus: isFocus ? '' : inUrl(vertex.ID) })}>
          {say('focusOnIt')}
        </button>
        <button onClick={closePanel}>{say('close')}</button>
      </div>
      <PathsToCauses {...about} />
      <CallList {...about} end="To" explain={explain} />
      <CallList {...about} end="From" explain={explain} />
    </section>
  )
}

export function LikelyCauses({ calls }: { calls: Calls }): ComponentChildren {
  const { causes } = calls
  if (causes.length === 0) return undefined
  return (
    <section class="root-causes">
      <h2>
        {say('whereCallsFail')}{' '}
        <small>{causes.length > causesMax && say('moreCauses', { count: causes.length - causesMax })}</small>
      </h2>
      <ul>
        {causes.slice(0, causesMax).map((cause) => (
          <CauseCard key={cause.key} calls={calls} cause={cause} />
        ))}
      </ul>
    </section>
  )
}

function CauseCard({ calls, cause }: { calls: Calls; cause: Cause }): ComponentChildren {
  const { vertex, denied, intention, affected } = cause
  const callers = [...new Set(denied?.map(({ From }) => calls.vertex(From)))]
  const only = callers.length === 1 ? callers[0] : undefined
  const id = inUrl((only ?? vertex).ID)
  const ends = {
    SourceName: intention?.Source ?? only?.Name ?? say('countCallers', { count: callers.length }),
    DestinationName: intention?.Destination ?? nameOf(vertex),
  }
  const names = [
    list(affected.slice(0, affectedShownMax).map((each) => verbatim(nameOf(each)))),
    affected.length > affectedShownMax && ' …',
  ]
  return (
    <li>
      <button onClick={() => setView({ service: id, focus: id })}>
        <b>{denied ? <CallEnds ends={ends} /> : verbatim(nameOf(vertex))}</b>
        {denied ? <DecisionMark verdict="deny" /> : <HealthMark calls={calls} vertex={vertex} />}
        <span class="why">
          {denied
            ? intention
              ? say('deniesNeededCalls', { count: denied.length })
              : say('deniedByIntention')
            : detailsOf(vertex)}
        </span>
        <small>{sentence('affectsCallers', { count: affected.length, names })}</small>
      </button>
    </li>
  )
}
