/** The cause of an incident in words. */
import type { ComponentChildren } from 'preact'
import type { Cause } from '../catalog/causes.ts'
import { lossOf } from '../catalog/service-health.tsx'
import { reason } from '../parts/health.tsx'
import { list, say, sentence, verbatim } from '../parts/language.tsx'
import { stateWord } from '../parts/states.tsx'
import type { Incident } from './incidents.ts'

const endOf = (name: string): ComponentChildren => (name === '*' ? [say('anyService')] : name)

export function titleOf({ name, subject, state }: Incident): ComponentChildren {
  switch (subject.kind) {
    case 'failure':
      return subject.failure.service
        ? sentence('serviceIs', { name, state: [stateWord(state)] })
        : sentence('needAttention', { what: name, count: 1 })
    case 'zone':
      return sentence(
        subject.of === 'nodes' && subject.count === subject.total ? 'zoneIsDown' : 'zoneFails',
        { name },
      )
    case 'host':
      return sentence('hostFails', { name })
    case 'upstream':
      return sentence('upstreamIsUnavailable', { name })
    case 'intention':
      if (subject.source === undefined) return sentence('callsToAreDenied', { name })
      return subject.source === '*'
        ? sentence('intentionDeniesTo', { name: endOf(name) })
        : sentence('intentionDeniesFromTo', { source: subject.source, name: endOf(name) })
  }
}

/** Names as many as fit in `lengthMax` characters, because more would push the cause off the screen of a phone. */
export function areDown(all: readonly string[], lengthMax: number): ComponentChildren {
  const shown = all
    .slice(0, lengthMax)
    .filter((_, at) => at === 0 || all.slice(0, at + 1).join(', ').length <= lengthMax)
    .map(verbatim)
  if (shown.length < all.length)
    return sentence('moreAreDown', { names: list(shown), count: all.length - shown.length })
  const last = shown.pop()
  return shown.length === 0
    ? sentence('isDown', { name: last })
    : sentence('areDown', { names: list(shown), last })
}

/** Why it fails, in a line. */
export function reasonOf({ isSilent, checks, timeline, state }: Cause): ComponentChildren {
  if (timeline?.Gone) return lossOf(timeline.Gone)
  if (isSilent) return say('notResponding')
  return checks.length === 0 && state === 'flapping' ? say('failsOften') : reason(checks)
}
