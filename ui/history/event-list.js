/** Renders events as rows, grouped by day. */
import { endingDetail, endingTexts } from '../catalog/service-health.js'
import { keyLink, nodeLink, serviceLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { SteadyRows } from '../parts/focus.js'
import { withoutColours } from '../parts/health.js'
import { dayOf, say, sentence, timeOf, verbatim, zoneOf } from '../parts/language.js'
import { lookOf } from '../parts/states.js'
import { grouped, stateOfChange } from './events.js'
import { facts, link, links, tokenOf } from './names.js'
import { actionTexts, trafficLine } from './traffic-lines.js'

/**
 * @import { HealthChange } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Event, HealthEvent } from './events.js'
 * @typedef {{ look: string, title: Child, detail?: Child }} Line
 */

/** The maximum number of events shown in an expanded group. A search finds the others. */
const similarMax = 200

export class EventList {
  /** IDs of the oldest events of open groups. @type {Set<string>} */
  #open = new Set()
  #redraw
  #steady
  #rowsMax
  /** @type {{ events?: readonly Event[], rows: readonly Event[][] }} */
  #last = { rows: [] }

  /** @param {() => void} redraw @param {number} rowsMax */
  constructor(redraw, rowsMax) {
    this.#redraw = redraw
    this.#steady = new SteadyRows(redraw)
    this.#rowsMax = rowsMax
  }

  /** @param {readonly Event[]} events */
  draw(events) {
    if (this.#last.events !== events) this.#last = { events, rows: grouped(events) }
    const rows = this.#steady.of(this.#last.rows).slice(0, this.#rowsMax)
    const days = Map.groupBy(rows, ([first]) => dayOf(new Date(first?.at ?? 0)))
    return h(
      'div.events',
      [...days].map(([day, groups]) =>
        h(
          'div',
          { key: day },
          h('p.day', day, ' ', h('span', { translate: 'no' }, zoneOf(new Date(groups[0]?.[0]?.at ?? 0)))),
          h(
            'ol',
            groups.map((group) => this.#row(group)),
          ),
        ),
      ),
    )
  }

  /** Undefined if the last call of `draw` has shown all rows. */
  moreButton() {
    const count = this.#last.rows.length - this.#rowsMax
    const onclick = () => {
      this.#rowsMax += 100
      this.#redraw()
    }
    return count > 0 ? h('button.further', { onclick }, say('showMore', { count })) : undefined
  }

  /** @param {readonly Event[]} group */
  #row([first, ...similar]) {
    if (!first) return undefined
    const key = (similar.at(-1) ?? first).id
    const isOpen = this.#open.has(key)
    const onclick = () => {
      if (!this.#open.delete(key)) this.#open.add(key)
      this.#redraw()
    }
    const count = similar.length
    const button =
      count > 0 &&
      h(
        'button.similar',
        { 'aria-expanded': String(isOpen), onclick },
        say('countEvents', { count: count + 1 }),
      )
    return [
      row(first, key, button, isOpen ? [] : similar),
      isOpen && similar.slice(0, similarMax).map((event) => row(event, `similar ${event.id}`)),
    ]
  }
}

/** @param {Event} event @param {string} key @param {Child} [button] @param {readonly Event[]} [similar] that it stands for */
function row(event, key, button, similar = []) {
  const { look, title, detail } = lineOf(event, similar)
  const at = new Date(event.at)
  return h(
    'li',
    { key },
    h('time', { datetime: at.toISOString() }, timeOf(at)),
    h('i', { class: look }),
    h('div', h('p', title, button && ' ', button), detail && h('p.why', detail)),
  )
}

/** @param {Event} event @param {readonly Event[]} similar @returns {Line} */
function lineOf(event, similar) {
  if (event.kind === 'health') return healthLine(event, similar)
  if (event.kind === 'traffic')
    return trafficLine(
      event.change,
      similar.flatMap((each) => (each.kind === 'traffic' ? each.change : [])),
    )
  if (event.kind === 'leaders')
    return {
      look: 'elected',
      title: sentence('becameLeader', { name: link(nodeLink(event.node), event.node) }),
    }
  const { Key, Kind, Author } = event.edit
  return {
    look: 'edited',
    title: sentence(actionTexts[Kind], { name: link(keyLink(Key), Key) }),
    detail: Author && sentence('byToken', { token: tokenOf(Author) }),
  }
}

/** @param {HealthEvent} event @param {readonly Event[]} similar @returns {Line} */
function healthLine({ change, affected }, similar) {
  const { Kind, Node, ServiceID, ServiceName, CheckName, Output, ExitCode } = change
  const all = [change, ...similar.flatMap((each) => (each.kind === 'health' ? each.change : []))]
  const [nodes, services] = [all.map((each) => each.Node), all.map((each) => each.ServiceName)]
  const [node, service] = [links(nodes, nodeLink), links(services, serviceLink)]
  const name = ServiceID ? sentence('serviceOnNode', { name: service, node }) : Node ? node : service
  const [output = ''] = withoutColours(Output).trim().split('\n')
  const ofCheck = output ? sentence('isNow', { name: CheckName, state: output }) : verbatim(CheckName)
  const detail = facts([
    ServiceID !== ServiceName && similar.length === 0 && verbatim(ServiceID),
    Kind === 'check' ? ofCheck : endingDetail(output, ExitCode),
    affected.length > 0 && sentence('affects', { names: links(affected, serviceLink) }),
  ])
  const state = stateOfChange(change)
  return {
    look: state ? `mark ${lookOf(state)}` : 'noted',
    title: sentence(textOfChange(change), { name, count: new Set(ServiceName ? services : nodes).size }),
    detail,
  }
}

const kindTexts = /** @type {const} */ ({
  registration: 'wasRegistered',
  gone: 'isGone',
  dismissal: 'wasDismissed',
  flapping: 'beganToFlap',
  steady: 'stoppedFlapping',
})

/** @param {HealthChange} change */
function textOfChange({ Kind, From, To, Status, Cause = '' }) {
  if (Kind === 'deregistration') return endingTexts[Cause]
  if (Kind === 'maintenance') return To === 'maintenance' ? 'maintenanceBegan' : 'maintenanceEnded'
  if (Kind !== 'check' && Kind !== 'node') return kindTexts[Kind]
  if (To === '') return 'checkRemoved'
  if (Kind === 'node')
    return To !== 'passing' ? 'stoppedResponding' : From === '' ? 'hasJoined' : 'respondsAgain'
  if (To === 'starting') return 'isStarting'
  if (To !== 'passing') return To === 'warning' ? 'gotWarning' : 'becameCritical'
  if (Status !== 'passing' || From === '') return 'checkPasses'
  return From === 'starting' ? 'hasStarted' : 'hasRecovered'
}
