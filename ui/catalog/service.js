/** One service with all its instances. */
import { ownHistory } from '../history/own-history.js'
import { Timelines, lastDay } from '../history/timelines.js'
import { nodeLink, otherDatacenter, viewLink } from '../parts/addresses.ts'
import { Actions } from '../parts/actions.js'
import { h } from '../parts/dom.js'
import { heading, wayUp } from '../parts/heading.js'
import { say, sentence, verbatim } from '../parts/language.js'
import { Listing } from '../parts/listing.js'
import { Live } from '../parts/live.js'
import { dashboardOf } from '../parts/self.ts'
import { absence } from '../parts/visibility.js'
import { shownState } from '../parts/vocabulary.ts'
import { isOfInstances, outdatedNodes } from './condition-groups.js'
import { conditionNotice, followConditions } from './condition-notices.js'
import { Consumers } from './consumers.js'
import { InstanceRows, addressOf, textOfInstance } from './instances.js'
import { meshParts } from './mesh-part.js'
import { Overrides, targetOf } from './overrides.js'
import { protectionNotice } from './protection.js'
import { dismissButton, lossOf } from './service-health.js'
import { registration } from './services.js'
import { Silences } from './silences.js'
import { shortTagList, tagList } from './tags.js'
import { Traffic } from './traffic.js'

/**
 * @import { Instance, Timeline } from '../answers.d.ts'
 * @import { Rows } from '../parts/listing.js'
 * @import { Page } from '../parts/live.js'
 */

/** In characters. Longer tag lists are shown in full only below the instances, which matter more. */
const tagsAboveMax = 80

/** @param {Page} page @param {string} name */
export function serviceDetail(page, name) {
  // The page shows the real status of protected instances, regardless of their metadata.
  const target = `/v1/health/service/${encodeURIComponent(name)}?protect-status=critical`
  /** @type {Live<Instance[]>} */
  const instances = new Live(target, page)
  const listing = new Listing(say('searchInstances'), page.redraw)
  const actions = new Actions(page.redraw)
  const overrides = new Overrides('service', name, page, actions)
  const traffic = new Traffic(name, {
    actions,
    overrides,
    page,
    instances: () => instances.value ?? [],
  })
  const rows = new InstanceRows(page.redraw, actions, overrides)
  const ofService = new Timelines(page, { of: 'services', service: name, gone: 'true' }, 2_000)
  const silences = new Silences(page)
  const ofInstances = new Timelines(page, { of: 'instances', service: name })
  const consumers = new Consumers(page, `consumers/${encodeURIComponent(name)}`)
  const { drawCauses, drawGraph, drawMesh } = meshParts(page, name, instances)
  const drawHistory = ownHistory(page, { service: name })
  const conditionsOf = followConditions(page)
  return {
    title: name,
    draw() {
      const found = instances.value ?? []
      const conditions = conditionsOf(found.map(({ Node }) => Node.Node)).filter(isOfInstances)
      const outdated = outdatedNodes(conditions)
      const tags = sharedTags(found)
      const isShort = tags.join(' ').length <= tagsAboveMax
      const timeline = ofService.ofService(name)
      const loss = found.length === 0 && timeline?.Gone
      const dashboard = dashboardOf(name, otherDatacenter())
      const count = found.length > 0 && say('countInstances', { count: found.length })
      return [
        wayUp([say('services'), viewLink('services')]),
        heading(
          [verbatim(name), ' ', h('small', count)],
          isShort ? tagList(tags) : shortTagList(tags),
          dashboard && h('a.button', { href: dashboard, rel: 'noreferrer' }, say('dashboard')),
          (found.length > 0 || loss) && silences.button('service', name, actions),
          traffic.shiftButton(),
          found.length > 1 && listing.field(),
        ),
        actions.draw(),
        loss && goneNotice(name, loss, actions),
        conditions.map(conditionNotice),
        lastDay(timeline, outdated.size > 0),
        silences.drawOne('service', name, actions),
        drawCauses(),
        traffic.draw(),
        protectionNotice(found),
        instances.known &&
          ofService.known &&
          found.length === 0 &&
          !loss &&
          absence([instances], { absent: absent(name), hidden: sentence('instancesHidden', { name }) }),
        found.length > 0 &&
          listing.rows(found, instanceRows(rows, ofInstances, { shared: tags, traffic, outdated })),
        instances.known &&
          overrides.drawAbsent(found.map(({ Node, Service }) => targetOf(Node.Node, Service))),
        drawHistory(),
        drawGraph(),
        drawMesh(),
        consumers.draw(),
        !isShort && [h('h2', say('tags')), tagList(tags)],
      ]
    },
  }
}

/**
 * @param {InstanceRows} rows
 * @param {Timelines} timelines
 * @param {{ shared: readonly string[], traffic: Traffic, outdated: ReadonlySet<string> }} about `shared`: the tags that all instances have
 * @returns {Rows<Instance>}
 */
function instanceRows(rows, timelines, { shared, traffic, outdated }) {
  return {
    nameOf: ({ Service }) => Service.ID,
    textOf: textOfInstance,
    statusOf: (instance) => shownState(timelines.stateOfInstance(instance), outdated.has(instance.Node.Node)),
    row: (instance) =>
      rows.draw(instance, {
        title: titleOf(instance),
        tags: otherTags(instance, shared),
        timelines,
        traffic,
        isOutdated: outdated.has(instance.Node.Node),
      }),
  }
}

/** @param {string} name @param {NonNullable<Timeline['Gone']>} loss @param {Actions} actions */
function goneNotice(name, loss, actions) {
  return h(
    'div.notice.loss',
    h(
      'div',
      h('b', sentence('hasNoInstance', { name })),
      h('p', lossOf(loss)),
      h('p', say('staysUntilDismissed')),
    ),
    dismissButton(name, actions),
  )
}

/** @param {string} name */
function absent(name) {
  return h(
    'div.empty',
    h('p', sentence('noInstances', { name })),
    h('pre', { translate: 'no', tabindex: 0 }, registration(name)),
  )
}

/** Tags that all instances have, shown once above them. @param {readonly Instance[]} instances */
function sharedTags(instances) {
  const [first, ...others] = instances.map(({ Service }) => Service.Tags ?? [])
  return (first ?? []).filter((tag) => others.every((tags) => tags.includes(tag)))
}

/** @param {Instance} instance @param {readonly string[]} shared */
const otherTags = ({ Service }, shared) => (Service.Tags ?? []).filter((tag) => !shared.includes(tag))

/** @param {Instance} instance */
function titleOf(instance) {
  const { Node: node, Service: service } = instance
  return [
    h('b.mono', { translate: 'no' }, addressOf(instance)),
    h(
      'small',
      sentence('instanceOnNode', {
        id: service.ID,
        node: h('a', { href: nodeLink(node.Node) }, verbatim(node.Node)),
      }),
    ),
  ]
}
