/** Who calls whom in the whole datacenter. The URL stores the search, the filter, the group, the selection and the focus. */
import { freezesHealth } from '../catalog/condition-groups.js'
import { conditionNotice, followConditions } from '../catalog/condition-notices.js'
import { Rows } from '../mesh/calls.js'
import { Explainer } from '../mesh/explain.js'
import { arrow, verdictMark } from '../mesh/wording.js'
import { parameter, withParameter } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { heading } from '../parts/heading.js'
import { list, say, sentence, verbatim } from '../parts/language.js'
import { Live } from '../parts/live.js'
import { callsOf } from './calls.js'
import { groupsOf } from './groups.js'
import { CallLists, aboutHosts, gapsOf, questionOf, waysOf } from './lists.js'
import { Picture } from './picture.js'
import { around, finder, grouped, opened, overview } from './selection.js'
import { healthMark, linkOf, nameOf, reasonOf } from './wording.js'

/**
 * @import { Edge, Graph, Vertex } from '../mesh/answers.d.ts'
 * @import { Page } from '../parts/live.js'
 * @import { Calls, Cause } from './calls.js'
 * @import { Group } from './groups.js'
 * @import { Part } from './selection.js'
 */

/** A larger graph opens filtered to problems, if there are any. */
const verticesAtOnceMax = 15
/** A larger graph is unreadable, so its services are folded into groups. */
const verticesReadableMax = 40
const causesMax = 6
const affectedShownMax = 3

/** @param {Page} page */
export function clusterGraph(page) {
  const view = new ClusterGraph(page)
  return { title: say('whoCallsWhom'), draw: () => view.draw() }
}

class ClusterGraph {
  #page
  /** @type {Live<Graph>} */
  #live
  #conditionsOf
  #picture
  #explainer
  #lists
  #rows
  /** The filter that the view opened with. It is fixed, so that the picture does not change by itself. @type {string | undefined} */
  #defaultFilter
  /** @type {{ calls: Calls, subject: string, part: Part } | undefined} */
  #last

  /** @param {Page} page */
  constructor(page) {
    this.#page = page
    this.#live = new Live('/v1/internal/ui/graph', page, 3_000)
    this.#conditionsOf = followConditions(page)
    this.#picture = new Picture(page, true)
    this.#explainer = new Explainer(page, this.#live)
    this.#lists = new CallLists(page.redraw, this.#explainer, this.#selector)
    this.#rows = new Rows(page.redraw, 100)
  }

  /** @param {Readonly<Record<string, string>>} parameters */
  #set(parameters) {
    for (const [name, value] of Object.entries(parameters))
      history.replaceState(null, '', withParameter(name, value))
    this.#page.redraw()
  }

  /** @param {string} id */
  #select(id) {
    // Services of this datacenter have their names in the URL.
    this.#set({ service: id.replace(/^more /, '').replace(/^\//, '') })
  }

  /** @param {string} id */
  #goTo = (id) => {
    // The group of the selected service opens.
    this.#set({ group: '' })
    this.#select(id)
    this.#picture.reveal(id)
    requestAnimationFrame(focusPanel)
  }

  /** @param {Vertex} vertex */
  #selector = (vertex) => h('button.name', { onclick: () => this.#goTo(vertex.ID) }, verbatim(nameOf(vertex)))

  draw() {
    const graph = this.#live.value
    const calls = graph && callsOf(graph)
    return [
      calls && calls.edges.length > 0
        ? this.#content(calls)
        : [
            heading(say('whoCallsWhom')),
            this.#live.known && h('div.empty', h('p', say(graph ? 'noCalls' : 'graphUnsupported'))),
          ],
      this.#live.known && gapsOf(this.#live),
      this.#explainer.draw(),
    ]
  }

  #searchField() {
    return h('input.search', {
      type: 'search',
      placeholder: say('searchGraph'),
      'aria-label': say('searchGraph'),
      'aria-keyshortcuts': '/',
      value: parameter('search'),
      // A search looks at all services.
      oninput: ({ target }) => this.#set({ search: target.value, focus: '', group: '', show: 'all' }),
    })
  }

  /** @param {Calls} calls */
  #content(calls) {
    const find = (/** @type {string} */ name) =>
      calls.named(name) ?? (calls.has(name) ? calls.vertex(name) : undefined)
    const [selected, focus] = [find(parameter('service')), find(parameter('focus'))]
    const hasUnhealthy = calls.vertices.some(calls.isUnhealthy) || calls.causes.length > 0
    this.#defaultFilter ??=
      hasUnhealthy && calls.vertices.length > verticesAtOnceMax && !selected ? 'trouble' : 'all'
    const wanted = {
      words: parameter('search'),
      onlyUnhealthy: (parameter('show') || this.#defaultFilter) === 'trouble',
    }
    const isWhole =
      !focus && !wanted.onlyUnhealthy && wanted.words.trim() === '' && parameter('as') !== 'list'
    const isLarge = isWhole && hasGroups(calls)
    const group = isLarge ? openGroup(calls, selected) : undefined
    const subject = focus ? focus.ID : isLarge ? `group ${group?.key}` : JSON.stringify(wanted)
    if (this.#last?.calls !== calls || this.#last.subject !== subject) {
      const whole = () => (group ? opened(calls, group) : grouped(calls))
      const part = focus ? around(calls, focus.ID) : isLarge ? whole() : overview(calls, wanted)
      this.#last = { calls, subject, part }
    }
    const conditions = this.#conditionsOf().filter(freezesHealth)
    return [
      heading(
        say('whoCallsWhom'),
        this.#searchField(),
        this.#choices(calls, wanted.onlyUnhealthy, { focus, group }),
      ),
      conditions.map(conditionNotice),
      h(
        'div.calls.whole.stage',
        // The graph does not know the nodes of its services, so none of them is green.
        { key: 'stage', class: conditions.length > 0 && 'outdated' },
        this.#main(this.#last, { words: focus ? '' : wanted.words, selected, focus, group }),
        h('div.beside', selected && this.#panel(calls, selected, selected === focus), this.#causes(calls)),
      ),
    ]
  }

  /** @param {Calls} calls @param {boolean} onlyUnhealthy @param {{ focus: Vertex | undefined, group: Group | undefined }} shown */
  #choices(calls, onlyUnhealthy, { focus, group }) {
    // A selected service would open its group.
    const whole = { show: 'all', focus: '', group: '', ...(hasGroups(calls) && { service: '' }) }
    const isList = parameter('as') === 'list'
    /** @param {string} text @param {boolean} isOn @param {Record<string, string>} to @param {readonly Vertex[]} [counted] */
    const choice = (text, isOn, to, counted) =>
      h(
        'button',
        { 'aria-pressed': String(isOn), onclick: () => this.#set(to) },
        text,
        counted && [' ', h('small', counted.length)],
      )
    return h(
      'div.choices',
      { role: 'group', 'aria-label': say('filter') },
      choice(
        say('allWithCalls'),
        !focus && !group && !onlyUnhealthy,
        whole,
        calls.vertices.filter(({ Name }) => Name),
      ),
      choice(
        say('onlyUnhealthy'),
        !focus && onlyUnhealthy,
        { show: 'trouble', focus: '' },
        calls.vertices.filter(calls.isUnhealthy),
      ),
      focus && choice(say('aroundService', { name: nameOf(focus) }), true, { focus: '' }),
      group && choice(say('groupNamed', { name: group.label || say('unknownReaders') }), true, whole),
      choice(say('asList'), isList, { as: isList ? '' : 'list' }),
    )
  }

  /** @param {{ calls: Calls, subject: string, part: Part }} shown @param {{ words: string, selected: Vertex | undefined, focus: Vertex | undefined, group: Group | undefined }} chosen */
  #main({ calls, part, subject }, { words, selected, focus, group }) {
    if (part.vertices.length === 0)
      return h(
        'p.empty',
        { role: 'status' },
        words.trim() ? sentence('noServiceInGraph', { words }) : say('noTroubledCalls'),
      )
    if (parameter('as') === 'list') return this.#list(calls, part.vertices.filter(finder(words)))
    return this.#picture.draw({
      calls,
      part,
      subject,
      dims: !focus,
      ...(selected && { selected: selected.ID }),
      targetOf: (vertex) => () => this.#open(vertex, group),
      onEdge: (edge) => this.#openEdge(calls, edge),
    })
  }

  /** @param {Vertex} vertex @param {Group | undefined} group the open one, which stays when a service is selected */
  #open({ ID, Group, Members }, group) {
    if (Group) {
      this.#set({ group: Group.key, service: '' })
      // The box that had the focus goes away.
      document.querySelector('h1')?.focus()
    } else if (Members) this.#set({ group: '', service: '' })
    else {
      this.#set({ group: group?.key ?? '' })
      this.#select(ID)
    }
  }

  /** @param {Calls} calls @param {Edge} edge */
  #openEdge(calls, edge) {
    const question = questionOf(calls, edge)
    if (question) this.#explainer.open(question)
    else this.#select(edge.From)
  }

  /** @param {Calls} calls */
  #causes(calls) {
    const { causes } = calls
    const card = (/** @type {Cause} */ { vertex, denied, affected }) => {
      const subject = denied ? calls.vertex(denied[0].From) : vertex
      const id = subject.ID.replace(/^\//, '')
      const names = [
        list(affected.slice(0, affectedShownMax).map((each) => verbatim(nameOf(each)))),
        affected.length > affectedShownMax && ' …',
      ]
      return h(
        'li',
        { key: `${denied?.[0].From} ${vertex.ID}` },
        h(
          'button',
          { onclick: () => this.#set({ service: id, focus: id }) },
          h('b', denied && [verbatim(nameOf(subject)), arrow()], verbatim(nameOf(vertex))),
          denied ? verdictMark('deny') : healthMark(calls, vertex),
          h('span.why', denied ? say('deniedByIntention') : reasonOf(vertex)),
          h('small', sentence('affectsCallers', { count: affected.length, names })),
        ),
      )
    }
    return (
      causes.length > 0 &&
      h(
        'section.root-causes',
        h(
          'h2',
          say('whereCallsFail'),
          ' ',
          h('small', causes.length > causesMax && say('moreCauses', { count: causes.length - causesMax })),
        ),
        h('ul', causes.slice(0, causesMax).map(card)),
      )
    )
  }

  /** @param {Calls} calls @param {readonly Vertex[]} vertices */
  #list(calls, vertices) {
    const rank = (/** @type {Vertex} */ vertex) =>
      ['critical', 'warning', 'passing', 'unknown'].indexOf(calls.lookOf(vertex))
    const sorted = vertices
      .filter(({ ID }) => calls.has(ID))
      .toSorted((a, b) => rank(a) - rank(b) || a.ID.localeCompare(b.ID))
    const row = (/** @type {Vertex} */ vertex) => {
      const [into, outOf] = [calls.into(vertex.ID), calls.outOf(vertex.ID)]
      const failing = outOf.filter(calls.fails).map(({ To }) => verbatim(nameOf(calls.vertex(To))))
      return h(
        'li',
        { key: vertex.ID },
        h(
          'div.link',
          h('b', this.#selector(vertex)),
          healthMark(calls, vertex),
          h('small', say('countsOfCalls', { callers: into.length, upstreams: outOf.length })),
          failing.length > 0 && h('span.why.critical', sentence('callsFailTo', { names: list(failing) })),
        ),
      )
    }
    return h('div', this.#rows.draw(sorted, row))
  }

  /** @param {Calls} calls @param {Vertex} vertex @param {boolean} isFocus */
  #panel(calls, vertex, isFocus) {
    const close = () => {
      /** @type {HTMLElement | null} */
      const origin = document.querySelector('.vertex[tabindex="0"]') ?? document.querySelector('h1')
      origin?.focus()
      this.#set({ service: '' })
    }
    const onkeydown = (/** @type {KeyboardEvent} */ { key }) => {
      if (key === 'Escape') close()
    }
    return h(
      'section.panel',
      { 'aria-labelledby': 'selected', onkeydown },
      h('h2', { id: 'selected', tabindex: -1 }, linkOf(vertex)),
      h('p', { role: 'status' }, healthMark(calls, vertex)),
      h('p.why', vertex.Kind === 'hosts' ? aboutHosts(vertex) : reasonOf(vertex)),
      h(
        'div.actions',
        h(
          'button',
          {
            'aria-pressed': String(isFocus),
            onclick: () => this.#set({ focus: isFocus ? '' : parameter('service') }),
          },
          say('focusOnIt'),
        ),
        h('button', { onclick: close }, say('close')),
      ),
      waysOf(calls, vertex.ID, this.#selector),
      this.#lists.draw(calls, vertex.ID),
    )
  }
}

/** @param {Calls} calls */
const hasGroups = ({ vertices }) => vertices.length > verticesReadableMax

/** The group in the URL, or else the selected service's group. @param {Calls} calls @param {Vertex | undefined} selected */
const openGroup = (calls, selected) =>
  groupsOf(calls).find(({ key }) => key === parameter('group')) ??
  groupsOf(calls).find(({ members }) => selected && members.includes(selected))

const focusPanel = () => document.getElementById('selected')?.focus()
