/** The search over all services, nodes and keys. It loads their names once, and searches them in the page. */
import { inDatacenter, keyLink, nodeLink, serviceLink, viewLink, withParameters } from '../parts/addresses.js'
import { countsOf, worst } from '../parts/counts.js'
import { h } from '../parts/dom.js'
import { mark } from '../parts/health.js'
import { list, say, sentence, verbatim, written } from '../parts/language.js'
import { ask } from '../parts/session.js'
import { bestMatches } from './matches.js'

/**
 * @import { Node, ServiceSummary } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Page } from '../parts/live.js'
 *
 * @typedef {{ name: string, text: string, record: any }} Item
 * @typedef {{ href: string, content: Child }} Option
 *
 * @typedef {object} Source
 * @property {'services' | 'nodes' | 'keys'} title
 * @property {string} path
 * @property {string} view the list with all matches
 * @property {(record: any) => readonly string[]} textsOf the name, and what else finds it
 * @property {(record: any) => Option} optionOf
 */

const optionsMax = 6

/** @type {readonly Source[]} */
const sources = [
  {
    title: 'services',
    path: '/v1/internal/ui/services?stale',
    view: 'services',
    textsOf: (/** @type {ServiceSummary} */ { Name, Tags }) => [Name, ...(Tags ?? [])],
    optionOf: (/** @type {ServiceSummary} */ service) => ({
      href: serviceLink(service.Name),
      content: [
        mark(worst(countsOf(service))),
        h('b', verbatim(service.Name)),
        h('small', say('countInstances', { count: service.InstanceCount })),
      ],
    }),
  },
  {
    title: 'nodes',
    path: '/v1/catalog/nodes?stale',
    view: 'nodes',
    textsOf: (/** @type {Node} */ { Node, Address }) => [Node, Address],
    optionOf: (/** @type {Node} */ { Node, Address }) => ({
      href: nodeLink(Node),
      content: [h('i.noted'), h('b', verbatim(Node)), h('small', Address)],
    }),
  },
  {
    title: 'keys',
    path: '/v1/kv/?keys&stale',
    view: 'kv',
    textsOf: (key) => [key],
    optionOf: (key) => ({ href: keyLink(key), content: [h('i.key'), h('b', verbatim(key))] }),
  },
]

export class Search {
  #words = ''
  #chosen = 0
  /** Null if the request has failed. @type {Map<Source, readonly Item[] | null>} */
  #items = new Map()
  /** @type {{ of: string, groups: readonly { source: Source, count: number, options: readonly Option[] }[] } | undefined} */
  #found
  #page
  #onclose

  /** @param {Page} page @param {() => void} onclose */
  constructor(page, onclose) {
    this.#page = page
    this.#onclose = onclose
    for (const source of sources) void this.#load(source)
  }

  /** @param {Source} source */
  async #load(source) {
    try {
      const response = await ask(inDatacenter(source.path), { signal: this.#page.signal })
      /** @type {readonly unknown[]} */
      const records = await response.json()
      const items = records.map((record) => {
        const texts = source.textsOf(record).map((text) => text.toLowerCase())
        return { name: texts[0] ?? '', text: texts.join(' '), record }
      })
      this.#items.set(source, items)
    } catch {
      this.#items.set(source, null)
    }
    this.#page.redraw()
  }

  get #groups() {
    const search = this.#words.trim()
    const of = `${this.#items.size} ${search}`
    if (this.#found?.of === of) return this.#found.groups
    const groups = (search === '' ? [] : sources).map((source) => {
      const { best, count } = bestMatches(this.#items.get(source) ?? [], search, optionsMax)
      const options = best.map(({ record }) => source.optionOf(record))
      const href = withParameters(viewLink(source.view), { search })
      if (count > best.length) options.push({ href, content: h('span.all', say('allMatches', { count })) })
      return { source, count, options }
    })
    this.#found = { of, groups: groups.filter(({ count }) => count > 0) }
    return this.#found.groups
  }

  draw() {
    const options = this.#groups.flatMap((group) => group.options)
    return h(
      'dialog.finder',
      {
        'aria-label': say('searchAll'),
        created: (element) => element.showModal(),
        onclose: this.#onclose,
        // The backdrop belongs to the dialog itself.
        onclick: ({ target }) => target.matches('dialog') && target.close(),
      },
      h('input', {
        role: 'combobox',
        autocomplete: 'off',
        autocapitalize: 'off',
        spellcheck: 'false',
        placeholder: say('searchAll'),
        'aria-label': say('searchAll'),
        'aria-controls': 'matches',
        'aria-expanded': String(options.length > 0),
        'aria-activedescendant': options.length > 0 && `match-${this.#chosen}`,
        oninput: ({ target }) => {
          this.#words = target.value
          this.#chosen = 0
          this.#page.redraw()
        },
        onkeydown: (event) => this.#press(event),
      }),
      h(
        'div',
        {
          id: 'matches',
          role: 'listbox',
          tabindex: -1,
          'aria-label': say('searchAll'),
          hidden: options.length === 0,
        },
        this.#groups.map(({ source, count, options: own }) =>
          h(
            'div',
            { key: source.title, role: 'group', 'aria-label': say(source.title) },
            h('p.day', { 'aria-hidden': 'true' }, say(source.title), ' ', h('small', written(count))),
            own.map((option) => this.#option(option, options.indexOf(option))),
          ),
        ),
      ),
      h('p.hint', { 'aria-live': 'polite' }, this.#hint(options.length)),
    )
  }

  /** @param {Option} option @param {number} place */
  #option({ href, content }, place) {
    const selected = String(place === this.#chosen)
    return h(
      'a',
      { id: `match-${place}`, href, role: 'option', tabindex: -1, 'aria-selected': selected },
      content,
    )
  }

  /** @param {number} count */
  #hint(count) {
    if (this.#items.size < sources.length) return say('loading')
    const failed = sources.filter((source) => this.#items.get(source) === null)
    if (failed.length > 0)
      return sentence('notSearched', { names: list(failed.map(({ title }) => say(title))) })
    const words = this.#words.trim()
    return count === 0 && words !== '' ? sentence('nothingFound', { words }) : say('searchHint')
  }

  /** @param {KeyboardEvent} event */
  #press(event) {
    const options = this.#groups.flatMap((group) => group.options)
    const chosen = options[this.#chosen]
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key]
    if (step === undefined || event.isComposing || !chosen) return
    event.preventDefault()
    if (step === 0) return this.#page.go(chosen.href)
    this.#chosen = (this.#chosen + step + options.length) % options.length
    document.getElementById(`match-${this.#chosen}`)?.scrollIntoView({ block: 'nearest' })
    this.#page.redraw()
  }
}
