/** Displays health as a colour, a shape and a word, so that it does not depend on any one of them. */
import type { ComponentChildren } from 'preact'
import { duration, say, sentence, verbatim } from './language.tsx'
import { StateMark, toneOf } from './states.tsx'
import { isMaintenance, rankOf, states } from './vocabulary.ts'
import type { Check, Timeline } from '../../sdk/src/gen/api.ts'
import type { State } from './vocabulary.ts'
import type { Counts } from './counts.ts'

export function HealthBar({
  counts,
}: {
  counts: Readonly<Partial<Record<State, number>>>
}): ComponentChildren {
  return (
    <span class="bar" aria-hidden="true">
      {states
        .filter((state) => counts[state])
        .map((state) => (
          <i key={state} class={toneOf(state)} style={{ '--share': counts[state] }} />
        ))}
    </span>
  )
}

/** `2 critical, 1 warning`. */
export function inWords(counts: Counts) {
  const { passing, warning, critical } = counts
  if (passing + warning + critical === 0) return say('noChecks')
  const bad = [
    critical > 0 && say('countCritical', { count: critical }),
    warning > 0 && say('countWarning', { count: warning }),
  ].filter(Boolean)
  return bad.length > 0 ? bad.join(say('comma')) : say(passing === 1 ? 'passing' : 'allPassing')
}

interface CheckListProps {
  readonly checks: readonly Check[]
  readonly buttonsOf?: ((check: Check) => ComponentChildren) | undefined
  /** Knows which checks have had no result yet. */
  readonly timeline?: Timeline | undefined
}

/** Critical checks come first and are expanded. */
export function CheckList({ checks, buttonsOf, timeline }: CheckListProps): ComponentChildren {
  const starting = timeline?.Checks?.filter(({ Status }) => Status === 'starting').map(
    ({ CheckID }) => CheckID,
  )
  const stateOf = (check: Check) => {
    if (isMaintenance(check)) return 'maintenance'
    return check.Status === 'critical' && starting?.includes(check.CheckID) ? 'starting' : check.Status
  }
  const sorted = checks.toSorted((a, b) => rankOf(stateOf(a)) - rankOf(stateOf(b)))
  return (
    <div class="checks">
      {sorted.map((check) => (
        <details key={`${check.Node} ${check.CheckID}`} open={check.Status !== 'passing'}>
          <summary>
            <StateMark state={stateOf(check)} />
            <b>{verbatim(check.Name)}</b>
            <small translate={false}>{factsOf(check)}</small>
          </summary>
          {check.Notes !== '' && <p>{verbatim(check.Notes)}</p>}
          {(check.Output !== '' || check.Notes === '') && <Output text={check.Output} />}
          {buttonsOf?.(check)}
        </details>
      ))}
    </div>
  )
}

const factsOf = ({ Type, Interval, CheckID }: Check): string =>
  [Type, Interval && say('everyInterval', { interval: duration(Interval) }), CheckID]
    .filter(Boolean)
    .join(' · ')

/** Strips the terminal colour codes that scripts write. */
export const withoutColours = (text: string) => text.replaceAll(/\p{Cc}\[[\d;]*m/gu, '')

/** Long output can be scrolled with the keyboard. */
function Output({ text }: { text: string }): ComponentChildren {
  if (!text) return <p class="empty">{say('noOutput')}</p>
  return (
    <pre tabIndex={0} translate={false} dir="auto">
      {withoutColours(text)}
    </pre>
  )
}

/**
 * A one-line summary of the worst failing check and its output.
 * @param checks worst first
 */
export function reason(checks: readonly Check[]) {
  const [first] = checks
  if (!first) return []
  // The same check on other instances adds no information.
  const count = new Set(checks.map(({ Name }) => Name)).size - 1
  const [line = ''] = withoutColours(first.Output || first.Notes)
    .trim()
    .split('\n')
  return [
    line === '' ? verbatim(first.Name) : sentence('isNow', { name: first.Name, state: verbatim(line) }),
    count > 0 && [' · ', say('otherChecks', { count })],
  ]
}
