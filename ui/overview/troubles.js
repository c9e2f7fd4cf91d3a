/** The causes of all failures, with what they affect. */
import { dismissButton, healthyShare, lossOf } from '../catalog/service-health.js'
import { since } from '../history/timelines.js'
import { nodeLink, serviceLink, viewLink, withParameters } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { reason } from '../parts/health.js'
import { list, say, sentence, verbatim } from '../parts/language.js'
import { stateMark, stateWord, toneOf } from '../parts/states.js'
import { isFailure } from '../parts/vocabulary.ts'

/**
 * @import { Cause } from '../catalog/causes.js'
 * @import { Listed } from '../catalog/listed.js'
 * @import { Silences } from '../catalog/silences.js'
 * @import { Actions } from '../parts/actions.js'
 */

const rowsMax = 12
const namesMax = 4

/** Undefined if there are none. @param {readonly Cause[]} causes worst first @param {Silences} silences @param {Actions} actions */
export function troubles(causes, silences, actions) {
  if (causes.length === 0) return undefined
  const hidden = causes.slice(rowsMax)
  const nodes = hidden.filter(({ kind }) => kind === 'node').length
  return [
    h(
      'ul.rows.troubles',
      causes.slice(0, rowsMax).map((cause) => row(cause, silences, actions)),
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
  h('a', { href: withParameters(viewLink(view), { status: 'critical,flapping,warning' }) }, title)

/** @param {Cause} cause @param {Silences} silences @param {Actions} actions */
function row(cause, silences, actions) {
  const { kind, name, state, timeline, service, down = [] } = cause
  const isGone = state === 'gone'
  // Gossip reports a failed node before the history does.
  const isCurrent = timeline && isFailure(timeline.State)
  return h(
    'li',
    { key: `${kind} ${name}` },
    h(
      'a.row.cells',
      { href: service ? serviceLink(name) : nodeLink(name) },
      stateMark(state),
      h(
        'span.name',
        h('b', verbatim(name)),
        !service && h('span.kind', say('node')),
        silences.label(kind, name),
      ),
      h('span.past.word', { class: toneOf(state) }, isCurrent ? since(timeline) : stateWord(state)),
      h('span.why', reasonOf(cause), down.length > 0 && h('span.critical', takenDown(down))),
      h('span.amount', !isGone && extentOf(cause)),
    ),
    isGone && dismissButton(name, actions),
  )
}

/** @param {Cause} cause */
function extentOf({ name, service, affected = [] }) {
  if (!service)
    return affected.length > 0 && h('span.unknown', say('affectsServices', { count: affected.length }))
  return healthyShare(service.decisive, service.decisive.Name === name ? 'healthyOf' : 'proxiesHealthy')
}

/** @param {readonly Listed[]} services */
function takenDown(services) {
  const shown = list(services.slice(0, namesMax).map(({ Name }) => verbatim(Name)))
  const count = services.length - namesMax
  return sentence('takesDown', { names: count > 0 ? sentence('andMore', { names: shown, count }) : shown })
}

/** Why it fails, in a line. @param {Cause} cause */
export function reasonOf({ isSilent, checks, timeline, state }) {
  if (timeline?.Gone) return lossOf(timeline.Gone)
  if (isSilent) return say('notResponding')
  return checks.length === 0 && state === 'flapping' ? say('failsOften') : reason(checks)
}
