/** The search and the status filter of a list. Both are in the URL, so that links and the back button show the same rows. */
import type { ComponentChildren } from 'preact'
import { parameter, setParameter } from './addresses.ts'
import { say, written } from './language.tsx'
import { StateMark, stateWord } from './states.tsx'
import { states, type State } from './vocabulary.ts'

/** These filters are always shown; the others only while they match something. */
const defaultStates = {
  checks: ['critical', 'warning', 'passing'],
  services: ['down', 'degraded', 'passing'],
}
/** Whose states the rows have. */
export type RowKind = keyof typeof defaultStates

/** Links from Consul filter services by check status. */
const ofStatus = new Map([
  ['critical', ['gone', 'down', 'flapping', 'degraded']],
  ['warning', ['degraded', 'warning']],
])

export const searchWords = (): string => parameter('search')

/** If none is selected, all rows are shown. */
export function selectedStates(kind: RowKind): State[] {
  const meant = parameter('status')
    .split(',')
    .flatMap((status) => {
      if (status === 'outdated') return 'warning'
      return (kind === 'services' && ofStatus.get(status)) || status
    })
  return states.filter((state) => meant.includes(state))
}

export interface Searchable<T> {
  /** The text that is searched. */
  readonly textOf: (item: T) => string
  /** Whether it matches for another reason than its text. */
  readonly isFound?: (item: T) => boolean
}

/** All words of the search must match. */
export function matching<T>(items: readonly T[], { textOf, isFound }: Searchable<T>): readonly T[] {
  const words = searchWords().toLowerCase().split(/\s+/).filter(Boolean)
  if (words.length === 0) return items
  return items.filter((item) => {
    const searched = textOf(item).toLowerCase()
    return words.every((word) => searched.includes(word)) || isFound?.(item)
  })
}

/** The key `/` focuses it. */
export function SearchField({
  label,
  onEnter = openOnlyRow,
}: {
  label: string
  onEnter?: () => void
}): ComponentChildren {
  return (
    <input
      class="search"
      type="search"
      placeholder={label}
      aria-label={label}
      aria-keyshortcuts="/"
      value={searchWords()}
      onKeyDown={({ key, isComposing }) => key === 'Enter' && !isComposing && onEnter()}
      onInput={(event) => setParameter('search', event.currentTarget.value)}
    />
  )
}

function openOnlyRow(): void {
  const [row, other] = document.querySelectorAll<HTMLElement>('.listing .row')
  if (!other) row?.click()
}

interface StateFilterProps {
  readonly kind: RowKind
  readonly counts: Readonly<Partial<Record<State, number>>>
  readonly children?: ComponentChildren
}

export function StateFilter({ kind, counts, children }: StateFilterProps): ComponentChildren {
  const selected = selectedStates(kind)
  const offered = states.filter(
    (state) => counts[state] || [...defaultStates[kind], ...selected].includes(state),
  )
  const toggle = (state: State): void => {
    const next = selected.includes(state) ? selected.filter((each) => each !== state) : [...selected, state]
    // For services, `warning` in the URL would also select the degraded ones.
    setParameter('status', kind === 'services' ? next.join().replace('warning', 'outdated') : next.join())
  }
  return (
    <div class="choices" role="group" aria-label={say('filter')}>
      {offered.map((state) => (
        <button
          key={state}
          aria-pressed={selected.includes(state)}
          class={counts[state] ? '' : 'none'}
          onClick={() => toggle(state)}
        >
          <StateMark state={state} label="" />
          {stateWord(state)} <small>{written(counts[state] ?? 0)}</small>
        </button>
      ))}
      {children}
    </div>
  )
}
