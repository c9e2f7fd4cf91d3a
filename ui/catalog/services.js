/** The list of all services. */
import { command, localCommand, otherDatacenter, serviceLink } from '../parts/addresses.js'
import { countsOf, shareDown, worst } from '../parts/counts.js'
import { h } from '../parts/dom.js'
import { bar, inWords, mark } from '../parts/health.js'
import { heading } from '../parts/heading.js'
import { say, verbatim, written } from '../parts/language.js'
import { Listing } from '../parts/listing.js'
import { Live } from '../parts/live.js'
import { mayOmit } from '../parts/visibility.js'
import { protectedMark } from './protection.js'
import { tagList, tagsAtOnce } from './tags.js'

/**
 * @import { ServiceSummary } from '../answers.d.ts'
 * @import { Drawing } from '../parts/dom.js'
 * @import { Page } from '../parts/live.js'
 */

/** Time without typing before the agent searches. */
const searchDelayMs = 250

/** @param {Page} page */
export function serviceList(page) {
  /** @type {Live<ServiceSummary[]>} */
  const services = new Live('/v1/internal/ui/services?health', page)
  const listing = new Listing(say('searchServices'), page.redraw)
  const search = new InstanceSearch(page)
  return {
    title: say('services'),
    draw() {
      const all = services.value ?? []
      const found = search.for(listing.words)
      return [
        heading([say('services'), ' ', h('small', services.known && written(all.length))], listing.field()),
        services.known &&
          listing.rows(all, {
            nameOf: ({ Name }) => Name,
            textOf: ({ Name, Tags, Nodes }) => [Name, ...(Tags ?? []), ...(Nodes ?? [])].join(' '),
            isFound: ({ Name }) => found.has(Name),
            statusOf: (service) => worst(countsOf(service)),
            severityOf: shareDown,
            row: serviceRow,
          }),
        isNew(all) && !mayOmit(services) && howToRegister(),
      ]
    },
  }
}

/**
 * Finds services by addresses, IDs and metadata of their instances. The page does not have those, so the agent searches.
 */
class InstanceSearch {
  #page
  #words = ''
  #timer = 0
  #leaving = new AbortController()
  /** @type {Live<ServiceSummary[]> | undefined} */
  #found

  /** @param {Page} page */
  constructor(page) {
    this.#page = page
  }

  /** Names of the services found so far. @param {string} words @returns {ReadonlySet<string>} */
  for(words) {
    if (words !== this.#words) {
      this.#words = words
      clearTimeout(this.#timer)
      this.#timer = setTimeout(() => this.#ask(), searchDelayMs)
    }
    return new Set(this.#found?.value?.map(({ Name }) => Name))
  }

  #ask() {
    this.#leaving.abort()
    this.#leaving = new AbortController()
    const signal = AbortSignal.any([this.#page.signal, this.#leaving.signal])
    const words = this.#words.trim()
    this.#found =
      words === ''
        ? undefined
        : new Live(`/v1/internal/ui/services?search=${encodeURIComponent(words)}`, { ...this.#page, signal })
    this.#page.redraw()
  }
}

/** Only the servers are registered. Callers without rights see not even those. @param {readonly ServiceSummary[]} services */
function isNew(services) {
  return services.length > 0 && services.every(({ Name }) => Name === 'consul')
}

/** Rows do not change as long as their service does not, so typing is quick. @type {WeakMap<ServiceSummary, Drawing>} */
const drawnRows = new WeakMap()

/** @param {ServiceSummary} service */
function serviceRow(service) {
  const row = drawnRows.get(service) ?? drawRow(service)
  drawnRows.set(service, row)
  return row
}

/** @param {ServiceSummary} service */
function drawRow(service) {
  const { Name: name, Tags: tags, InstanceCount: count } = service
  const counts = countsOf(service)
  return h(
    'li',
    { key: name },
    h(
      'a.row',
      { href: serviceLink(name) },
      mark(worst(counts)),
      h('b', verbatim(name)),
      service.InstancesProtected !== undefined && protectedMark(),
      tagList(tags, tagsAtOnce),
      h('span.count', say('countInstances', { count })),
      health(service),
    ),
  )
}

/** Counts instances, because the passing checks of their nodes do not help an instance that fails. @param {ServiceSummary} service */
function health(service) {
  const { InstanceHealth: instances, InstanceCount: count } = service
  const checks = countsOf(service)
  const status = worst(checks)
  if (checks[status] === 0) return h('span.health', h('span.unknown', say('noChecks')))
  return h(
    'span.health',
    bar(instances ?? { passing: 0, warning: 0, critical: 0, [status]: count }),
    h(
      'span',
      { class: status },
      instances ? say('healthyOf', { healthy: instances.passing, count }) : inWords(checks),
    ),
  )
}

function howToRegister() {
  return h(
    'div.empty',
    h('p', say('noServices')),
    h('pre', { translate: 'no', tabindex: 0 }, registration('web')),
  )
}

/**
 * An agent registers in its own datacenter. For another one, the command must run on a host there. @param {string} name
 */
export function registration(name) {
  const forAgent = otherDatacenter() ? localCommand : command
  return forAgent('services register', `-name=${name}`, '-port=8080')
}
