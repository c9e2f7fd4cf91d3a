/** Finds events by their names, and by the words of their rows in the page's language. */
import { wordingOf } from '../parts/language.tsx'
import type { TextId } from '../texts/types.ts'
import { textIdOf } from './event-list.tsx'
import { textOf, type Event } from './events.ts'

/** For each word that the servers know, the texts of the rows that have it. */
const textsByTerm: Readonly<Record<string, readonly TextId[]>> = {
  critical: ['becameCritical', 'stoppedResponding'],
  warning: ['gotWarning'],
  passing: ['hasRecovered', 'checkPasses', 'hasStarted', 'respondsAgain', 'hasJoined'],
  starting: ['isStarting'],
  check: ['checkRemoved'],
  maintenance: ['maintenanceBegan', 'maintenanceEnded'],
  registration: ['wasRegistered'],
  deregistration: ['wasDeregistered', 'wasStopped', 'hasCrashed', 'leftFailing', 'leftWithNode'],
  gone: ['isGone'],
  dismissal: ['wasDismissed'],
  flapping: ['beganToFlap'],
  steady: ['stoppedFlapping'],
  created: ['wasCreated'],
  changed: ['wasChanged'],
  deleted: ['wasDeleted'],
  intention: ['callsWereAllowed', 'callsWereDenied', 'callsGotRules', 'intentionWasDeleted'],
  override: ['weightWasSet', 'weightWasReset', 'tagsWereSet', 'tagsWereReset', 'metaWasSet', 'metaWasReset'],
  restore: ['snapshotRestored'],
}

export const searchableText = (event: Event): string => `${textOf(event)} ${wordingOf(textIdOf(event))}`

/** The parameter with which the servers return at least the events whose `searchableText` has all these words. */
export function serverSearchOf(words: string): string {
  const termsOf = (word: string): string[] =>
    Object.keys(textsByTerm).filter((term) =>
      textsByTerm[term]?.some((id) => wordingOf(id).toLowerCase().includes(word)),
    )
  const all = words.toLowerCase().split(/\s/).filter(Boolean)
  return all.map((word) => [...new Set([word, ...termsOf(word)])].join('|')).join(' ')
}
