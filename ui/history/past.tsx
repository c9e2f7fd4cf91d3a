/** How long a service, instance or node has had its status, and its last 24 hours. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import type { Timeline } from '../../sdk/src/gen/api.ts'
import { classes } from '../parts/classes.ts'
import { clusterNow } from '../parts/clock.ts'
import { dateOf, lengthOf, minuteOf, say } from '../parts/language.tsx'
import { toneOf } from '../parts/states.tsx'
import type { State } from '../parts/vocabulary.ts'
import { Axis } from './axis.tsx'

const slotMs = 15 * 60_000
/** Keyed by the letters of a strip. */
const words = {
  p: 'passing',
  w: 'warning',
  c: 'critical',
  m: 'inMaintenance',
  s: 'stateStarting',
  '-': 'noRecord',
} as const
const serviceWords = { ...words, w: 'stateDegraded', c: 'downOrGone' } as const
const phrases = {
  passing: 'passingFor',
  warning: 'warningFor',
  critical: 'criticalFor',
  maintenance: 'maintenanceFor',
  starting: 'startingFor',
  degraded: 'degradedFor',
  down: 'downFor',
  gone: 'goneFor',
  flapping: 'flappingFor',
} as const

/** “Critical for 12 min”. */
export function Since({ timeline }: { timeline: Timeline }): ComponentChildren {
  const { State: state, StateSince: since } = timeline
  return (
    <StateSince state={state} since={since} isExact={timeline.SinceIsExact || since !== timeline.Since} />
  )
}

/** The props are primitives, like those of `Strip`, so a response that changes other rows does not render it again. */
function StateSince({
  state,
  since,
  isExact,
}: {
  state: State
  since: string
  isExact: boolean
}): ComponentChildren {
  const began = new Date(since)
  const ms = clusterNow() - began.getTime()
  // “< 1 min” cannot be a lower bound.
  const length = isExact || ms >= 60_000 ? lengthOf(ms) : say('countMinutes', { count: 0 })
  return (
    <time
      class={`since is-${toneOf(state)[0]}`}
      dateTime={since}
      title={say('since', { time: dateOf(began) })}
    >
      {say(phrases[state], { time: isExact ? length : say('atLeast', { time: length }) })}
    </time>
  )
}

const nextSlot = (): number => Math.floor(clusterNow() / slotMs) + 1

/** Worse statuses are taller, so the strip does not depend on colour. */
function Strip({ letters, isOfService }: { letters: string; isOfService: boolean }): ComponentChildren {
  const firstSlot = nextSlot() - letters.length
  const runs = useMemo(() => {
    const timeAt = (place: number): string => minuteOf(new Date((firstSlot + place) * slotMs))
    return [...letters.matchAll(/(.)\1*/g)].map(({ 0: run, index }) => {
      const letter = run[0] as keyof typeof words
      const period = say('fromTo', { from: timeAt(index), to: timeAt(index + run.length) })
      const title = say('isNow', { name: period, state: say((isOfService ? serviceWords : words)[letter]) })
      return <i class={`is-${letter}`} title={title} style={{ '--share': run.length }} />
    })
  }, [letters, isOfService, firstSlot])
  return (
    <span
      class="strip"
      role="img"
      aria-label={say(/[cw]/.test(letters) ? 'dayWithFailures' : 'dayWithoutFailures')}
    >
      {runs}
    </span>
  )
}

interface PastProps {
  readonly timeline: Timeline | undefined
  /** Shown instead of “Passing for …” where that would mislead. */
  readonly caveat?: string | false | undefined
  readonly children?: ComponentChildren
}

/** The last columns of a row. Shows its children if there is no history. */
export function Past({ timeline, caveat, children }: PastProps): ComponentChildren {
  if (!timeline && !caveat) return children
  return (
    <span class="past">
      {caveat ? <span class="since is-w">{caveat}</span> : timeline && <Since timeline={timeline} />}
      {timeline && <Strip letters={timeline.Strip} isOfService={timeline.Node === ''} />}
    </span>
  )
}

/** A large version of the strip, for the top of a view. Its children follow the state. */
export function LastDay({
  timeline,
  caveat,
  isOutdated,
  children,
}: PastProps & { isOutdated: boolean }): ComponentChildren {
  if (!timeline) return null
  const to = nextSlot() * slotMs
  return (
    <div class={classes('card last-day', isOutdated && 'outdated')}>
      <p>
        {caveat ? <span class="since is-w">{caveat}</span> : <Since timeline={timeline} />}
        {children}
        <small>{say('last24Hours')}</small>
      </p>
      <Strip letters={timeline.Strip} isOfService={timeline.Node === ''} />
      <Axis from={to - timeline.Strip.length * slotMs} to={to} />
    </div>
  )
}
