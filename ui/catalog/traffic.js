/** Shows how the traffic of a service is divided, and changes that with overrides of weights. */
import { h } from '../parts/dom.js'
import { percent, say, sentence, verbatim } from '../parts/language.js'
import { optional } from '../parts/live.js'
import { Lazy } from './mesh-part.js'
import { originFields, originLine, removeOverride, setOverrides } from './overrides.js'
import { byTag, sharesOf, sumOf, weightOf, weightsFor, withWeight } from './shares.js'

/**
 * @import { Chain, Instance } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 * @import { SplitterEntry } from '../mesh/answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Live, Page } from '../parts/live.js'
 * @import { Overrides } from './overrides.js'
 * @typedef {{ actions: Actions, overrides: Overrides, page: Page, instances: () => readonly Instance[] }} Parts
 */

/** Some services have a tag for each instance. */
const tagsShownMax = 8

export class Traffic {
  #name
  #parts
  /** @type {Live<{ Chain: Chain }> | undefined} */
  #chain
  /** @type {Live<SplitterEntry>} */
  #entry
  /** @type {Lazy<import('../mesh/splitter.js').Splitter>} */
  #splitter
  /** @type {{ of?: readonly Instance[], shares: ReadonlyMap<Instance, number>, tags: ReadonlyMap<string, Instance[]>, isEven: boolean }} */
  #known = { shares: new Map(), tags: new Map(), isEven: true }

  /** @param {string} name @param {Parts} parts */
  constructor(name, parts) {
    this.#name = name
    this.#parts = parts
    this.#entry = optional(`/v1/config/service-splitter/${encodeURIComponent(name)}`, parts.page, 2_000)
    this.#splitter = new Lazy(
      parts.page,
      async () => new (await import('../mesh/splitter.js')).Splitter(name, parts),
    )
  }

  get #now() {
    const of = this.#parts.instances()
    if (this.#known.of === of) return this.#known
    const isEven = new Set(of.map(({ Service }) => Service.Weights.Passing)).size <= 1
    return (this.#known = { of, shares: sharesOf(of), tags: byTag(of), isEven })
  }

  /** Set if config entries split mesh traffic before weights apply. Fetched only where shares are shown. */
  get #routing() {
    this.#chain ??= optional(`/v1/discovery-chain/${encodeURIComponent(this.#name)}`, this.#parts.page, 3_000)
    const chain = this.#chain.value?.Chain
    const start = chain?.Nodes[chain.StartNode]
    if (!chain || !start) return undefined
    const target = chain.Targets[start.Resolver?.Target ?? '']
    const isWhole = target?.Service.toLowerCase() === this.#name.toLowerCase() && !target.ServiceSubset
    return isWhole ? undefined : { chain, splits: start.Splits ?? [] }
  }

  /** Explains which clients the weighted shares apply to, and what the mesh does instead. */
  #routingNotice() {
    const routing = this.#routing
    if (!routing) return false
    const { Nodes, Targets } = routing.chain
    const rows = routing.splits.map(({ Weight = 0, NextNode }) => {
      const { Service = NextNode, ServiceSubset: subset } =
        Targets[Nodes[NextNode]?.Resolver?.Target ?? ''] ?? {}
      return shareRow(verbatim(subset ? `${Service} · ${subset}` : Service), Weight / 100)
    })
    return [
      h(
        'div.notice.warning.routed',
        h('p', sentence('meshDivides', { name: this.#name })),
        rows.length > 0 && h('ul.shares', rows),
      ),
      h('b', say('sharesOutsideMesh')),
    ]
  }

  shiftButton() {
    const entry = this.#entry.value
    const splitter = entry && this.#splitter.get()
    const byWeights = this.#now.tags.size > 0 ? () => this.#askToShift() : undefined
    const onclick = entry ? splitter && (() => splitter.ask(entry, byWeights)) : byWeights
    return onclick && h('button', { onclick }, say('shiftTraffic'))
  }

  /** For the line of an instance, if weights differ. @param {Instance} instance */
  shareOf(instance) {
    const { shares, isEven } = this.#now
    if (isEven) return false
    const [share, weight] = [percent(shares.get(instance) ?? 0), weightOf(instance)]
    return h(
      'span.share',
      this.#routing ? say('weightIs', { weight }) : say('shareAndWeight', { share, weight }),
    )
  }

  /** @param {Instance} instance */
  weightButton(instance) {
    return h('button', { onclick: () => this.#askForWeight(instance) }, say('setWeight'))
  }

  draw() {
    const entry = this.#entry.value
    return [entry && (this.#splitter.get()?.draw(entry) ?? this.#splitter.failure()), this.#weights()]
  }

  /** The share of each tag, while weights are overridden. */
  #weights() {
    const origins = this.#parts.overrides.all.flatMap(({ Origins }) => Origins.Weights ?? [])
    const [latest] = origins.toSorted((a, b) => Date.parse(b.SetAt) - Date.parse(a.SetAt))
    if (!latest) return false
    const { shares, tags } = this.#now
    const rows = [...tags]
      .slice(0, tagsShownMax)
      .map(([tag, some]) => shareRow(verbatim(tag), sumOf(some, shares)))
    return h(
      'section.card.traffic',
      { 'aria-label': say('traffic') },
      h(
        'div.overrides',
        h('div', h('b', say('weightsOverridden', { count: origins.length })), originLine(latest)),
        h('button', { onclick: () => this.#askToReset() }, say('resetWeights')),
      ),
      rows.length > 0 && [
        h('div', this.#entry.value ? h('b', say('sharesOutsideMesh')) : this.#routingNotice()),
        h('ul.shares', rows),
      ],
    )
  }

  #askToReset() {
    this.#parts.actions.ask({
      title: say('resetWeights'),
      about: sentence('weightsReturn', { name: this.#name }),
      name: say('resetWeights'),
      run: () => removeOverride({ ServiceName: this.#name }, 'Weights'),
    })
  }

  #askToShift() {
    const { shares, tags } = this.#now
    const shareOf = (/** @type {string} */ tag) => sumOf(tags.get(tag) ?? [], shares)
    // The canary usually has the least traffic.
    const [first = ''] = [...tags.keys()].toSorted((a, b) => shareOf(a) - shareOf(b))
    const initial = Math.round(100 * shareOf(first))
    const typed = { tag: first, percent: initial }
    const { actions, page, instances } = this.#parts
    const option = (/** @type {string} */ tag) =>
      h('option', { value: tag, selected: tag === first, translate: 'no' }, tag)
    actions.ask(() => {
      const isChosen = (/** @type {Instance} */ { Service }) => Service.Tags?.includes(typed.tag) ?? false
      const [chosen, others] = [instances().filter(isChosen), instances().filter((each) => !isChosen(each))]
      const weights = weightsFor(typed.percent, chosen, others)
      const groups = [
        { name: verbatim(typed.tag), weight: weights.chosen, instances: chosen },
        { name: say('allOthers'), weight: weights.others, instances: others },
      ]
      const choose = (/** @type {{ target: HTMLSelectElement }} */ { target }) => {
        typed.tag = target.value
        page.redraw()
      }
      return {
        title: say('shiftTraffic'),
        about: say('trafficShifts'),
        fields: [
          h(
            'label.field',
            say('instancesWithTag'),
            h('select', { onchange: choose }, [...tags.keys()].map(option)),
          ),
          this.#numberField(say('shareInPercent'), { initial, max: 100 }, (value) => (typed.percent = value)),
          h('div', this.#routingNotice()),
          preview(groups),
          originFields(false),
        ],
        name: say('shiftTraffic'),
        isHarmless: true,
        run: (valueOf) => save(groups, valueOf),
      }
    })
  }

  /** @param {Instance} instance */
  #askForWeight({ Node: node, Service: service }) {
    const initial = service.Weights.Passing
    let weight = initial
    const isChosen = (/** @type {Instance} */ { Node, Service }) =>
      Node.Node === node.Node && Service.ID === service.ID
    const { actions, instances } = this.#parts
    actions.ask(() => {
      const groups = [
        { name: verbatim(service.ID), weight, instances: instances().filter(isChosen) },
        { name: say('allOthers'), instances: instances().filter((each) => !isChosen(each)) },
      ]
      return {
        title: say('setWeight'),
        about: sentence('weightChanges', { name: service.ID }),
        fields: [
          this.#numberField(say('weight'), { initial, max: 65_535 }, (value) => (weight = value)),
          h('div', this.#routingNotice()),
          preview(groups),
          originFields(false),
        ],
        name: say('setWeight'),
        isHarmless: true,
        run: (valueOf) => save(groups, valueOf),
      }
    })
  }

  /** @param {string} label @param {{ initial: number, max: number }} range @param {(value: number) => unknown} take gets valid values */
  #numberField(label, { initial, max }, take) {
    const oninput = (/** @type {{ target: HTMLInputElement }} */ { target }) => {
      if (target.validity.valid) take(target.valueAsNumber)
      this.#parts.page.redraw()
    }
    return h(
      'label.field',
      label,
      h('input', { type: 'number', min: 0, max, value: initial, required: true, autofocus: true, oninput }),
    )
  }
}

/**
 * A group without a weight leaves its instances' weights unchanged.
 * @typedef {{ name: Child, weight?: number, instances: readonly Instance[] }} Group
 */

/** The shares that the new weights would produce with the current health. @param {readonly Group[]} groups */
function preview(groups) {
  const after = groups.map(({ weight, instances }) =>
    weight === undefined ? instances : instances.map((each) => withWeight(each, weight)),
  )
  const shares = sharesOf(after.flat())
  return h(
    'ul.shares',
    { 'aria-live': 'polite' },
    groups.map(({ name, weight, instances }, at) => {
      const facts = [
        say('countInstances', { count: instances.length }),
        weight !== undefined && say('weightIs', { weight }),
      ]
      return shareRow([name, h('small', facts.filter(Boolean).join(' · '))], sumOf(after[at] ?? [], shares))
    }),
  )
}

/** @param {readonly Group[]} groups @param {(field: string) => string} valueOf */
function save(groups, valueOf) {
  const origin = { Reason: valueOf('reason'), TTL: valueOf('ttl') }
  return setOverrides(
    groups.flatMap(({ weight, instances }) =>
      weight === undefined
        ? []
        : instances.map(({ Node, Service }) => ({
            Node: Node.Node,
            ServiceID: Service.ID,
            Weights: { Passing: weight },
            ...origin,
          })),
    ),
  )
}

/** @param {Child} name @param {number} share */
export function shareRow(name, share) {
  return h('li', h('span', name), h('i', { 'aria-hidden': 'true', '--share': share }), h('b', percent(share)))
}
