/** The cause of an incident in words. */
import type { ComponentChildren } from 'preact'
import type { Cause } from '../catalog/causes.ts'
import { lossOf } from '../catalog/service-health.tsx'
import { firstFew } from '../history/names.tsx'
import { reason } from '../parts/health.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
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

export const areDown = (names: readonly string[], namesMax?: number): ComponentChildren =>
  sentence(names.length === 1 ? 'isDown' : 'areDown', { names: firstFew(names, verbatim, namesMax) })

/** Why it fails, in a line. */
export function reasonOf({ isSilent, checks, timeline, state }: Cause): ComponentChildren {
  if (timeline?.Gone) return lossOf(timeline.Gone)
  if (isSilent) return say('notResponding')
  return checks.length === 0 && state === 'flapping' ? say('failsOften') : reason(checks)
}
