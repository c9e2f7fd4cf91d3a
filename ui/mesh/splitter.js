/** The traffic shares of a service's splitter, and the dialog that changes them. */
import { shareRow } from '../catalog/traffic.js'
import { countChecks, worst } from '../parts/counts.ts'
import { entryLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { percent, say, sentence, verbatim } from '../parts/language.js'
import { optional } from '../parts/live.js'
import { followChain } from './calls.js'
import { textOf } from './entry-text.js'
import { current } from './reads.js'
import { putEntry, warningsNotice } from './writes.js'

/**
 * @import { Chain, Instance } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 * @import { Live, Page } from '../parts/live.js'
 * @import { SplitterEntry } from './answers.d.ts'
 */

/** Each count costs a request. */
const countedMax = 12

export class Splitter {
  #name
  #page
  #actions
  #chain
  /** By their paths. @type {Map<string, Live<Instance[]>>} */
  #instances = new Map()

  /** @param {string} name @param {{ page: Page, actions: Actions }} parts */
  constructor(name, { page, actions }) {
    this.#name = name
    this.#page = page
    this.#actions = actions
    this.#chain = followChain(page, name, 2_000)
  }

  /** The splits of the requests that no route takes, after inner splitters and redirects. */
  get #splits() {
    const chain = current(this.#chain)?.Chain
    const start = chain?.Nodes[chain.StartNode]
    const last = start?.Routes?.at(-1)
    return ((last ? chain?.Nodes[last.NextNode] : start)?.Splits ?? []).flatMap(
      ({ Weight = 0, NextNode }) => {
        const resolver = chain?.Nodes[NextNode]?.Resolver
        const target = chain?.Targets[resolver?.Target ?? '']
        if (!target) return []
        const usable = target.Datacenter === chain?.Datacenter ? this.#usable(target) : undefined
        return { weight: Weight, target, usable, hasFailover: Boolean(resolver?.Failover?.Targets.length) }
      },
    )
  }

  /** How many instances can take calls. Undefined if that is unknown. @param {Chain['Targets'][string]} target */
  #usable({ Service, Subset: { Filter = '', OnlyPassing = false } = {} }) {
    const path = `/v1/health/service/${encodeURIComponent(Service)}?${new URLSearchParams({ filter: Filter })}`
    if (!this.#instances.has(path) && this.#instances.size < countedMax)
      this.#instances.set(path, optional(path, this.#page, 3_000))
    const live = this.#instances.get(path)
    const accepted = OnlyPassing ? ['passing'] : ['passing', 'warning']
    const found = live?.isFiltered ? undefined : current(live)
    return found?.filter(
      ({ Checks, Protected }) => Protected || accepted.includes(worst(countChecks(Checks))),
    ).length
  }

  /** @param {{ Service?: string, ServiceSubset?: string }} split */
  #title({ Service = this.#name, ServiceSubset: subset }) {
    return !subset
      ? Service
      : Service.toLowerCase() === this.#name.toLowerCase()
        ? subset
        : `${Service} · ${subset}`
  }

  /** @param {SplitterEntry} entry */
  draw(entry) {
    const chain = current(this.#chain)?.Chain
    const rows = this.#splits.map((split) =>
      shareRow([verbatim(this.#title(split.target)), supply(split, split.weight)], split.weight / 100),
    )
    return [
      warningsNotice(),
      h(
        'section.card.traffic.split',
        { 'aria-label': say('splitterDivides') },
        h(
          'div.overrides',
          h(
            'div',
            h('b', say('splitterDivides')),
            h(
              'small',
              say(chain?.Nodes[chain.StartNode]?.Routes ? 'splitterAfterRoutes' : 'splitterHoldsFor'),
            ),
          ),
          h('a', { href: entryLink(entry), translate: 'no' }, entry.Kind),
        ),
        h(
          'ul.shares',
          rows.length > 0
            ? rows
            : entry.Splits.map((split) => shareRow(verbatim(this.#title(split)), split.Weight / 100)),
        ),
      ),
    ]
  }

  /** @param {SplitterEntry} entry @param {(() => void) | undefined} byWeights opens the dialog for DNS and the SDK */
  ask(entry, byWeights) {
    const texts = entry.Splits.map(({ Weight }) => String(Weight))
    const type = (/** @type {number} */ at, /** @type {HTMLInputElement} */ { value, valueAsNumber }) => {
      texts[at] = value
      // With two splits, the other one gets the remainder.
      if (texts.length === 2 && valueAsNumber >= 0 && valueAsNumber <= 100)
        texts[1 - at] = String(Math.round(10_000 - 100 * valueAsNumber) / 100)
      this.#page.redraw()
    }
    this.#actions.ask(() => {
      const sum = Math.round(100 * texts.reduce((total, text) => total + Number(text), 0)) / 100
      const problem = sum === 100 ? '' : say('sharesMustAddUp', { sum: percent(sum / 100) })
      const known = this.#splits
      const field = (/** @type {SplitterEntry['Splits'][number]} */ split, /** @type {number} */ at) => {
        const title = this.#title(split)
        const real = known.find(({ target }) => this.#title(target) === title)
        const input = h('input', {
          type: 'number',
          min: 0,
          max: 100,
          step: 0.01,
          required: true,
          autofocus: at === texts.length - 1,
          value: texts[at],
          'aria-label': say('shareOfSplit', { name: title }),
          oninput: ({ target }) => type(at, target),
        })
        return h(
          'li',
          h('span', verbatim(title), real && supply(real, Number(texts[at]))),
          h('i', { 'aria-hidden': 'true', '--share': Number(texts[at]) / 100 }),
          h('b', input, ' %'),
        )
      }
      return {
        title: say('shiftTraffic'),
        about: sentence('splitterChanges', { name: `${entry.Kind}/${entry.Name}` }),
        fields: [
          h('ul.shares.editable', entry.Splits.map(field)),
          h('p.critical', { role: 'status' }, problem),
          h(
            'p.outside',
            h('small', say('splitterIgnoredBy')),
            ' ',
            byWeights && h('button.name', { type: 'button', onclick: byWeights }, say('shiftWeightsInstead')),
          ),
        ],
        ...(problem === '' && { name: say('shiftTraffic'), run: () => save(entry, texts.map(Number)) }),
        isHarmless: true,
      }
    })
  }
}

/** @param {{ usable: number | undefined, hasFailover: boolean }} split @param {number} weight */
function supply({ usable: count, hasFailover }, weight) {
  if (count === undefined) return false
  if (count > 0 || weight === 0) return h('small', say('usableInstances', { count }))
  return hasFailover ? h('small.warning', say('splitFailsOver')) : h('small.critical', say('splitFails'))
}

/** @param {SplitterEntry} entry @param {readonly number[]} weights */
async function save(entry, weights) {
  const Splits = entry.Splits.map((split, at) => ({ ...split, Weight: weights[at] }))
  if (!(await putEntry(textOf({ ...entry, Splits }), entry.ModifyIndex)))
    throw new Error(say('splitterChanged'))
}
