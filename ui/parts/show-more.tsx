import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { focusIn } from './focus.ts'
import { say } from './language.tsx'

/** The first items of a list, and the button that shows more of them. Render it right after the list. */
export function useFirst<T>(
  items: readonly T[],
  initially: number,
): [shown: readonly T[], button: ComponentChildren] {
  const [shownMax, setShownMax] = useState(initially)
  const count = items.length - shownMax
  const showMore = (button: HTMLElement): void => {
    const list = button.previousElementSibling
    const last = (list?.querySelector(':scope > table > tbody') ?? list)?.lastElementChild
    setShownMax(shownMax + Math.max(100, 5 * initially))
    requestAnimationFrame(() => focusIn(last?.nextElementSibling))
  }
  return [
    items.slice(0, shownMax),
    count > 0 && (
      <button class="further" onClick={(event) => showMore(event.currentTarget)}>
        {say('showMore', { count })}
      </button>
    ),
  ]
}
