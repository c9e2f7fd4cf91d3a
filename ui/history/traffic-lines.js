/** Changes of intentions, entries and overrides, and restores, in words. */
import { entryLink, nodeLink, serviceLink, viewLink, withParameters } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say, sentence, verbatim } from '../parts/language.js'
import { facts, link, links, tokenOf } from './names.js'

/**
 * @import { TrafficChange } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Line } from './event-list.js'
 * @typedef {{ title: Child, about?: Child }} Words
 */

export const actionTexts = /** @type {const} */ ({
  created: 'wasCreated',
  changed: 'wasChanged',
  deleted: 'wasDeleted',
  expired: 'wasDeleted',
})

/** @param {TrafficChange} change @param {readonly TrafficChange[]} similar that it stands for @returns {Line} */
export function trafficLine(change, similar) {
  const { Kind, Author, Reason, To } = change
  const { title, about } = wordings[Kind](change, similar)
  const author = Author && sentence('byToken', { token: tokenOf(Author) })
  const isDrained = change.Fields[0] === 'Maintenance' && Kind === 'override' && To !== ''
  return {
    look: isDrained ? 'mark maintenance' : 'rerouted',
    title,
    // The author comes first, because phones truncate the line.
    detail: facts([author, about, Reason && Reason !== To && verbatim(Reason)]),
  }
}

const verdicts = /** @type {const} */ ({
  allow: 'callsWereAllowed',
  deny: 'callsWereDenied',
  'by-request': 'callsGotRules',
  '': 'intentionWasDeleted',
})

/** The services at one end of intentions. @param {readonly string[]} names */
function endOf(names) {
  const all = withParameters(viewLink('intentions'), { search: '*' })
  if (names.every((name) => name === '*')) return h('a', { href: all }, say('anyService'))
  return links(names, (name) => (name === '*' ? all : serviceLink(name)))
}

/** @param {string} from @param {string} to */
const values = (from, to) => (from !== to ? verbatim([from, to].filter(Boolean).join(' → ')) : undefined)

/** @type {Readonly<Record<TrafficChange['Kind'], (change: TrafficChange, similar: readonly TrafficChange[]) => Words>>} */
const wordings = {
  restore: () => ({ title: say('snapshotRestored'), about: say('restoreUndoes') }),

  intention(change, similar) {
    const sources = [change, ...similar].map(({ Source }) => Source)
    const ends = { source: endOf(sources), name: endOf([change.Name]) }
    return { title: sentence(verdicts[/** @type {keyof typeof verdicts} */ (change.To)], ends) }
  },

  entry({ Action, EntryKind, Name, Fields, From, To }) {
    const name = link(entryLink({ Kind: EntryKind, Name }), `${EntryKind}/${Name}`)
    const about = values(From, To) ?? (Fields.length > 0 && verbatim(Fields.join(', ')))
    return { title: sentence(actionTexts[Action], { name }), about }
  },

  override(change, similar) {
    const { Action, Name, ServiceID, Fields, From, To } = change
    const node = links(
      [change, ...similar].map((each) => each.Node),
      nodeLink,
    )
    const name = ServiceID ? sentence('serviceOnNode', { name: link(serviceLink(Name), Name), node }) : node
    const isWeight = Fields[0] === 'Weights'
    // The second weight only counts during a warning.
    const shown = (/** @type {string} */ value) => (isWeight ? value.replace(/\/.*/, '') : value)
    const isMaintenance = Fields[0] === 'Maintenance'
    const about = facts([
      ServiceID !== Name && similar.length === 0 && verbatim(ServiceID),
      isMaintenance ? To && verbatim(To) : !(isWeight && From === '') && values(shown(From), shown(To)),
      Action === 'expired' && say('timeRanOut'),
    ])
    return { title: sentence(overrideText(change), { name, weight: shown(To) }), about }
  },
}

/** @param {TrafficChange} change */
function overrideText({ Action, Fields: [part] }) {
  const isSet = Action === 'created' || Action === 'changed'
  if (part === 'Maintenance') return isSet ? 'maintenanceBegan' : 'maintenanceEnded'
  if (part === 'Weights') return isSet ? 'weightWasSet' : 'weightWasReset'
  if (part === 'Tags') return isSet ? 'tagsWereSet' : 'tagsWereReset'
  return isSet ? 'metaWasSet' : 'metaWasReset'
}
