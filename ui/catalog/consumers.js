/** The consumers of a service or key, and the clients that query missing services. */
import { inDatacenter, nodeLink, serviceLink } from '../parts/addresses.ts'
import { clusterNow } from '../parts/clock.ts'
import { h } from '../parts/dom.js'
import { dateOf, lengthOf, say, sentence, verbatim, written } from '../parts/language.js'
import { optional } from '../parts/live.js'
import { hasAccessControl } from '../parts/self.ts'
import { ask } from '../parts/session.ts'

/**
 * @import { Consumer } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Live, Page } from '../parts/live.js'
 * @typedef {{ title: Child, cell: (consumer: Consumer) => Child }} Column
 */

const rowsAtOnce = 10
const ways = /** @type {Readonly<Record<string, string>>} */ ({ http: 'HTTP', dns: 'DNS', xds: 'xDS' })

/** Descriptions of tokens by accessor ID. Empty if the user may not see them. @type {Map<string, string>} */
const descriptions = new Map()

export class Consumers {
  /** @type {Live<Consumer[]>} */
  #live
  #redraw
  #rowsMax = rowsAtOnce
  #index = 0

  /** @param {Page} page @param {string} path below `/v1/catalog/` @param {number} [everyMs] long, because each request reaches all agents */
  constructor(page, path, everyMs = 20_000) {
    this.#live = optional(`/v1/catalog/${path}`, page, everyMs)
    this.#redraw = page.redraw
  }

  /** Empty if agents report no consumers or access is denied. @param {number} [index] of the key's current version */
  draw(index = 0) {
    this.#index = index
    const all = this.#live.value
    if (!all) return undefined
    const none = this.#live.isFiltered ? 'noConsumersVisible' : 'noConsumers'
    return h(
      'section.consumers',
      h('h2', say('whoUsesIt'), ' ', h('small', all.length > 0 && written(all.length))),
      all.length > 0 ? this.#table(all) : h('p.empty', say(none)),
      this.#gaps(),
    )
  }

  drawMissing() {
    const all = this.#live.value ?? []
    return (
      all.length > 0 &&
      h('section.consumers', h('h2', say('missingServices')), this.#table(all), this.#gaps())
    )
  }

  #gaps() {
    return this.#live.isIncomplete && h('p.empty', h('small', say('consumersIncomplete')))
  }

  /** Leaves out columns that no row fills. @param {readonly Consumer[]} all */
  #table(all) {
    const shown = all
      .toSorted((a, b) => Number(b.UpToDate === false) - Number(a.UpToDate === false))
      .slice(0, this.#rowsMax)
    const columns = this.#columns().filter(({ cell }) => shown.some(cell))
    const count = all.length - shown.length
    const onclick = () => {
      this.#rowsMax += 100
      this.#redraw()
    }
    return [
      h(
        'table',
        h(
          'thead',
          h(
            'tr',
            columns.map(({ title }) => h('th', title)),
          ),
        ),
        h(
          'tbody',
          shown.map((consumer) =>
            h(
              'tr',
              columns.map(({ cell }) => h('td', cell(consumer) || '–')),
            ),
          ),
        ),
      ),
      count > 0 && h('button.further', { onclick }, say('showMore', { count })),
    ]
  }

  /** @returns {readonly Column[]} */
  #columns() {
    return [
      {
        title: say('service'),
        cell: ({ Service }) => Service && h('a', { href: serviceLink(Service) }, h('b', verbatim(Service))),
      },
      {
        title: say('caller'),
        cell: ({ Caller }) => Caller && h('a', { href: serviceLink(Caller) }, verbatim(Caller)),
      },
      { title: say('node'), cell: ({ Node }) => Node && h('a', { href: nodeLink(Node) }, verbatim(Node)) },
      { title: say('address'), cell: ({ Address }) => Address && h('span.mono', verbatim(Address)) },
      {
        title: say('token'),
        cell: ({ AccessorID }) =>
          AccessorID && h('span', { title: AccessorID }, verbatim(this.#describe(AccessorID))),
      },
      { title: say('via'), cell: wayOf },
      { title: say('version'), cell: (consumer) => versionOf(consumer, this.#index) },
      { title: say('lastRead'), cell: lastRead },
    ]
  }

  /** @param {string} id */
  #describe(id) {
    if (!descriptions.has(id) && hasAccessControl()) {
      descriptions.set(id, '')
      void ask(inDatacenter(`/v1/acl/token/${encodeURIComponent(id)}?stale`))
        .then(async (response) => {
          const { Person, Description = '' } = response.ok ? await response.json() : {}
          if (response.ok) descriptions.set(id, Person ?? Description)
        })
        .then(this.#redraw, () => {})
    }
    return descriptions.get(id) || id
  }
}

/** @param {Consumer} consumer */
function wayOf({ Via, Query, Prefix }) {
  const way =
    verbatim(ways[Via]) ?? say(Via === 'stream' ? 'viaStream' : Via === 'watch' ? 'viaWatch' : 'viaAgent')
  const through = Query ?? (Prefix === undefined ? undefined : `${Prefix}*`)
  return through ? sentence('isNow', { name: [way], state: through }) : way
}

/** @param {Consumer} consumer @param {number} current */
function versionOf({ UpToDate, Index = 0 }, current) {
  if (UpToDate === undefined) return undefined
  // The key has changed since the agents responded.
  if (UpToDate && Index < current) return h('span.unknown', say('loading'))
  return UpToDate ? h('span.passing', say('currentVersion')) : h('span.warning', say('olderVersion'))
}

/** @param {Consumer} consumer */
function lastRead({ Watching, LastSeen }) {
  if (Watching) return h('span.passing', say('watching'))
  const at = new Date(LastSeen)
  return h('time', { title: dateOf(at) }, say('ago', { time: lengthOf(clusterNow() - at.getTime()) }))
}
