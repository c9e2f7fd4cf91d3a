/** The causes of all failures, with what they affect. */
import { since } from '../history/timelines.js'
import { nodeLink, serviceLink, viewLink, withParameters } from '../parts/addresses.js'
import { h } from '../parts/dom.js'
import { mark, reason } from '../parts/health.js'
import { say, verbatim } from '../parts/language.js'

/**
 * @import { ServiceSummary, Timeline } from '../answers.d.ts'
 * @import { Cause } from '../catalog/causes.js'
 */

const rowsMax = 12

/** Undefined if there are none. @param {readonly Cause[]} causes worst first @param {readonly ServiceSummary[]} services @param {(cause: Cause) => Timeline | undefined} timelineOf */
export function troubles(causes, services, timelineOf) {
  if (causes.length === 0) return undefined
  const instances = new Map(services.map(({ Name, InstanceCount }) => [Name, InstanceCount]))
  const hidden = causes.slice(rowsMax)
  const nodes = hidden.filter(({ kind }) => kind === 'node').length
  return [
    h(
      'ul.rows',
      causes
        .slice(0, rowsMax)
        .map((cause) => row(cause, instances.get(cause.name) ?? cause.affected, timelineOf(cause))),
    ),
    h(
      'p.empty.more',
      nodes > 0 && failing('nodes', say('moreNodes', { count: nodes })),
      hidden.length > nodes && failing('services', say('moreServices', { count: hidden.length - nodes })),
    ),
  ]
}

/** @param {string} view @param {string} title */
const failing = (view, title) =>
  h('a', { href: withParameters(viewLink(view), { status: 'critical,warning' }) }, title)

/** @param {Cause} cause @param {number} all number of instances, if it is a service @param {Timeline | undefined} timeline */
function row(cause, all, timeline) {
  const { kind, name, status, affected } = cause
  const isNode = kind === 'node'
  return h(
    'li',
    { key: `${kind} ${name}` },
    h(
      'a.row',
      { href: isNode ? nodeLink(name) : serviceLink(name) },
      mark(status),
      h('b', verbatim(name)),
      isNode && h('span.role', say('node')),
      timeline && since(timeline),
      h(
        'span.end',
        { class: status },
        isNode
          ? affected > 0 && say('affectsServices', { count: affected })
          : say('ofInstances', { affected, count: all }),
      ),
      h('span.why', reasonOf(cause)),
    ),
  )
}

/** Why it fails, in a line. @param {Cause} cause */
export function reasonOf({ isGone, checks }) {
  return isGone ? say('notResponding') : reason(checks)
}
