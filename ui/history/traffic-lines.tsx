/** Changes of intentions, entries and overrides, and restores, in words. */
import type { ComponentChildren } from 'preact'
import type { TrafficChange } from '../../sdk/src/gen/api.ts'
import { entryLink, nodeLink, serviceLink, viewLink, withParameters } from '../parts/addresses.ts'
import { say, sentence, verbatim } from '../parts/language.tsx'
import type { TextId } from '../texts/types.ts'
import type { Line } from './event-list.tsx'
import { facts, link, links, tokenOf } from './names.tsx'

interface Words {
  readonly title: ComponentChildren
  readonly about?: ComponentChildren
}

export const actionTexts = {
  created: 'wasCreated',
  changed: 'wasChanged',
  deleted: 'wasDeleted',
  expired: 'wasDeleted',
} as const

/** @param similar the other changes that the line stands for */
export function trafficLine(change: TrafficChange, similar: readonly TrafficChange[]): Line {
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

export function trafficTextOf(change: TrafficChange): TextId {
  const { Kind, Action, To } = change
  if (Kind === 'restore') return 'snapshotRestored'
  if (Kind === 'intention') return verdicts[To as keyof typeof verdicts]
  return Kind === 'entry' ? actionTexts[Action] : overrideText(change)
}

const verdicts = {
  allow: 'callsWereAllowed',
  deny: 'callsWereDenied',
  'by-request': 'callsGotRules',
  '': 'intentionWasDeleted',
} as const

/** The services at one end of intentions. */
function endOf(names: readonly string[]): ComponentChildren {
  const all = withParameters(viewLink('intentions'), { search: '*' })
  if (names.every((name) => name === '*')) return <a href={all}>{say('anyService')}</a>
  return links(names, (name) => (name === '*' ? all : serviceLink(name)))
}

const values = (from: string, to: string): ComponentChildren =>
  from !== to ? verbatim([from, to].filter(Boolean).join(' → ')) : undefined

const wordings: Readonly<
  Record<TrafficChange['Kind'], (change: TrafficChange, similar: readonly TrafficChange[]) => Words>
> = {
  restore: () => ({ title: say('snapshotRestored'), about: say('restoreUndoes') }),

  intention(change, similar) {
    const sources = [change, ...similar].map(({ Source }) => Source)
    const ends = { source: endOf(sources), name: endOf([change.Name]) }
    return { title: sentence(verdicts[change.To as keyof typeof verdicts], ends) }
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
    const shown = (value: string) => (isWeight ? value.replace(/\/.*/, '') : value)
    const isMaintenance = Fields[0] === 'Maintenance'
    const about = facts([
      ServiceID !== Name && similar.length === 0 && verbatim(ServiceID),
      isMaintenance ? To && verbatim(To) : !(isWeight && From === '') && values(shown(From), shown(To)),
      Action === 'expired' && say('timeRanOut'),
    ])
    return { title: sentence(overrideText(change), { name, weight: shown(To) }), about }
  },
}

function overrideText({ Action, Fields: [part] }: TrafficChange) {
  const isSet = Action === 'created' || Action === 'changed'
  if (part === 'Maintenance') return isSet ? 'maintenanceBegan' : 'maintenanceEnded'
  if (part === 'Weights') return isSet ? 'weightWasSet' : 'weightWasReset'
  if (part === 'Tags') return isSet ? 'tagsWereSet' : 'tagsWereReset'
  return isSet ? 'metaWasSet' : 'metaWasReset'
}
