/** The search over all services, nodes and keys. It loads their names once, and searches them in the page. The agent searches the instances. */
import { listedServices } from '../catalog/listed.js'
import { failingChecks } from '../catalog/members.js'
import { inDatacenter, keyLink, nodeLink, serviceLink, viewLink, withParameters } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { list, say, sentence, verbatim, written } from '../parts/language.js'
import { ask } from '../parts/session.ts'
import { stateMark } from '../parts/states.js'
import { bestMatches } from './matches.js'

/**
 * @import { Node, ServiceSummary } from '../answers.d.ts'
 * @import { Listed } from '../catalog/listed.js'
 * @import { Child } from '../parts/dom.js'
 * @import { Page } from '../parts/live.js'
 *
 * @typedef {{ name: string, text: string, record: any }} Item
 * @typedef {{ href: string, content: Child }} Option
 *
 * @typedef {object} Source
 * @property {'services' | 'nodes' | 'keys'} title
 * @property {(read: (path: string) => Promise<any>) => Promise<readonly unknown[]>} load
 * @property {string} view the list with all matches
 * @property {(record: any) => readonly string[]} textsOf the name, and what else finds it
 * @property {(record: any) => Option} optionOf
 */

const optionsMax = 6
/** Time without typing before the agent searches. */
const typingMs = 200
const instanceLettersMin = 3

/** @type {readonly Source[]} */
const sources = [
  {
    title: 'services',
    async load(read) {
      const [summaries, timelines, failing] = await Promise.all([
        read('/v1/internal/ui/services?health&stale'),
        read('/v1/health/timelines?of=services&gone&stale').catch(() => []),
        read(`${failingChecks}&stale`).catch(() => []),
      ])
      return listedServices(summaries, timelines, failing).flatMap((service) => [service, ...service.proxies])
    },
    view: 'services',
    textsOf: (/** @type {ServiceSummary} */ { Name, Tags }) => [Name, ...(Tags ?? [])],
    optionOf: (/** @type {Listed} */ service) => ({
      href: serviceLink(service.Name),
      content: [
        stateMark(service.state),
        h('b', verbatim(service.Name)),
        h('small', say('countInstances', { count: service.InstanceCount })),
      ],
    }),
  },
  {
    title: 'nodes',
    load: (read) => read('/v1/catalog/nodes?stale'),
    view: 'nodes',
    textsOf: (/** @type {Node} */ { Node, Address }) => [Node, Address],
    optionOf: (/** @type {Node} */ { Node, Address }) => ({
      href: nodeLink(Node),
      content: [h('i.noted'), h('b', verbatim(Node)), h('small', Address)],
    }),
  },
  {
    title: 'keys',
    load: (read) => read('/v1/kv/?keys&stale'),
    view: 'kv',
    textsOf: (key) => [key],
    optionOf: (key) => ({ href: keyLink(key), content: [h('i.key'), h('b', verbatim(key))] }),
  },
]

/** Adds a link to the whole list if there are more. @param {readonly Option[]} options @param {number} count @param {string} view @param {string} search */
function withAll(options, count, view, search) {
  const all = {
    href: withParameters(viewLink(view), { search }),
    content: h('span.all', say('allMatches', { count })),
  }
  return count > options.length ? [...options, all] : options
}

export class Search {
  #words = ''
  #chosen = 0
  /** Null if the request has failed. @type {Map<Source, readonly Item[] | null>} */
  #items = new Map()
  /** @type {{ of: string, groups: readonly { title: Source['title'] | 'instances', count: number, options: readonly Option[] }[] } | undefined} */
  #found
  /** Services with the instances that matched. @type {{ search: string, services: readonly ServiceSummary[] }} */
  #instances = { search: '', services: [] }
  #timer = 0
  #page
  #onclose

  /** @param {Page} page @param {() => void} onclose */
  constructor(page, onclose) {
    this.#page = page
    this.#onclose = onclose
    for (const source of sources) void this.#load(source)
  }

  /** @param {string} path */
  #read = async (path) => {
    const response = await ask(inDatacenter(path), { signal: this.#page.signal })
    if (!response.ok) throw new Error(`${path}: ${response.status}`)
    return response.json()
  }

  /** Error messages and stack traces contain instance IDs and addresses, so users search for those. */
  async #findInstances() {
    const search = this.#words.trim()
    const path = `/v1/internal/ui/services?stale&search=${encodeURIComponent(search)}`
    const services = search.length < instanceLettersMin ? [] : await this.#read(path).catch(() => [])
    if (search !== this.#words.trim()) return
    this.#instances = { search, services }
    this.#page.redraw()
  }

  /** Omits services that already match by name or tag. @param {string} search */
  #instanceGroup(search) {
    const words = search.toLowerCase().split(/\s+/)
    const isByName = (/** @type {ServiceSummary} */ { Name, Tags }) =>
      words.every((word) => [Name, ...(Tags ?? [])].join(' ').toLowerCase().includes(word))
    const found =
      this.#instances.search === search ? this.#instances.services.filter((each) => !isByName(each)) : []
    // IDs mostly begin with the name of their service.
    const isLikely = (/** @type {ServiceSummary} */ { Name }) => Number(search.startsWith(Name))
    const options = found
      .sort((a, b) => isLikely(b) - isLikely(a))
      .slice(0, optionsMax)
      .map(({ Name, Nodes, FirstID, InstanceCount: count }) => ({
        href: withParameters(serviceLink(Name), { search }),
        content: /** @type {Child} */ ([
          h('i.noted'),
          h('b', verbatim((count === 1 && FirstID) || Name)),
          h(
            'small',
            count === 1
              ? sentence('serviceOnNode', { name: verbatim(Name), node: verbatim(Nodes?.[0]) })
              : say('countInstances', { count }),
          ),
        ]),
      }))
    return {
      title: /** @type {const} */ ('instances'),
      count: found.length,
      options: withAll(options, found.length, 'services', search),
    }
  }

  /** @param {Source} source */
  async #load(source) {
    try {
      const records = await source.load(this.#read)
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
    const of = `${this.#items.size} ${this.#instances.search === search} ${search}`
    if (this.#found?.of === of) return this.#found.groups
    const groups = (search === '' ? [] : sources).map((source) => {
      const { best, count } = bestMatches(this.#items.get(source) ?? [], search, optionsMax)
      const options = best.map(({ record }) => source.optionOf(record))
      return { title: source.title, count, options: withAll(options, count, source.view, search) }
    })
    // Instances come last, because they arrive last and must not move the user's selection.
    this.#found = { of, groups: [...groups, this.#instanceGroup(search)].filter(({ count }) => count > 0) }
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
          clearTimeout(this.#timer)
          this.#timer = setTimeout(() => void this.#findInstances(), typingMs)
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
        this.#groups.map(({ title, count, options: own }) =>
          h(
            'div',
            { key: title, role: 'group', 'aria-label': say(title) },
            h('p.day', { 'aria-hidden': 'true' }, say(title), ' ', h('small', written(count))),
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
    if (count === 0 && this.#instances.search !== words) return say('loading')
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
