/** Instances of services: a line each, with their checks and metadata on demand. */
import { lastKnownPast, past } from '../history/timelines.js'
import { countChecks, worst } from '../parts/counts.ts'
import { h } from '../parts/dom.js'
import { checkList, reason } from '../parts/health.js'
import { copyButton } from '../parts/files.js'
import { say, sentence, verbatim } from '../parts/language.js'
import { rowMark, stateWord, toneOf } from '../parts/states.js'
import { isInDoubt, isMaintenance } from '../parts/vocabulary.ts'
import { worstChecksFirst } from './causes.js'
import { maintenanceButtons } from './maintenance.js'
import { protectedMark } from './protection.js'
import { originOf } from './origin.js'
import { targetOf } from './overrides.js'
import { runButton } from './run-check.js'
import { shortTagList, tagList } from './tags.js'

/**
 * @import { Check, Instance } from '../answers.d.ts'
 * @import { Timelines } from '../history/timelines.js'
 * @import { Actions } from '../parts/actions.js'
 * @import { Child } from '../parts/dom.js'
 * @import { Overrides } from './overrides.js'
 * @import { Traffic } from './traffic.js'
 */

/** @param {Instance} instance */
export const statusOfInstance = ({ Checks }) => worst(countChecks(Checks))

/** @param {Pick<Instance, 'Node' | 'Service'>} instance */
export function addressOf({ Node: node, Service: { Address: address, Port: port } }) {
  return `${address || node.Address}${port ? `:${port}` : ''}`
}

/** Returns the text that a search matches against. @param {Instance} instance */
export function textOfInstance(instance) {
  const { Node: node, Service: service } = instance
  const meta = Object.entries(service.Meta ?? {}).map(([name, value]) => `${name}=${value}`)
  return [
    service.Service,
    service.ID,
    addressOf(instance),
    node.Node,
    node.Address,
    ...(service.Tags ?? []),
    ...(service.Ports ?? []).map(({ Name, Port }) => `${Name}:${Port}`),
    ...meta,
  ].join(' ')
}

/** Draws instances with their actions, and tracks which ones are expanded. */
export class InstanceRows {
  /** @type {Set<string>} */
  #open = new Set()
  #redraw
  #actions
  #overrides

  /** @param {() => void} redraw @param {Actions} actions @param {Overrides} overrides */
  constructor(redraw, actions, overrides) {
    this.#overrides = overrides
    this.#redraw = redraw
    this.#actions = actions
  }

  /**
   * @param {Instance} instance
   * @param {{ title: Child, tags: readonly string[], timelines: Timelines, traffic?: Traffic, isOnNode?: boolean, isOutdated: boolean }} about
   *   `isOnNode`: the view already says why the node fails
   */
  draw(instance, { title, tags, timelines, traffic, isOnNode = false, isOutdated }) {
    const { Node: node, Service: service, Checks: checks } = instance
    const key = `${node.Node} ${service.ID}`
    const timeline = timelines.ofInstance(instance)
    const state = timelines.stateOfInstance(instance)
    const failing = checks.filter(({ Status, ServiceID }) => Status !== 'passing' && (ServiceID || !isOnNode))
    const explaining = state === 'maintenance' ? failing.filter(isMaintenance) : worstChecksFirst(failing)
    const override = this.#overrides.of(targetOf(node.Node, service))
    const isDoubtful = isInDoubt(state, isOutdated)
    const isOpen = this.#open.has(key)
    const toggle = () => this.#toggle(key)
    return h(
      'li',
      { key, class: isOutdated && 'outdated' },
      h(
        'div.row.cells.foldable',
        // The whole line is a large target for the mouse; the button is for everyone else.
        { onclick: ({ target }) => !target.closest('a, button') && toggle() },
        rowMark(state, isDoubtful),
        h('span.name', title, instance.Protected === true && protectedMark(), originOf(service.Meta)),
        h('span.about', shortTagList(tags)),
        h(
          'span.amount',
          checks.length === 0 && h('span.unknown', say('noChecks')),
          traffic?.shareOf(instance),
          !!override && state !== 'maintenance' && h('span.overridden', say('overridden')),
        ),
        (isDoubtful ? lastKnownPast(timeline) : past(timeline)) ??
          h('span.past.word', { class: toneOf(state) }, checks.length > 0 && stateWord(state)),
        h('button.fold', {
          'aria-expanded': String(isOpen),
          'aria-label': say('detailsOf', { name: service.ID }),
          onclick: toggle,
        }),
        h('span.why', state === 'starting' ? say('noResultYet') : whyOf(explaining)),
      ),
      isOpen &&
        h(
          'div.inside',
          checkList(checks, (check) => runButton(check, this.#actions, this.#redraw), timeline),
          tagList(service.Tags),
          portList(service),
          labels(service.Meta),
          this.#overrides.draw(override),
          h(
            'span.actions',
            copyButton(addressOf(instance), this.#redraw, say('copyAddress')),
            traffic?.weightButton(instance),
            maintenanceButtons({ node: node.Node, service, checks }, this.#actions, this.#overrides),
          ),
        ),
    )
  }

  /** @param {string} key */
  #toggle(key) {
    if (!this.#open.delete(key)) this.#open.add(key)
    this.#redraw()
  }
}

/** @param {readonly Check[]} checks worst first */
function whyOf(checks) {
  const [first] = checks
  return first?.ServiceID === ''
    ? sentence('onNode', { node: first.Node, reason: reason(checks) })
    : reason(checks)
}

/** @param {Instance['Service']} service */
function portList({ Ports: ports }) {
  if (!ports) return false
  const entries = ports.map(({ Name: name, Port: port, Default: isDefault }) =>
    h(
      'div',
      { key: name },
      h('dt', sentence('namedPort', { name: verbatim(name) })),
      h('dd', isDefault ? say('defaultPort', { port: String(port) }) : String(port)),
    ),
  )
  return h('dl.labels', entries)
}

/** @param {Readonly<Record<string, string>> | null} meta */
export function labels(meta) {
  const entries = Object.entries(meta ?? {}).filter(([, value]) => value !== '')
  if (entries.length === 0) return false
  return h(
    'dl.labels',
    entries.map(([name, value]) =>
      h('div', { key: name }, h('dt', verbatim(name)), h('dd', verbatim(value))),
    ),
  )
}
