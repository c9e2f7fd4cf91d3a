/** The list of all nodes. */
import { Timelines, lastKnownPast, past } from '../history/timelines.js'
import { nodeLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { reason } from '../parts/health.js'
import { heading } from '../parts/heading.js'
import { say, verbatim, written } from '../parts/language.js'
import { Listing } from '../parts/listing.js'
import { optional } from '../parts/live.js'
import { rowMark, stateWord, toneOf } from '../parts/states.js'
import { isInDoubt, isMaintenance, shownState } from '../parts/vocabulary.ts'
import { newestRelease, releaseOf } from './releases.js'
import { alive, stateOfNode, worstChecksFirst } from './causes.js'
import { freezesHealth, outdatedNodes } from './condition-groups.js'
import { conditionNotice, followConditions } from './condition-notices.js'
import { residentsOf } from './members.js'
import { Silences } from './silences.js'

/**
 * @import { Cluster, ServiceSummary, Timeline } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Live, Page } from '../parts/live.js'
 * @import { Resident } from './causes.js'
 */

/** @param {Page} page @param {Live<Cluster>} cluster */
export function nodeList(page, cluster) {
  const nodes = residentsOf(page)
  const silences = new Silences(page)
  const listing = new Listing(say('searchNodes'), page.redraw)
  const timelines = new Timelines(page, { of: 'nodes' })
  /** @type {Live<ServiceSummary[]>} */
  const services = optional('/v1/internal/ui/services?health', page, 10_000)
  const conditionsOf = followConditions(page)
  return {
    title: say('nodes'),
    draw() {
      const servers = new Map(
        cluster.value?.Servers.map((server) => [server.Node, say(server.Leader ? 'leader' : 'server')]),
      )
      const all = nodes.value
      const newest = newestRelease(all.map(({ tags }) => tags))
      const hosts = services.value?.flatMap(({ Nodes, ProxyFor }) => (ProxyFor ? [] : (Nodes ?? [])))
      const byNode = Map.groupBy(hosts ?? [], (name) => name)
      const conditions = conditionsOf().filter(freezesHealth)
      const outdated = outdatedNodes(conditions)
      return [
        heading([say('nodes'), ' ', h('small', nodes.known && written(all.length))], listing.field()),
        conditions.map(conditionNotice),
        nodes.known &&
          listing.rows(all, {
            nameOf: ({ name }) => name,
            textOf: ({ id, name, address, meta, tags }) =>
              [
                id,
                name,
                address,
                releaseOf(tags),
                ...Object.entries(meta).map((entry) => entry.join('=')),
              ].join(' '),
            statusOf: (node) =>
              shownState(stateOfNode(node, timelines.on(node.name)), outdated.has(node.name)),
            row: (node) =>
              nodeRow(node, {
                labels: [
                  servers.has(node.name) && h('span.kind', servers.get(node.name)),
                  silences.label('node', node.name),
                ],
                newest,
                count: byNode.get(node.name)?.length ?? 0,
                timeline: timelines.on(node.name),
                isOutdated: outdated.has(node.name),
              }),
          }),
      ]
    },
  }
}

/**
 * @param {Resident} node
 * @param {{ labels: Child, newest: string, count: number, timeline: Timeline | undefined, isOutdated: boolean }} about
 */
function nodeRow(node, { labels, newest, count, timeline, isOutdated }) {
  const { name, address, checks, tags } = node
  const release = releaseOf(tags)
  const isOld = release !== newest
  const state = stateOfNode(node, timeline)
  const isDoubtful = isInDoubt(state, isOutdated)
  const explaining = state === 'maintenance' ? checks.filter(isMaintenance) : worstChecksFirst(checks)
  return h(
    'li',
    { key: name, class: isOutdated && 'outdated' },
    h(
      'a.row.cells',
      { href: nodeLink(name) },
      rowMark(state, isDoubtful),
      h('span.name', h('b', verbatim(name)), labels),
      h(
        'span.about.always',
        h('span.mono', address),
        release &&
          h(
            'span.release',
            { class: isOld ? 'warning' : '' },
            say(isOld ? 'outdated' : 'release', { release }),
          ),
      ),
      h('span.amount.unknown', count > 0 && say('countServices', { count })),
      (isDoubtful ? lastKnownPast : past)(timeline) ??
        h('span.past.word', { class: toneOf(state) }, stateWord(state)),
      h(
        'span.why',
        node.state === alive || state === 'maintenance' ? reason(explaining) : say('notResponding'),
      ),
    ),
  )
}
