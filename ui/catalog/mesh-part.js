/** Loads the graph only for services that have calls, and the mesh section only for services in the mesh. */
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'
import { optional } from '../parts/live.js'

/**
 * @import { Instance } from '../answers.d.ts'
 * @import { Entry, Graph } from '../mesh/answers.d.ts'
 * @import { Live, Page } from '../parts/live.js'
 */

/** A part whose modules are loaded when it is first needed. @template T */
export class Lazy {
  /** @type {T | undefined} */
  value
  /** @type {'unused' | 'asked' | 'failed'} */
  #state = 'unused'
  #page
  #load

  /** @param {Page} page @param {() => Promise<T>} load */
  constructor(page, load) {
    this.#page = page
    this.#load = load
  }

  /** Undefined until it has loaded. */
  get() {
    if (this.#state !== 'unused') return this.value
    this.#state = 'asked'
    void this.#load()
      .then(
        (value) => (this.value = value),
        () => (this.#state = 'failed'),
      )
      .then(this.#page.redraw)
    return undefined
  }

  /** Browsers remember that a module failed to load. */
  failure() {
    const again = h('button', { onclick: () => location.reload() }, say('tryAgain'))
    return this.#state === 'failed' && h('p.notice', say('viewFailed'), ' ', again)
  }
}

const routingKinds = new Set(['service-router', 'service-splitter', 'service-resolver'])

/** @param {Page} page @param {string} name @param {Live<Instance[]>} instances */
export function meshParts(page, name, instances) {
  /** @type {Live<Instance[]>} */
  const proxies = optional(`/v1/health/connect/${encodeURIComponent(name)}`, page, 3_000)
  /** @type {Live<Graph>} */
  const graph = optional(`/v1/internal/ui/graph?service=${encodeURIComponent(name)}`, page, 3_000)
  /** @type {Live<Entry[]>} */
  const entries = optional(
    `/v1/config/?filter=${encodeURIComponent(`Name == ${JSON.stringify(name)}`)}`,
    page,
    10_000,
  )
  const kind = () => instances.value?.[0]?.Service.Kind ?? ''
  const mesh = new Lazy(page, async () =>
    (await import('../mesh/service-mesh.js')).meshSection(page, name, kind(), {
      instances,
      proxies,
      graph,
      entries,
    }),
  )
  const calls = new Lazy(page, async () =>
    (await import('../graph/service-graph.js')).serviceGraph(page, name, graph),
  )
  const hasProxies = () => kind() !== '' || Boolean(proxies.value?.length) || proxies.isFiltered
  const isRouted = () => entries.value?.some(({ Kind }) => routingKinds.has(Kind))
  return {
    drawCauses: () => h('div', calls.value?.drawCauses()),
    drawGraph: () =>
      Boolean(graph.value?.Edges.length) && (calls.get()?.draw(!hasProxies()) ?? calls.failure()),
    drawMesh: () =>
      (instances.known && (hasProxies() || isRouted()) ? mesh.get() : mesh.value)?.() ?? mesh.failure(),
  }
}
