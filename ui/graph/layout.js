/** Positions vertices and lines. Health changes move nothing; only a change in the calls causes a new layout. */
import { chord, ringLayout } from './ring.js'

/**
 * @import { Edge } from '../mesh/answers.d.ts'
 * @import { Page } from '../parts/live.js'
 * @import { Part } from './selection.js'
 * @import { Port } from './ring.js'
 * @typedef {{ x: number, y: number }} Point
 * @typedef {{ ids: string[], pairs: [string, string][], size: typeof size }} Task
 * @typedef {{ width: number, height: number, places: Map<string, Point>, bends: Map<string, Point[]>, ports?: Map<string, Port> }} Layout places are centres; only a ring has ports
 */

/** A phone has room for two narrow columns. `gap` lies between them. */
export const size =
  innerWidth < 720
    ? { width: 156, height: 52, gap: 44, isNarrow: true }
    : { width: 184, height: 52, gap: 84, isNarrow: false }
const cachedMax = 8

export class Layouts {
  hasFailed = false
  /** @type {Map<string, Layout>} */
  #cached = new Map()
  /** @type {Worker | undefined} */
  #worker
  /** The request that the worker is processing. */
  #pending = ''
  #redraw

  /** @param {Page} page */
  constructor({ signal, redraw }) {
    this.#redraw = redraw
    signal.addEventListener('abort', () => this.#worker?.terminate())
  }

  /** Undefined until it is ready. @param {Part} part */
  of({ vertices, edges, isRing }) {
    /** @type {Task} */
    const task = { ids: vertices.map(({ ID }) => ID), pairs: edges.map(({ From, To }) => [From, To]), size }
    if (isRing) return ringLayout(task)
    const key = JSON.stringify(task)
    if (!this.#cached.has(key) && key !== this.#pending) this.#start(key, task)
    return this.#cached.get(key)
  }

  /** @param {string} key @param {Task} task */
  #start(key, task) {
    if (this.#pending !== '') this.#worker?.terminate()
    if (this.#pending !== '' || !this.#worker)
      this.#worker = new Worker(new URL('layout-worker.js', import.meta.url), { type: 'module' })
    this.#pending = key
    this.hasFailed = false
    const take = (/** @type {Layout | undefined} */ layout) => {
      this.hasFailed = !layout
      if (layout) this.#keep(key, layout)
      this.#redraw()
    }
    Object.assign(this.#worker, {
      onmessage: (/** @type {MessageEvent} */ { data }) => take(data),
      onerror: () => take(undefined),
    })
    this.#worker.postMessage(task, [])
  }

  /** @param {string} key @param {Layout} layout */
  #keep(key, layout) {
    const [oldest = ''] = this.#cached.keys()
    if (this.#cached.size >= cachedMax) this.#cached.delete(oldest)
    this.#cached.set(key, layout)
    this.#pending = ''
  }
}

/**
 * Lines run straight through columns and curve between them. `middle` is the midpoint of the last curve.
 *
 * @param {Layout} layout
 * @param {Edge} edge
 */
export function lineOf({ places, bends, ports }, { From, To }) {
  const [start, finish] = [ports?.get(From), ports?.get(To)]
  if (start && finish) return chord(start, finish, size.isNarrow ? size.gap - 8 : 240)
  const [from, to, between] = [places.get(From), places.get(To), bends.get(`${From}\n${To}`)]
  if (!from || !to || !between) return undefined
  const way = Math.sign(to.x - from.x) || 1
  const half = (way * size.width) / 2
  // Offset a reverse call, so that it does not hide the forward call.
  const shift = way < 0 ? 12 : 0
  let [x, y] = [from.x + half, from.y + shift]
  let path = `M${x} ${y}`
  let middle = { x, y }
  for (const next of [...between, { x: to.x - 2 * way, y: to.y + shift }]) {
    const end = next.x - half
    middle = { x: (x + end) / 2, y: (y + next.y) / 2 }
    path += `C${middle.x} ${y} ${middle.x} ${next.y} ${end} ${next.y}`
    ;[x, y] = [between.includes(next) ? next.x + half : end, next.y]
    path += `H${x}`
  }
  return { path, head: `M${x - 7 * way} ${y - 4}L${x} ${y}L${x - 7 * way} ${y + 4}Z`, middle }
}
