/** Since when a service, instance or node has its status, and its last 24 hours. */
import { clusterNow } from '../parts/clock.js'
import { h } from '../parts/dom.js'
import { dateOf, lengthOf, minuteOf, say } from '../parts/language.js'
import { optional } from '../parts/live.js'

/**
 * @import { Timeline } from '../answers.d.ts'
 * @import { Drawing } from '../parts/dom.js'
 * @import { Live, Page } from '../parts/live.js'
 */

const slotMs = 15 * 60_000
/** By the letters of a strip. */
const words = /** @type {const} */ ({
  p: 'passing',
  w: 'warning',
  c: 'critical',
  m: 'inMaintenance',
  '-': 'noRecord',
})
const phrases = /** @type {const} */ ({
  passing: 'passingFor',
  warning: 'warningFor',
  critical: 'criticalFor',
  maintenance: 'maintenanceFor',
})

/** @param {string} node @param {string} name */
const keyOf = (node, name) => `${node.toLowerCase()}\n${node === '' ? name.toLowerCase() : name}`

/** Finds nothing while the servers keep no history. */
export class Timelines {
  /** @type {Live<Timeline[]>} */
  #live
  /** @type {{ rows?: readonly Timeline[] | undefined, byKey?: ReadonlyMap<string, Timeline> }} */
  #index = {}

  /**
   * @param {Page} page
   * @param {{ of: 'services' | 'instances' | 'nodes', service?: string, node?: string, filter?: string }} selection
   * @param {number} [everyMs] polls instead of keeping a connection
   */
  constructor(page, selection, everyMs) {
    this.#live = optional(`/v1/health/timelines?${new URLSearchParams(selection)}`, page, everyMs)
  }

  get all() {
    return this.#live.value
  }

  /** @param {string} name */
  ofService = (name) => this.#find(keyOf('', name))

  /** Without an ID, of the node itself. @param {string} node */
  on = (node, id = '') => this.#find(keyOf(node, id))

  /** @param {string} key */
  #find(key) {
    const rows = this.all
    if (this.#index.rows !== rows) {
      const byKey = new Map(
        rows?.map((row) => [keyOf(row.Node, row.Node ? row.ServiceID : row.ServiceName), row]),
      )
      this.#index = { rows, byKey }
    }
    return this.#index.byKey?.get(key)
  }
}

/** “Critical for 12 min”. @param {Timeline} timeline */
export function since({ Node, Status, Since, SinceIsExact }) {
  const began = new Date(Since)
  const length = lengthOf(clusterNow() - began.getTime())
  // A service has this status also if some of its instances are critical.
  const phrase =
    Node === '' && Status === 'warning'
      ? 'degradedFor'
      : phrases[/** @type {keyof typeof phrases} */ (Status)]
  return h(
    'time.since',
    { class: `is-${Status[0]}`, datetime: Since, title: say('since', { time: dateOf(began) }) },
    say(phrase, { time: SinceIsExact ? length : say('atLeast', { time: length }) }),
  )
}

/** @type {WeakMap<Timeline, Drawing>} */
const strips = new WeakMap()

/** Worse statuses are taller, so the strip does not depend on colour. @param {Timeline} timeline */
export function strip(timeline) {
  const drawing = strips.get(timeline) ?? drawStrip(timeline.Strip)
  strips.set(timeline, drawing)
  return drawing
}

/** @param {string} letters */
function drawStrip(letters) {
  const firstSlot = Math.floor(clusterNow() / slotMs) + 1 - letters.length
  const timeAt = (/** @type {number} */ place) => minuteOf(new Date((firstSlot + place) * slotMs))
  const runs = [...letters.matchAll(/(.)\1*/g)].map(({ 0: run, index }) => {
    const letter = /** @type {keyof typeof words} */ (run[0])
    const period = say('fromTo', { from: timeAt(index), to: timeAt(index + run.length) })
    const title = say('isNow', { name: period, state: say(words[letter]) })
    return h('i', { class: `is-${letter}`, title, '--share': run.length })
  })
  const label = say(/[cw]/.test(letters) ? 'dayWithFailures' : 'dayWithoutFailures')
  return h('span.strip', { role: 'img', 'aria-label': label }, runs)
}

/** The last columns of a row. @param {Timeline | undefined} timeline */
export const past = (timeline) => timeline && h('span.past', since(timeline), strip(timeline))

/** The same in large, at the top of a view. @param {Timeline | undefined} timeline */
export function lastDay(timeline) {
  if (!timeline) return undefined
  const marks = [24, 18, 12, 6].map((hours) =>
    h('span', minuteOf(new Date(clusterNow() - hours * 3_600_000))),
  )
  return h(
    'div.card.last-day',
    h('p', since(timeline), h('small', say('last24Hours'))),
    strip(timeline),
    h('small.axis', { 'aria-hidden': 'true' }, marks, h('span', say('now'))),
  )
}
