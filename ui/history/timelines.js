/** How long a service, instance or node has had its status, and its last 24 hours. */
import { clusterNow } from '../parts/clock.ts'
import { h } from '../parts/dom.js'
import { dateOf, lengthOf, minuteOf, say } from '../parts/language.js'
import { optional } from '../parts/live.js'
import { toneOf } from '../parts/states.js'
import { isInDoubt, stateOfChecks } from '../parts/vocabulary.ts'
import { axis } from './axis.js'

/**
 * @import { Instance, Timeline } from '../answers.d.ts'
 * @import { Drawing } from '../parts/dom.js'
 * @import { Live, Page } from '../parts/live.js'
 */

const slotMs = 15 * 60_000
/** Keyed by the letters of a strip. */
const words = /** @type {const} */ ({
  p: 'passing',
  w: 'warning',
  c: 'critical',
  m: 'inMaintenance',
  s: 'stateStarting',
  '-': 'noRecord',
})
const serviceWords = /** @type {const} */ ({ w: 'stateDegraded', c: 'downOrGone' })
const phrases = /** @type {const} */ ({
  passing: 'passingFor',
  warning: 'warningFor',
  critical: 'criticalFor',
  maintenance: 'maintenanceFor',
  starting: 'startingFor',
  degraded: 'degradedFor',
  down: 'downFor',
  gone: 'goneFor',
  flapping: 'flappingFor',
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
   * @param {{ of: 'services' | 'instances' | 'nodes', service?: string, node?: string, filter?: string, gone?: 'true' }} selection
   * @param {number} [everyMs] polls instead of keeping a connection
   */
  constructor(page, selection, everyMs) {
    this.#live = optional(`/v1/health/timelines?${new URLSearchParams(selection)}`, page, everyMs)
  }

  get source() {
    return this.#live
  }

  /** The request has succeeded or been rejected. */
  get known() {
    return this.#live.known || this.#live.refusal !== ''
  }

  get all() {
    return this.#live.value
  }

  /** @param {string} name */
  ofService = (name) => this.#find(keyOf('', name))

  /** Without an ID, returns the node's own timeline. @param {string} node */
  on = (node, id = '') => this.#find(keyOf(node, id))

  /** @param {Instance} instance */
  ofInstance = ({ Node, Service }) => this.on(Node.Node, Service.ID)

  /** A new instance may arrive before its timeline, and must not be red until then. @param {Instance} instance */
  stateOfInstance = (instance) => {
    const timeline = this.ofInstance(instance)
    const state = stateOfChecks(instance.Checks, timeline)
    return state === 'critical' && !timeline && this.all?.length ? 'starting' : state
  }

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
export function since({ State: state, StateSince, Since, SinceIsExact }) {
  const began = new Date(StateSince)
  const ms = clusterNow() - began.getTime()
  const isExact = SinceIsExact || StateSince !== Since
  // “< 1 min” cannot be a lower bound.
  const length = isExact || ms >= 60_000 ? lengthOf(ms) : say('countMinutes', { count: 0 })
  return h(
    'time.since',
    { class: `is-${toneOf(state)[0]}`, datetime: StateSince, title: say('since', { time: dateOf(began) }) },
    say(phrases[state], { time: isExact ? length : say('atLeast', { time: length }) }),
  )
}

/** @type {WeakMap<Timeline, Drawing>} */
const strips = new WeakMap()

/** Worse statuses are taller, so the strip does not depend on colour. @param {Timeline} timeline */
export function strip(timeline) {
  const drawing = strips.get(timeline) ?? drawStrip(timeline.Strip, timeline.Node === '')
  strips.set(timeline, drawing)
  return drawing
}

/** @param {string} letters @param {boolean} isOfService */
function drawStrip(letters, isOfService) {
  const meanings = isOfService ? { ...words, ...serviceWords } : words
  const firstSlot = Math.floor(clusterNow() / slotMs) + 1 - letters.length
  const timeAt = (/** @type {number} */ place) => minuteOf(new Date((firstSlot + place) * slotMs))
  const runs = [...letters.matchAll(/(.)\1*/g)].map(({ 0: run, index }) => {
    const letter = /** @type {keyof typeof words} */ (run[0])
    const period = say('fromTo', { from: timeAt(index), to: timeAt(index + run.length) })
    const title = say('isNow', { name: period, state: say(meanings[letter]) })
    return h('i', { class: `is-${letter}`, title, '--share': run.length })
  })
  const label = say(/[cw]/.test(letters) ? 'dayWithFailures' : 'dayWithoutFailures')
  return h('span.strip', { role: 'img', 'aria-label': label }, runs)
}

/** The last columns of a row. @param {Timeline | undefined} timeline */
export const past = (timeline) => timeline && h('span.past', since(timeline), strip(timeline))

/** The same columns for a row whose passing status may be out of date. @param {Timeline | undefined} timeline */
export const lastKnownPast = (timeline) => h('span.past', lastKnown(), timeline && strip(timeline))

/** Shown instead of “Passing for …” when the catalog no longer reflects the checks. */
const lastKnown = () => h('span.since.is-w', say('lastKnownPassing'))

/** A large version of the strip, for the top of a view. @param {Timeline | undefined} timeline */
export function lastDay(timeline, isOutdated = false) {
  if (!timeline) return undefined
  const to = (Math.floor(clusterNow() / slotMs) + 1) * slotMs
  const { Instances: instances } = timeline
  const share =
    !isOutdated &&
    !!instances?.Total &&
    say('healthyOf', { healthy: instances.Healthy, count: instances.Total })
  return h(
    'div.card.last-day',
    { class: isOutdated && 'outdated' },
    h(
      'p',
      isInDoubt(timeline.State, isOutdated) ? lastKnown() : since(timeline),
      share && h('span', share),
      h('small', say('last24Hours')),
    ),
    strip(timeline),
    axis({ from: to - timeline.Strip.length * slotMs, to }),
  )
}
