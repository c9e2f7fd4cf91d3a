/** The list of all services. */
import { Timelines, past } from '../history/timelines.js'
import { command, localCommand, otherDatacenter, serviceLink } from '../parts/addresses.js'
import { countsOf, shareDown, worst } from '../parts/counts.js'
import { h } from '../parts/dom.js'
import { bar, inWords, mark, reason } from '../parts/health.js'
import { heading } from '../parts/heading.js'
import { say, verbatim, written } from '../parts/language.js'
import { Listing } from '../parts/listing.js'
import { Live, optional } from '../parts/live.js'
import { mayOmit } from '../parts/visibility.js'
import { worstChecksFirst } from './causes.js'
import { failingChecks } from './members.js'
import { protectedMark } from './protection.js'
import { kindText, statusWithProxies, withProxies } from './proxies.js'
import { tagList, tagsAtOnce } from './tags.js'

/**
 * @import { Check, ServiceSummary } from '../answers.d.ts'
 * @import { Page } from '../parts/live.js'
 * @import { Listed } from './proxies.js'
 */

/** Time without typing before the agent searches. */
const searchDelayMs = 250

/** @param {Page} page */
export function serviceList(page) {
  /** @type {Live<ServiceSummary[]>} */
  const services = new Live('/v1/internal/ui/services?health', page)
  const listing = new Listing(say('searchServices'), page.redraw)
  const search = new InstanceSearch(page)
  const timelines = new Timelines(page, { of: 'services' })
  /** @type {Live<Check[]>} */
  const failing = optional(failingChecks, page, 2_000)
  /** @type {{ from?: unknown, all: readonly Listed[] }} */
  let listed = { all: [] }
  return {
    title: say('services'),
    draw() {
      if (listed.from !== services.value)
        listed = { from: services.value, all: withProxies(services.value ?? []) }
      const { all } = listed
      const found = search.for(listing.words)
      return [
        heading([say('services'), ' ', h('small', services.known && written(all.length))], listing.field()),
        services.known &&
          listing.rows(all, {
            nameOf: ({ Name }) => Name,
            textOf: ({ Name, Kind, Tags, Nodes, proxies }) =>
              [
                Name,
                kindText(Kind),
                ...(Tags ?? []),
                ...(Nodes ?? []),
                ...proxies.map((proxy) => proxy.Name),
              ].join(' '),
            isFound: (service) => [service, ...service.proxies].some(({ Name }) => found.has(Name)),
            statusOf: statusWithProxies,
            severityOf: (service) => Math.max(...[service, ...service.proxies].map(shareDown)),
            row: (service) =>
              serviceRow(service, {
                timelines,
                checks: failing.value ?? [],
              }),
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

/** @param {Listed} service @param {{ timelines: Timelines, checks: readonly Check[] }} about */
function serviceRow(service, { timelines, checks }) {
  const { Name: name, Tags: tags } = service
  const status = statusWithProxies(service)
  // Proxies fail with their service, so their checks only explain what its own do not.
  const cause = [service, ...service.proxies].find((each) => worst(countsOf(each)) === status) ?? service
  const own = checks.filter(({ ServiceName }) => ServiceName === cause.Name)
  const ofNodes = () =>
    checks.filter(({ ServiceID, Node }) => ServiceID === '' && cause.Nodes?.includes(Node))
  return h(
    'li',
    { key: name },
    h(
      'a.row',
      { href: serviceLink(name) },
      mark(status),
      h('b', verbatim(name)),
      service.InstancesProtected !== undefined && protectedMark(),
      meshMark(service),
      tagList(tags, tagsAtOnce),
      health(service),
      past(timelines.ofService(cause.Name)),
      status !== 'passing' && h('span.why', reason(worstChecksFirst(own.length > 0 ? own : ofNodes()))),
    ),
  )
}

/** Claims no health for proxies that the reader does not see. @param {Listed} service */
function meshMark({ Kind, proxies, ConnectedWithProxy, ConnectNative }) {
  if (proxies.length === 0) {
    const text = kindText(Kind) || ((ConnectedWithProxy || ConnectNative) && say('inMesh'))
    return text && h('span.kind', text)
  }
  const count = proxies.reduce((sum, { InstanceCount }) => sum + InstanceCount, 0)
  const healthy = proxies.reduce((sum, { InstanceHealth }) => sum + (InstanceHealth?.passing ?? 0), 0)
  const status = proxies.some(({ ChecksCritical }) => ChecksCritical > 0) ? 'critical' : 'warning'
  return h('span.kind', { class: healthy < count && status }, say('proxiesHealthy', { healthy, count }))
}

/** Counts instances, because the passing checks of their nodes do not help an instance that fails. @param {ServiceSummary} service */
function health(service) {
  const { InstanceHealth: instances, InstanceCount: count } = service
  const checks = countsOf(service)
  const status = worst(checks)
  if (checks[status] === 0)
    return h(
      'span.health',
      h('span.unknown', say('countInstances', { count }), say('comma'), say('noChecks')),
    )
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
