/** The list of all nodes. */
import { Timelines, past } from '../history/timelines.js'
import { nodeLink } from '../parts/addresses.js'
import { countChecks } from '../parts/counts.js'
import { h } from '../parts/dom.js'
import { inWords, mark, reason } from '../parts/health.js'
import { heading } from '../parts/heading.js'
import { say, verbatim, written } from '../parts/language.js'
import { Listing } from '../parts/listing.js'
import { optional } from '../parts/live.js'
import { newestRelease, releaseOf } from './releases.js'
import { alive, statusOf, worstChecksFirst } from './causes.js'
import { residentsOf } from './members.js'

/**
 * @import { Cluster, ServiceSummary, Timeline } from '../answers.d.ts'
 * @import { Live, Page } from '../parts/live.js'
 * @import { Resident } from './causes.js'
 */

/** @param {Page} page @param {Live<Cluster>} cluster */
export function nodeList(page, cluster) {
  const nodes = residentsOf(page)
  const listing = new Listing(say('searchNodes'), page.redraw)
  const timelines = new Timelines(page, { of: 'nodes' })
  /** @type {Live<ServiceSummary[]>} */
  const services = optional('/v1/internal/ui/services?health', page, 10_000)
  return {
    title: say('nodes'),
    draw() {
      const servers = new Map(
        cluster.value?.Servers.map((server) => [server.Node, say(server.Leader ? 'leader' : 'server')]),
      )
      const all = nodes.value
      const newest = newestRelease(all.map(({ tags }) => tags))
      const byNode = Map.groupBy(services.value?.flatMap(({ Nodes }) => Nodes ?? []) ?? [], (name) => name)
      return [
        heading([say('nodes'), ' ', h('small', nodes.known && written(all.length))], listing.field()),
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
            statusOf,
            row: (node) =>
              nodeRow(node, {
                role: servers.get(node.name),
                newest,
                count: byNode.get(node.name)?.length ?? 0,
                timeline: timelines.on(node.name),
              }),
          }),
      ]
    },
  }
}

/** @param {Resident} node @param {{ role: string | undefined, newest: string, count: number, timeline: Timeline | undefined }} about */
function nodeRow(node, { role, newest, count, timeline }) {
  const { name, address, state, checks, tags } = node
  const release = releaseOf(tags)
  const isOld = release !== newest
  const status = statusOf(node)
  return h(
    'li',
    { key: name },
    h(
      'a.row',
      { href: nodeLink(name) },
      mark(status),
      h('b', verbatim(name)),
      role && h('span.role', role),
      h('span.mono', address),
      count > 0 && h('span.count', say('countServices', { count })),
      release &&
        h(
          'span.release',
          { class: isOld ? 'warning' : '' },
          say(isOld ? 'outdated' : 'release', { release }),
        ),
      h(
        'span.end',
        { class: status },
        state !== alive
          ? say('notResponding')
          : checks.length > 0
            ? inWords(countChecks(checks))
            : !timeline && say('passing'),
      ),
      past(timeline),
      state === alive && checks.length > 0 && h('span.why', reason(worstChecksFirst(checks))),
    ),
  )
}
