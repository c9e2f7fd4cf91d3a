import type { ComponentChildren } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { parameter, setParameter } from './addresses.ts'
import {
  StateFilter,
  matching,
  searchWords,
  selectedStates,
  type RowKind,
  type Searchable,
} from './filters.tsx'
import { focusIn } from './focus.ts'
import { say, sentence } from './language.tsx'
import { hasAccessControl } from './self.ts'
import { useSteadyRows } from './steady-rows.ts'
import { LoginLink, Omissions, type Responses } from './visibility.tsx'
import { countStates, rankOf, type State } from './vocabulary.ts'

/** Rows shown initially. More appear on request, or after a better search. */
const rowsAtOnce = 100
const { compare } = new Intl.Collator(undefined, { numeric: true })

export interface ListingProps<T> extends Searchable<T> {
  readonly items: readonly T[]
  /** Those that the items come from. The list says so if they may lack some. */
  readonly responses: Responses
  /** Says that in other words. */
  readonly hidden?: ComponentChildren
  readonly kind?: RowKind
  /** Renders a list item with a key. */
  readonly row: (item: T) => ComponentChildren
  /** Without it, the user cannot filter by status. */
  readonly statusOf?: (item: T) => State
  /** Among items with the same status, the highest comes first. */
  readonly severityOf?: (item: T) => number
  /** Identifies an item across updates; by default, its name or its text does. */
  readonly idOf?: (item: T) => string
  /** To sort by name; without it, the order stays. */
  readonly nameOf?: (item: T) => string
}

/** A list that follows the search, the filter and the order in the URL. */
export function Listing<T>(props: ListingProps<T>): ComponentChildren {
  const { items, kind = 'checks', row, statusOf, nameOf } = props
  const [rowsMax, setRowsMax] = useState(rowsAtOnce)
  const matches = matching(useSorted(props), props)
  if (items.length === 0)
    return (
      <div class="empty unseen">
        <p>{say('nothingVisible')}</p>
        {hasAccessControl() && <LoginLink class="button" />}
      </div>
    )
  const selected = selectedStates(kind)
  const found =
    statusOf && selected.length > 0 ? matches.filter((item) => selected.includes(statusOf(item))) : matches
  const [words, count] = [searchWords().trim(), items.length]
  const showMore = (button: HTMLElement): void => {
    const last = button.previousElementSibling?.lastElementChild
    setRowsMax(rowsMax + rowsAtOnce * 5)
    requestAnimationFrame(() => focusIn(last?.nextElementSibling))
  }
  return (
    <>
      {statusOf && (
        <StateFilter kind={kind} counts={countStates(matches, statusOf)}>
          {nameOf && <OrderSelect />}
        </StateFilter>
      )}
      {found.length === 0 ? (
        <p class="empty">
          {words === '' ? say('noneWithStatus', { count }) : sentence('noMatch', { words, count })}
        </p>
      ) : (
        <div class="listing">
          <ul class="rows">{found.slice(0, rowsMax).map((item) => row(item))}</ul>
          {found.length > rowsMax && (
            <button onClick={(event) => showMore(event.currentTarget)}>
              {say('showMore', { count: found.length - rowsMax })}
            </button>
          )}
        </div>
      )}
      <Omissions responses={props.responses}>{props.hidden}</Omissions>
    </>
  )
}

function OrderSelect(): ComponentChildren {
  return (
    <select
      aria-label={say('order')}
      value={parameter('sort') === 'name' ? 'name' : ''}
      onChange={(event) => setParameter('sort', event.currentTarget.value)}
    >
      <option value="">{say('byStatus')}</option>
      <option value="name">{say('byName')}</option>
    </select>
  )
}

/** Sorts only when the items or their statuses change, not after each keystroke of a search. */
function useSorted<T>({
  items,
  statusOf,
  nameOf,
  textOf,
  idOf = nameOf ?? textOf,
  severityOf = () => 0,
}: ListingProps<T>): readonly T[] {
  const isByName = parameter('sort') === 'name' || !statusOf
  const sorted = useMemo(() => {
    if (!nameOf) return items
    const byName = items.toSorted((a, b) => compare(nameOf(a), nameOf(b)))
    return isByName
      ? byName
      : byName.sort((a, b) => rankOf(statusOf(a)) - rankOf(statusOf(b)) || severityOf(b) - severityOf(a))
  }, [items, isByName || items.map(statusOf).join()])
  return inPlaces(sorted, useSteadyRows(sorted, isByName), idOf)
}

/** The newest items, in their previous positions. New items follow. */
function inPlaces<T>(newest: readonly T[], shown: readonly T[], nameOf: (item: T) => string): readonly T[] {
  if (newest === shown) return newest
  const byName = Map.groupBy(newest, nameOf)
  const known = shown.flatMap((item) => byName.get(nameOf(item))?.shift() ?? [])
  return [...known, ...[...byName.values()].flat()]
}
