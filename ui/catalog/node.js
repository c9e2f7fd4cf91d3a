/** One node with its checks and services. */
import { ownHistory } from '../history/own-history.js'
import { Timelines, lastDay } from '../history/timelines.js'
import { serviceLink, viewLink } from '../parts/addresses.ts'
import { Actions } from '../parts/actions.js'
import { h } from '../parts/dom.js'
import { checkList } from '../parts/health.js'
import { heading, wayUp } from '../parts/heading.js'
import { say, sentence, verbatim } from '../parts/language.js'
import { Listing } from '../parts/listing.js'
import { Live } from '../parts/live.js'
import { absence } from '../parts/visibility.js'
import { shownState } from '../parts/vocabulary.ts'
import { outdatedNodes } from './condition-groups.js'
import { conditionNotice, followConditions } from './condition-notices.js'
import { InstanceRows, addressOf, labels, textOfInstance } from './instances.js'
import { maintenanceButtons } from './maintenance.js'
import { Overrides, targetOf } from './overrides.js'
import { RoundTrips } from './round-trips.js'
import { runButton } from './run-check.js'
import { sessionList } from './sessions.js'
import { Silences } from './silences.js'

/**
 * @import { Check, Instance, NodeServices, Timeline } from '../answers.d.ts'
 * @import { Session } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Rows } from '../parts/listing.js'
 * @import { Page } from '../parts/live.js'
 */

/** @param {Page} page @param {string} name */
export function nodeDetail(page, name) {
  /** @type {Live<NodeServices | null>} */
  const node = new Live(`/v1/catalog/node/${encodeURIComponent(name)}`, page)
  /** @type {Live<Check[]>} */
  const checks = new Live(`/v1/health/node/${encodeURIComponent(name)}`, page)
  const listing = new Listing(say('searchInstances'), page.redraw)
  const actions = new Actions(page.redraw)
  const overrides = new Overrides('node', name, page, actions)
  const rows = new InstanceRows(page.redraw, actions, overrides)
  /** @type {Live<Session[]>} */
  const sessions = new Live(`/v1/session/node/${encodeURIComponent(name)}`, page)
  const silences = new Silences(page)
  const trips = new RoundTrips(name, page.redraw)
  const ofNode = new Timelines(page, { of: 'nodes', node: name }, 2_000)
  const ofInstances = new Timelines(page, { of: 'instances', node: name }, 2_000)
  const drawHistory = ownHistory(page, { node: name })
  const conditionsOf = followConditions(page, name)
  return {
    title: name,
    draw() {
      const ofService = Map.groupBy(checks.value ?? [], ({ ServiceID }) => ServiceID)
      const conditions = conditionsOf([name])
      const isOutdated = outdatedNodes(conditions).size > 0
      const own = ofService.get('') ?? []
      // The node's checks determine which actions are available.
      const found = checks.known ? node.value : undefined
      const instances = found ? instancesOf(found, ofService) : []
      const present = found ? [undefined, ...Object.values(found.Services)] : []
      return [
        wayUp([say('nodes'), viewLink('nodes')]),
        headingOf(
          name,
          found?.Node.Address,
          found && [
            silences.button('node', name, actions),
            maintenanceButtons({ node: name, checks: own }, actions, overrides),
          ],
        ),
        actions.draw(),
        conditions.map(conditionNotice),
        silences.drawOne('node', name, actions),
        node.known && checks.known && !found && missing(name, [node, checks]),
        found && [
          labels(found.Node.Meta),
          lastDay(ofNode.on(name), isOutdated),
          overrides.draw(overrides.of(targetOf(name)), 'card'),
          h('h2', say('checksOfNode')),
          h(
            'div',
            { class: isOutdated && 'outdated' },
            ownChecks(own, ofNode.on(name), actions, page.redraw),
          ),
          h('header.heading.minor', h('h2', say('services')), instances.length > 1 && listing.field()),
          instances.length === 0
            ? absence([node], {
                absent: h('p.empty', say('noServicesOnNode')),
                hidden: say('servicesHidden'),
              })
            : listing.rows(instances, instanceRows(rows, ofInstances, isOutdated)),
          sessionList(sessions.value ?? [], actions),
          trips.draw(),
        ],
        drawHistory(),
        node.known && checks.known && overrides.drawAbsent(present.map((service) => targetOf(name, service))),
      ]
    },
  }
}

/** @param {string} name @param {string | undefined} address @param {Child} buttons */
const headingOf = (name, address, buttons) =>
  heading(verbatim(name), h('span.mono', address), h('span.actions', buttons))

/** @param {string} name @param {readonly Live<unknown>[]} sources */
const missing = (name, sources) =>
  absence(sources, {
    absent: h('p.empty', sentence('noSuchNode', { name })),
    hidden: sentence('nodeHidden', { name }),
  })

/** @param {InstanceRows} rows @param {Timelines} timelines @param {boolean} isOutdated @returns {Rows<Instance>} */
function instanceRows(rows, timelines, isOutdated) {
  return {
    nameOf: ({ Service }) => `${Service.Service} ${Service.ID}`,
    textOf: textOfInstance,
    statusOf: (instance) => shownState(timelines.stateOfInstance(instance), isOutdated),
    row: (instance) =>
      rows.draw(instance, {
        title: titleOf(instance),
        tags: instance.Service.Tags ?? [],
        timelines,
        isOnNode: true,
        isOutdated,
      }),
  }
}

/** @param {NodeServices} node @param {ReadonlyMap<string, readonly Check[]>} checks by service ID */
function instancesOf({ Node, Services }, checks) {
  return Object.values(Services).map((Service) => ({
    Node,
    Service,
    // Discovery skips all instances of a node that fails.
    Checks: ['', Service.ID].flatMap((id) => checks.get(id) ?? []),
  }))
}

/** @param {readonly Check[]} checks @param {Timeline | undefined} timeline @param {Actions} actions @param {() => void} redraw */
function ownChecks(checks, timeline, actions, redraw) {
  if (checks.length === 0) return h('p.empty', say('noChecksOfNode'))
  const list = checkList(checks, (check) => runButton(check, actions, redraw), timeline)
  return h('div.card', list)
}

/** @param {Instance} instance */
function titleOf(instance) {
  const { Service: name, ID: id } = instance.Service
  return [
    h('a', { href: serviceLink(name) }, h('b', verbatim(name))),
    h('small', h('span.mono', addressOf(instance)), id !== name && [' · ', verbatim(id)]),
  ]
}
