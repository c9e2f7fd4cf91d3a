/** Draws a part of the graph. Vertices are buttons or links above the lines, and arrow keys move between them. */
import { h } from '../parts/dom.js'
import { say, verbatim } from '../parts/language.js'
import { certaintyOf } from './calls.js'
import { Layouts, lineOf, size } from './layout.js'
import { shortNames } from './short-names.js'
import { Viewport } from './viewport.js'
import { descriptionOf, groupText, healthText, markOf, nameOf } from './wording.js'

/**
 * @import { Edge, Vertex } from '../mesh/answers.d.ts'
 * @import { Page } from '../parts/live.js'
 * @import { Calls } from './calls.js'
 * @import { Layout } from './layout.js'
 * @import { Part } from './selection.js'
 *
 * @typedef {object} Scene
 * @property {Calls} calls
 * @property {Part} part
 * @property {string} subject changes when the user selects another part, and not with the data
 * @property {string} [selected] the ID of a vertex
 * @property {boolean} [dims] whether what does not touch the selected vertex fades
 * @property {(vertex: Vertex) => string | (() => void)} targetOf the address that a vertex leads to, or what it does
 * @property {(edge: Edge) => void} onEdge
 */

/** Larger graphs take too long to lay out, and are unreadable. */
const drawnMax = { vertices: 600, edges: 2_000 }
const order = ['passing', 'warning', 'critical']

export class Picture {
  #layouts
  #viewport
  #redraw
  /** Stays until the next layout is ready. @type {{ layout: Layout, part: Part, subject: string } | undefined} */
  #shown
  /** The vertex that receives focus on Tab. */
  #current = ''
  /** The vertex under the pointer or with the focus. */
  #pointed = ''

  /** @param {Page} page */
  constructor(page, fillsWindow = false) {
    this.#layouts = new Layouts(page)
    this.#viewport = new Viewport(page.redraw, fillsWindow)
    this.#redraw = page.redraw
  }

  /** Scrolls to a vertex. @param {string} id */
  reveal(id) {
    const place = this.#shown?.layout.places.get(id)
    if (place) this.#viewport.show(place)
  }

  /** @param {Scene} scene */
  draw(scene) {
    const { vertices, edges } = scene.part
    if (vertices.length > drawnMax.vertices || edges.length > drawnMax.edges)
      return h('p.empty', say('tooManyToDraw', { count: vertices.length }))
    const layout = this.#layouts.of(scene.part)
    if (layout) this.#take(layout, scene)
    else if (this.#layouts.hasFailed) return h('p.empty', say('layoutFailed'))
    const shown = this.#shown
    return h(
      'div.graph',
      {
        role: 'group',
        '--vertex': `${size.width}px`,
        'aria-label': say('graphOfCalls'),
        'aria-describedby': 'graph-keys',
        'aria-busy': String(!layout),
      },
      shown
        ? this.#viewport.draw(shown.layout, this.#content(shown.layout, { ...scene, part: shown.part }))
        : h('p.empty', say('loading')),
      h('div.key-line', legend(), this.#viewport.buttons()),
    )
  }

  /** @param {Layout} layout @param {Scene} scene */
  #take(layout, { calls, part, subject, selected }) {
    const first =
      selected ??
      calls.causes.find(({ vertex }) => layout.places.has(vertex.ID))?.vertex.ID ??
      part.vertices.find(calls.isUnhealthy)?.ID
    if (this.#shown?.subject !== subject) this.#viewport.reset(centreOf(layout, calls, first))
    if (!layout.places.has(this.#current))
      this.#current = first && layout.places.has(first) ? first : (leftmost(layout)?.[0] ?? '')
    this.#shown = { layout, part, subject }
  }

  /** @param {Layout} layout @param {Scene} scene */
  #content(layout, scene) {
    const { calls, part, selected = '', dims, onEdge } = scene
    const lit = layout.places.has(this.#pointed)
      ? this.#pointed
      : dims && layout.places.has(selected)
        ? selected
        : ''
    const way = new Set(lit ? calls.waysToCauses(lit).flat() : [])
    const isLit = (/** @type {Edge} */ edge) =>
      edge.From === lit || edge.To === lit || way.has(edge.For ?? edge)
    const rank = (/** @type {Edge} */ edge) => order.indexOf(calls.lookOfEdge(edge))
    const lines = part.edges
      .toSorted((a, b) => rank(a) - rank(b))
      .flatMap((edge) => {
        const line = lineOf(layout, edge)
        return line ? { edge, ...line } : []
      })
    const labels = shortNames(part.vertices.flatMap(({ Name, Group }) => Group?.key ?? Name ?? []))
    const near = new Set(part.edges.filter(isLit).flatMap(({ From, To }) => [From, To]))
    return [
      h(
        'svg',
        {
          'aria-hidden': 'true',
          width: layout.width,
          height: layout.height,
          class: `${lit && 'has-lit'} ${lines.length > 60 || part.isRing ? 'dense' : ''}`,
        },
        lines.map(({ edge, path, head }) =>
          h(
            'g.edge',
            {
              key: `${edge.From}\n${edge.To}`,
              class: `${certaintyOf(edge)} ${calls.lookOfEdge(edge)}-call ${isLit(edge) ? 'lit' : ''}`,
              onclick: () => onEdge(edge.For ?? edge),
            },
            h('path.reach', { d: path }),
            h('path.stroke', { d: path }),
            h('path.head', { d: head }),
          ),
        ),
      ),
      lines.map(
        ({ edge, middle: { x, y } }) =>
          (edge.Verdict === 'deny' || (edge.Verdict === 'by-request' && !edge.For)) &&
          h(
            'span.badge',
            {
              'aria-hidden': 'true',
              title: say(edge.Verdict === 'deny' ? 'denied' : 'byRequest'),
              '--x': `${x}px`,
              '--y': `${y}px`,
              onclick: () => onEdge(edge.For ?? edge),
            },
            h('i.sign', { class: edge.Verdict }),
          ),
      ),
      h(
        'div',
        { onkeydown: (event) => this.#move(event, layout, part) },
        part.vertices.map((vertex) =>
          this.#vertex(vertex, layout, scene, { isNear: near.has(vertex.ID), labels }),
        ),
      ),
    ]
  }

  /**
   * @param {Vertex} drawn @param {Layout} layout @param {Scene} scene
   * @param {{ isNear: boolean, labels: ReadonlyMap<string, string> }} look
   */
  #vertex(drawn, { places }, { calls, selected, targetOf }, { isNear, labels }) {
    const { ID: id } = drawn
    const vertex = calls.has(id) ? calls.vertex(id) : drawn
    const { x = 0, y = 0 } = places.get(id) ?? {}
    const target = targetOf(vertex)
    const point = (/** @type {string} */ at) => () => {
      this.#pointed = at
      this.#redraw()
    }
    const { passing = 0, warning = 0, critical = 0 } = vertex.Instances ?? {}
    return h(
      typeof target === 'string' ? 'a.vertex' : 'button.vertex',
      {
        key: id,
        class: `${calls.lookOf(vertex)}-vertex ${vertex.Kind} ${isNear ? 'near' : ''}`,
        ...(typeof target === 'string' ? { href: target, draggable: 'false' } : { onclick: target }),
        'data-id': id,
        'aria-label': descriptionOf(calls, vertex),
        'aria-current': id === selected && 'true',
        title: nameOf(vertex),
        tabindex: id === this.#current ? 0 : -1,
        '--x': `${x - size.width / 2}px`,
        '--y': `${y - size.height / 2}px`,
        onpointerenter: point(id),
        onpointerleave: point(''),
        onfocus: () => point((this.#current = id))(),
        onblur: point(''),
      },
      markOf(calls, vertex),
      h('b', verbatim(labels.get(nameOf(vertex)) ?? nameOf(vertex))),
      ' ',
      h('small', vertex.Group ? groupText(calls, vertex) : healthText(vertex)),
      warning + critical > 0 &&
        passing + warning > 0 &&
        h(
          'span.bar',
          Object.entries({ passing, warning, critical }).map(
            ([look, share]) => share > 0 && h('i', { class: look, '--share': share }),
          ),
        ),
    )
  }

  /** @param {KeyboardEvent & { currentTarget: HTMLElement }} event @param {Layout} layout @param {Part} part */
  #move(event, layout, part) {
    if (!event.key.startsWith('Arrow') || event.altKey || event.ctrlKey || event.metaKey) return
    event.preventDefault()
    const next = neighbour(this.#current, event.key, layout, part)
    /** @type {HTMLElement | null} */
    const element = event.currentTarget.querySelector(`[data-id="${CSS.escape(next ?? '')}"]`)
    element?.focus()
  }
}

/**
 * The point between a vertex and its most urgent neighbour, so that a small window shows both.
 * @param {Layout} layout
 * @param {Calls} calls
 */
function centreOf(layout, calls, id = leftmost(layout)?.[0] ?? '') {
  const upstreams = calls.sorted(calls.outOf(id), 'To').filter(({ To }) => layout.places.has(To))
  const place = layout.places.get(id)
  const isCause = !upstreams.some(calls.fails) && calls.into(id).some(calls.fails)
  const way = upstreams.length > 0 && !isCause ? 1 : -1
  return place && { x: place.x + (way * (size.width + size.gap)) / 2, y: place.y }
}

/** @param {Layout} layout */
const leftmost = ({ places }) => [...places].toSorted(([, a], [, b]) => a.x - b.x || a.y - b.y)[0]

/** Left and right follow a call, or else change the column. Up and down stay in it. @param {string} id @param {string} key @param {Layout} layout @param {Part} part */
function neighbour(id, key, { places }, part) {
  const { x = 0, y = 0 } = places.get(id) ?? {}
  const sign = key === 'ArrowRight' || key === 'ArrowDown' ? 1 : -1
  const isVertical = key === 'ArrowUp' || key === 'ArrowDown'
  const ahead = [...places].filter(([, at]) =>
    isVertical ? at.x === x && sign * (at.y - y) > 0 : sign * (at.x - x) > 0,
  )
  const linked = new Set(part.edges.flatMap(({ From, To }) => (From === id ? To : To === id ? From : [])))
  const distance = (/** @type {(typeof ahead)[number]} */ [other, at]) =>
    (isVertical || linked.has(other) ? 0 : 1e9) + 1e4 * Math.abs(at.x - x) + Math.abs(at.y - y)
  return ahead.toSorted((a, b) => distance(a) - distance(b))[0]?.[0]
}

function legend() {
  const line = (/** @type {string} */ look, /** @type {string} */ text) =>
    h('li', h('i.sample', { class: look }), text)
  return [
    h(
      'ul.legend',
      line('known', say('callKnown')),
      line('inferred', say('callInferred')),
      line('allowed', say('callAllowed')),
      line('failing', say('callFails')),
      h('li', h('i.sign.deny'), say('denied')),
      h('li', h('i.sign.by-request'), say('byRequest')),
    ),
    h('span.hidden', { id: 'graph-keys' }, say('graphKeys')),
  ]
}
