/** The list of all services. */
import { lastKnownPast, past } from '../history/timelines.js'
import { command, localCommand, otherDatacenter, serviceLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { bar, reason } from '../parts/health.js'
import { heading } from '../parts/heading.js'
import { say, sentence, verbatim, written } from '../parts/language.js'
import { Listing } from '../parts/listing.js'
import { Live, optional } from '../parts/live.js'
import { rowMark, toneOf } from '../parts/states.js'
import { mayOmit } from '../parts/visibility.js'
import { isFailure, isInDoubt, shownState, stateOfCounts, worstState } from '../parts/vocabulary.ts'
import { unexpected, worstChecksFirst } from './causes.js'
import { freezesHealth, isOnAny, outdatedNodes } from './condition-groups.js'
import { conditionNotice, followConditions } from './condition-notices.js'
import { healthyOf, shareDown, totalOf } from './listed.js'
import { failingChecks } from './members.js'
import { protectedMark } from './protection.js'
import { kindText } from './proxies.js'
import { ServiceHealth, healthyShare, lossOf } from './service-health.js'
import { Silences } from './silences.js'
import { shortTagList } from './tags.js'

/**
 * @import { Check, ServiceSummary } from '../answers.d.ts'
 * @import { Page } from '../parts/live.js'
 * @import { Listed, Rated } from './listed.js'
 */

/** Time without typing before the agent searches. */
const searchDelayMs = 250

/** @param {Page} page */
export function serviceList(page) {
  const services = new ServiceHealth(page)
  const listing = new Listing(say('searchServices'), page.redraw, 'services')
  const search = new InstanceSearch(page)
  const silences = new Silences(page)
  /** @type {Live<Check[]>} */
  const failing = optional(failingChecks, page, 2_000)
  const conditionsOf = followConditions(page)
  return {
    title: say('services'),
    draw() {
      const all = services.listed(failing.value)
      const checks = unexpected(failing.value ?? [])
      const found = search.for(listing.words)
      const conditions = conditionsOf().filter(freezesHealth)
      const outdated = outdatedNodes(conditions)
      return [
        heading([say('services'), ' ', h('small', services.known && written(all.length))], listing.field()),
        conditions.map(conditionNotice),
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
            statusOf: (service) => shownState(service.state, isOnAny(service, outdated)),
            severityOf: ({ decisive }) => shareDown(decisive),
            row: (service) => serviceRow(service, checks, silences, outdated),
          }),
        isNew(all) && !mayOmit(services.summaries) && howToRegister(),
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

/** Whether only the servers are registered. Users without permissions see not even those. @param {readonly ServiceSummary[]} services */
function isNew(services) {
  return services.length > 0 && services.every(({ Name }) => Name === 'consul')
}

/**
 * @param {Listed} service @param {readonly Check[]} checks that fail @param {Silences} silences
 * @param {ReadonlySet<string>} outdated the nodes whose health may be out of date
 */
function serviceRow(service, checks, silences, outdated) {
  const { Name: name, state, decisive } = service
  const isDoubtful = isInDoubt(state, isOnAny(service, outdated))
  return h(
    'li',
    { key: name, class: isDoubtful && 'outdated' },
    h(
      'a.row.cells',
      { href: serviceLink(name) },
      rowMark(state, isDoubtful),
      h(
        'span.name',
        h('b', verbatim(name)),
        service.InstancesProtected !== undefined && protectedMark(),
        meshMark(service),
        silences.label('service', name),
      ),
      h('span.about', shortTagList(service.Tags)),
      h(
        'span.amount',
        isDoubtful
          ? h('span.unknown', say('countInstances', { count: service.InstanceCount }))
          : health(service),
      ),
      (isDoubtful ? lastKnownPast : past)(decisive.timeline),
      h('span.why', isFailure(state) ? whyOf(decisive, checks) : exceptions(service)),
    ),
  )
}

/** @param {Rated} service @param {readonly Check[]} checks that fail */
function whyOf({ Name, Nodes, timeline, state }, checks) {
  if (timeline?.Gone) return lossOf(timeline.Gone)
  const own = checks.filter(({ ServiceName }) => ServiceName === Name)
  if (own.length > 0) return reason(worstChecksFirst(own))
  const ofNodes = worstChecksFirst(
    checks.filter(({ ServiceID, Node }) => !ServiceID && Nodes?.includes(Node)),
  )
  if (!ofNodes[0]) return state === 'flapping' && say('failsOften')
  return sentence('onNode', { node: ofNodes[0].Node, reason: reason(ofNodes) })
}

/** Explains why a service that is not failing has instances that do not count as healthy. @param {Listed} service */
function exceptions({ instances: { maintenance, starting } }) {
  return [
    maintenance > 0 && say('instancesInMaintenance', { count: maintenance }),
    starting > 0 && say('instancesStarting', { count: starting }),
  ]
    .filter(Boolean)
    .join(' · ')
}

/** Shows no health status for proxies that the user cannot see. @param {Listed} service */
function meshMark({ Kind, proxies, ConnectedWithProxy, ConnectNative, state }) {
  const count = proxies.reduce((sum, { instances }) => sum + totalOf(instances), 0)
  const ofProxies = worstState(proxies.map((proxy) => proxy.state))
  if (count === 0 || !isFailure(ofProxies) || !isFailure(state)) {
    const text = kindText(Kind) || ((count > 0 || ConnectedWithProxy || ConnectNative) && say('inMesh'))
    return text && h('span.kind', text)
  }
  const healthy = proxies.reduce((sum, { instances }) => sum + healthyOf(instances), 0)
  return h('span.kind', { class: toneOf(ofProxies) }, say('proxiesHealthy', { healthy, count }))
}

/** Counts instances, because the passing checks of their nodes do not help an instance that fails. @param {Listed} service */
function health(service) {
  const { InstanceCount: count, ChecksPassing, ChecksWarning, ChecksCritical, decisive } = service
  if (count > 0 && ChecksPassing + ChecksWarning + ChecksCritical === 0)
    return h('span.unknown', say('countInstances', { count }), say('comma'), say('noChecks'))
  const own =
    decisive.Name === service.Name ? service : { ...service, state: stateOfCounts(service.instances) }
  return [bar(service.instances), healthyShare(own)]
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
