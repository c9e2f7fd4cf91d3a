/** The facts of the graph as text: the calls of a vertex, and the causes of failures. */
import type { ComponentChildren } from 'preact'
import type { Graph } from '../../sdk/src/gen/api.ts'
import type { Live } from '../data/live.ts'
import { ExplainButton, type Call, type Explain } from '../mesh/explain.tsx'
import { Rows } from '../mesh/rows.tsx'
import { Arrow, DecisionMark } from '../mesh/wording.tsx'
import { say, sentence, written } from '../parts/language.tsx'
import { mayOmit } from '../parts/visibility.tsx'
import type { Calls } from './calls.ts'
import { certaintyOf, type Edge, type Vertex } from './calls.ts'
import type { End } from './selection.ts'
import { EvidenceTags, HealthMark, detailsOf, linkOf } from './wording.tsx'

const pathsMax = 5

/** The names for `connect explain`. Undefined unless the call goes through the mesh. */
export function meshCallOf(calls: Calls, { From, To, Verdict, Evidence, Through }: Edge): Call | undefined {
  const [source, destination] = [calls.vertex(From).Name, Through?.[0] ?? calls.vertex(To).Name]
  return source && destination && (Verdict || Evidence.includes('xds')) ? { source, destination } : undefined
}

interface VertexProps {
  readonly calls: Calls
  readonly id: string
  readonly titleOf?: (vertex: Vertex) => ComponentChildren
}

/** The callers of a vertex (`From`), or its upstreams (`To`). */
export function CallList({
  calls,
  id,
  end,
  explain,
  titleOf = linkOf,
}: VertexProps & { end: End; explain: Explain }): ComponentChildren {
  const edges = end === 'To' ? calls.outOf(id) : calls.into(id)
  const row = (edge: Edge) => {
    const other = calls.vertex(edge[end])
    const [call, details] = [meshCallOf(calls, edge), detailsOf(other)]
    return (
      <li key={other.ID}>
        <div class={`link ${certaintyOf(edge)}`}>
          <b>{titleOf(other)}</b>
          <HealthMark calls={calls} vertex={other} />
          <span class="how">
            <EvidenceTags edge={edge} />
            {edge.Verdict && <DecisionMark verdict={edge.Verdict} />}
          </span>
          {call && <ExplainButton call={call} explain={explain} />}
          {details && <span class="why">{details}</span>}
        </div>
      </li>
    )
  }
  return (
    <div>
      <h3>
        {say(end === 'To' ? 'itCalls' : 'calledBy')}{' '}
        <small>{edges.length > 0 && written(edges.length)}</small>
      </h3>
      {edges.length === 0 ? (
        <p class="empty">{say('noKnownCalls')}</p>
      ) : (
        <Rows items={calls.sorted(edges, end)} row={row} />
      )}
    </div>
  )
}

/** The paths from a service to each cause of its failing calls. */
export function PathsToCauses({ calls, id, titleOf = linkOf }: VertexProps): ComponentChildren {
  const paths = calls.waysToCauses(id)
  if (paths.length === 0) return undefined
  const row = (path: readonly Edge[]) => {
    const ids = path.map(({ To }) => To)
    const cause = calls.vertex(ids.at(-1) ?? id)
    const isDenied = path.some(calls.isDenied)
    return (
      <li key={ids.join()}>
        <span class="ends">
          {titleOf(calls.vertex(id))}
          {ids.map((to) => [<Arrow key={to} />, titleOf(calls.vertex(to))])}
        </span>
        {isDenied ? <DecisionMark verdict="deny" /> : <HealthMark calls={calls} vertex={cause} />}
        {path.some((edge) => certaintyOf(edge) === 'inferred') && <small>{say('callInferred')}</small>}
        {!isDenied && <span class="why">{detailsOf(cause)}</span>}
      </li>
    )
  }
  return (
    <div class="ways">
      <b>{say('failingCalls')}</b>
      <ul>{paths.slice(0, pathsMax).map(row)}</ul>
      {paths.length > pathsMax && <small>{say('moreCauses', { count: paths.length - pathsMax })}</small>}
    </div>
  )
}

/** Notes on what may be missing from the graph. */
export function Gaps({ graph }: { graph: Live<Graph> }): ComponentChildren {
  const gaps = [
    graph.error !== '' && sentence('graphOutdated', { reason: graph.error }),
    graph.isIncomplete && say('readersIncomplete'),
    mayOmit(graph) && say('callsHidden'),
    graph.value?.Truncated && say('callsTruncated'),
  ].filter(Boolean)
  return (
    gaps.length > 0 && (
      <p class="empty">
        <small>{gaps.map((gap) => [gap, ' '])}</small>
      </p>
    )
  )
}
