/** The facts of the graph as text: the calls of a vertex, and the causes of failures. */
import { Rows } from '../mesh/calls.js'
import { arrow, verdictMark } from '../mesh/wording.js'
import { h } from '../parts/dom.js'
import { list, say, sentence, verbatim, written } from '../parts/language.js'
import { mayOmit } from '../parts/visibility.js'
import { certaintyOf } from './calls.js'
import { evidenceTags, healthMark, linkOf, reasonOf } from './wording.js'

/**
 * @import { Edge, Graph, Vertex } from '../mesh/answers.d.ts'
 * @import { Explainer } from '../mesh/explain.js'
 * @import { Child } from '../parts/dom.js'
 * @import { Live } from '../parts/live.js'
 * @import { Calls } from './calls.js'
 */

const waysMax = 5

/** The names for `connect explain`. Undefined unless the call goes through the mesh. @param {Calls} calls @param {Edge} edge */
export function questionOf(calls, { From, To, Verdict, Evidence, Through }) {
  const [source, destination] = [calls.vertex(From).Name, Through?.[0] ?? calls.vertex(To).Name]
  return source && destination && (Verdict || Evidence.includes('xds')) ? { source, destination } : undefined
}

export class CallLists {
  #rows
  #explainer
  #titleOf

  /** @param {() => void} redraw @param {Explainer} explainer @param {(vertex: Vertex) => Child} [titleOf] */
  constructor(redraw, explainer, titleOf = linkOf) {
    this.#rows = { From: new Rows(redraw), To: new Rows(redraw) }
    this.#explainer = explainer
    this.#titleOf = titleOf
  }

  /** @param {Calls} calls @param {string} id */
  draw(calls, id) {
    return [
      this.#list(calls, say('itCalls'), calls.outOf(id), 'To'),
      this.#list(calls, say('calledBy'), calls.into(id), 'From'),
    ]
  }

  /** @param {Calls} calls @param {string} title @param {readonly Edge[]} edges @param {'From' | 'To'} end */
  #list(calls, title, edges, end) {
    return h(
      'div',
      h('h3', title, ' ', h('small', edges.length > 0 && written(edges.length))),
      edges.length === 0
        ? h('p.empty', say('noKnownCalls'))
        : this.#rows[end].draw(calls.sorted(edges, end), (edge) => this.#row(calls, edge, end)),
    )
  }

  /** @param {Calls} calls @param {Edge} edge @param {'From' | 'To'} end */
  #row(calls, edge, end) {
    const other = calls.vertex(edge[end])
    const question = questionOf(calls, edge)
    const why = other.Kind === 'hosts' ? aboutHosts(other) : reasonOf(other)
    return h(
      'li',
      { key: other.ID },
      h(
        'div.link',
        { class: certaintyOf(edge) },
        h('b', this.#titleOf(other)),
        healthMark(calls, other),
        h('span.how', evidenceTags(edge), edge.Verdict && verdictMark(edge.Verdict)),
        question && this.#explainer.button(question),
        why && h('span.why', why),
      ),
    )
  }
}

/** @param {Vertex} vertex */
export function aboutHosts({ Hosts: hosts = [], Candidates: candidates = [], Count: count = 0 }) {
  const names = (/** @type {readonly string[]} */ all) => list(all.map(verbatim))
  return [
    count > 1 &&
      hosts.length > 0 && [
        sentence('readsFrom', { hosts: [names(hosts), count > hosts.length && ' …'] }),
        ' ',
      ],
    candidates.length > 0 ? sentence('mayBeOneOf', { names: names(candidates) }) : say('noCandidate'),
  ]
}

/**
 * The paths from a service to each cause of its failing calls.
 * @param {Calls} calls
 * @param {string} id
 * @param {(vertex: Vertex) => Child} [titleOf]
 */
export function waysOf(calls, id, titleOf = linkOf) {
  const ways = calls.waysToCauses(id)
  const row = (/** @type {readonly Edge[]} */ way) => {
    const last = /** @type {Edge} */ (way.at(-1))
    const cause = calls.vertex(last.To)
    const isDenied = calls.isDenied(last)
    const names = [titleOf(calls.vertex(id)), way.map(({ To }) => [arrow(), titleOf(calls.vertex(To))])]
    return h(
      'li',
      h('span.ends', names),
      isDenied ? verdictMark('deny') : healthMark(calls, cause),
      way.some((edge) => certaintyOf(edge) === 'inferred') && h('small', say('callInferred')),
      !isDenied && h('span.why', reasonOf(cause)),
    )
  }
  return (
    ways.length > 0 &&
    h(
      'div.ways',
      h('b', say('failingCalls')),
      h('ul', ways.slice(0, waysMax).map(row)),
      ways.length > waysMax && h('small', say('moreCauses', { count: ways.length - waysMax })),
    )
  )
}

/** Notes on what may be missing from the graph. @param {Live<Graph>} live */
export function gapsOf(live) {
  const gaps = [
    live.refusal !== '' && sentence('graphOutdated', { reason: live.refusal }),
    live.isIncomplete && say('readersIncomplete'),
    mayOmit(live) && say('callsHidden'),
    live.value?.Truncated && say('callsTruncated'),
  ].filter(Boolean)
  return (
    gaps.length > 0 &&
    h(
      'p.empty',
      h(
        'small',
        gaps.map((gap) => [gap, ' ']),
      ),
    )
  )
}
