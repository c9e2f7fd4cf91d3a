import { parameter, withParameter } from './addresses.ts'
import { h } from './dom.js'
import { SteadyRows, focusIn } from './focus.js'
import { say, sentence, written } from './language.js'
import { hasAccessControl } from './self.ts'
import { stateMark, stateWord } from './states.js'
import { loginLink } from './visibility.js'
import { countStates, rankOf, states } from './vocabulary.ts'

/**
 * @import { Child } from './dom.js'
 * @import { State } from './vocabulary.ts'
 */

/** Rows shown initially. More appear on request, or after a better search. */
const rowsAtOnce = 100

/** These filters are always shown; the others only while they match something. */
const defaultStates = {
  checks: ['critical', 'warning', 'passing'],
  services: ['down', 'degraded', 'passing'],
}
/** Links from Consul and from earlier releases filter services by check status. @type {Readonly<Record<string, readonly string[]>>} */
const ofStatus = { critical: ['gone', 'down', 'flapping', 'degraded'], warning: ['degraded', 'warning'] }

/**
 * @template T
 * @typedef {object} Rows
 * @property {(item: T) => string} textOf the text that is searched
 * @property {(item: T) => Child} row
 * @property {(item: T) => State} [statusOf] without it, the reader cannot filter by status
 * @property {(item: T) => number} [severityOf] among items with the same status, the highest comes first
 * @property {(item: T) => string} [nameOf] to sort by name; without it, the order stays
 * @property {(item: T) => boolean} [isFound] whether it matches for another reason than its text
 */

/**
 * A list with a search field, which `/` focuses. All words must match. The URL contains search, filter and order, so that
 * links and the back button show the same rows.
 */
export class Listing {
  #words = parameter('search')
  /** The selected statuses. If none is selected, all rows are shown. */
  #statuses
  #defaultStates
  #isByName = parameter('sort') === 'name'
  #rowsMax = rowsAtOnce
  /** @type {{ items: readonly unknown[], isByName: boolean, statuses: string, sorted: readonly unknown[] } | undefined} */
  #last
  #label
  #redraw
  #steady

  /** @param {string} label @param {() => void} redraw @param {keyof typeof defaultStates} [kind] whose states the rows have */
  constructor(label, redraw, kind = 'checks') {
    const requested = parameter('status').split(',')
    const meant = kind === 'services' ? requested.flatMap((status) => ofStatus[status] ?? status) : requested
    this.#statuses = new Set(states.filter((state) => meant.includes(state)))
    this.#defaultStates = defaultStates[kind]
    this.#label = label
    this.#redraw = redraw
    this.#steady = new SteadyRows(redraw)
  }

  get words() {
    return this.#words
  }

  field() {
    return h('input.search', {
      type: 'search',
      placeholder: this.#label,
      'aria-label': this.#label,
      'aria-keyshortcuts': '/',
      value: this.#words,
      // The rows for the last keystroke appear with the next frame.
      onkeydown: ({ key, isComposing }) => {
        if (key === 'Enter' && !isComposing) requestAnimationFrame(openOnlyRow)
      },
      oninput: (event) => {
        this.#words = event.target.value
        this.#keep('search', this.#words)
      },
    })
  }

  /**
   * @template T
   * @param {readonly T[]} items
   * @param {Rows<T>} rows
   */
  rows(items, rows) {
    if (items.length === 0)
      return h('div.empty.unseen', h('p', say('nothingVisible')), hasAccessControl() && loginLink('a.button'))
    const matching = this.matching(this.#sorted(items, rows), rows)
    const { statusOf, nameOf } = rows
    const found =
      statusOf && this.#statuses.size > 0
        ? matching.filter((item) => this.#statuses.has(statusOf(item)))
        : matching
    const more = found.length - this.#rowsMax
    return [
      statusOf && this.#choices(countStates(matching, statusOf), nameOf !== undefined),
      found.length === 0
        ? h('p.empty', this.#noMatch(items.length))
        : h(
            'div.listing',
            h('ul.rows', found.slice(0, this.#rowsMax).map(rows.row)),
            more > 0 && h('button', { onclick: this.#showMore }, say('showMore', { count: more })),
          ),
    ]
  }

  /** @param {number} count */
  #noMatch(count) {
    const words = this.#words.trim()
    return words === '' ? say('noneWithStatus', { count }) : sentence('noMatch', { words, count })
  }

  /** @template T @param {readonly T[]} items @param {Pick<Rows<T>, 'textOf' | 'isFound'>} rows */
  matching(items, { textOf, isFound }) {
    const words = this.#words.toLowerCase().split(/\s+/).filter(Boolean)
    if (words.length === 0) return items
    return items.filter((item) => {
      const searched = textOf(item).toLowerCase()
      return words.every((word) => searched.includes(word)) || isFound?.(item)
    })
  }

  /** Keeps rows in place while the user is about to click one. @template T @param {readonly T[]} items @param {Rows<T>} rows */
  #sorted(items, rows) {
    const sorted = rows.nameOf ? this.#inOrder(items, { ...rows, nameOf: rows.nameOf }) : items
    const shown = this.#steady.of(sorted)
    return shown === sorted ? sorted : inPlaces(sorted, shown, rows.nameOf ?? rows.textOf)
  }

  /**
   * Sorts only when the items or their statuses change, not after each keystroke of a search.
   *
   * @template T
   * @param {readonly T[]} items
   * @param {Pick<Rows<T>, 'statusOf' | 'severityOf'> & { nameOf: (item: T) => string }} rows
   */
  #inOrder(items, { statusOf, nameOf, severityOf = () => 0 }) {
    const isByName = this.#isByName || !statusOf
    const statuses = isByName ? '' : items.map(statusOf).join()
    if (this.#last?.items !== items || this.#last.statuses !== statuses) {
      const byName = items.toSorted((a, b) => compare(nameOf(a), nameOf(b)))
      const sorted = isByName
        ? byName
        : byName.toSorted(
            (a, b) => rankOf(statusOf(a)) - rankOf(statusOf(b)) || severityOf(b) - severityOf(a),
          )
      // The user has chosen another sort order.
      if (this.#last?.isByName !== isByName) this.#steady = new SteadyRows(this.#redraw)
      this.#last = { items, isByName, statuses, sorted }
    }
    return /** @type {readonly T[]} */ (this.#last.sorted)
  }

  /** @param {Readonly<Partial<Record<State, number>>>} counts @param {boolean} canSort */
  #choices(counts, canSort) {
    return h(
      'div.choices',
      { role: 'group', 'aria-label': say('filter') },
      states
        .filter((state) => counts[state] || this.#defaultStates.includes(state) || this.#statuses.has(state))
        .map((status) =>
          h(
            'button',
            {
              key: status,
              'aria-pressed': String(this.#statuses.has(status)),
              class: counts[status] ? '' : 'none',
              onclick: () => this.#toggle(status),
            },
            stateMark(status, ''),
            stateWord(status),
            ' ',
            h('small', written(counts[status] ?? 0)),
          ),
        ),
      canSort &&
        h(
          'select',
          {
            'aria-label': say('order'),
            onchange: (event) => {
              this.#isByName = event.target.value === 'name'
              this.#keep('sort', event.target.value)
            },
          },
          h('option', { value: '', selected: !this.#isByName }, say('byStatus')),
          h('option', { value: 'name', selected: this.#isByName }, say('byName')),
        ),
    )
  }

  /** @param {State} status */
  #toggle(status) {
    if (!this.#statuses.delete(status)) this.#statuses.add(status)
    this.#keep('status', [...this.#statuses].join(','))
  }

  /** @param {string} name @param {string} value */
  #keep(name, value) {
    history.replaceState(null, '', withParameter(name, value))
    this.#redraw()
  }

  /** The first new row gets the focus. @param {{ target: HTMLElement }} event */
  #showMore = ({ target }) => {
    const last = target.previousElementSibling?.lastElementChild
    this.#rowsMax += rowsAtOnce * 5
    this.#redraw()
    requestAnimationFrame(() => focusIn(last?.nextElementSibling))
  }
}

function openOnlyRow() {
  const [row, other] = document.querySelectorAll('.listing .row')
  if (row instanceof HTMLElement && !other) row.click()
}

/**
 * The newest items, in their previous positions. New items follow.
 *
 * @template T
 * @param {readonly T[]} newest
 * @param {readonly T[]} shown
 * @param {(item: T) => string} nameOf
 */
function inPlaces(newest, shown, nameOf) {
  const byName = Map.groupBy(newest, nameOf)
  const known = shown.flatMap((item) => byName.get(nameOf(item))?.shift() ?? [])
  return [...known, ...[...byName.values()].flat()]
}

const { compare } = new Intl.Collator(undefined, { numeric: true })
