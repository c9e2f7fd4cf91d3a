/** A list with search, from which one click adds a policy or role. However long, it is one stop for the Tab key. */
import type { ComponentChildren } from 'preact'
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { matching } from './link-search.ts'
import { DangerLabel } from './right-changes.tsx'
import { grantsEverything, type Linked } from './rights.ts'

interface Props {
  readonly label: string
  readonly choices: readonly Linked[]
  readonly onPick: (choice: Linked) => void
}

export function LinkPicker({ label, choices, onPick }: Props): ComponentChildren {
  const id = useId()
  const list = useRef<HTMLUListElement>(null)
  const [search, setSearch] = useState('')
  // Not a position, which a live update or a second Enter would pass on to another policy.
  const [activeId, setActiveId] = useState<string>()
  const matches = matching(choices, search)
  const at = matches.findIndex(({ ID }) => ID === activeId)
  useLayoutEffect(() => {
    list.current?.children[at]?.scrollIntoView({ block: 'nearest' })
  }, [activeId])
  const find = (text: string): void => {
    setSearch(text)
    setActiveId(text.trim() === '' ? undefined : matching(choices, text)[0]?.ID)
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.isComposing || !['ArrowDown', 'ArrowUp', 'Enter'].includes(event.key)) return
    // Enter would submit the form.
    event.preventDefault()
    if (event.key !== 'Enter')
      return setActiveId(matches[at + (event.key === 'ArrowUp' ? -1 : 1)]?.ID ?? activeId)
    if (!matches[at]) return
    onPick(matches[at])
    find('')
  }
  return (
    <div class="picker">
      <input
        type="text"
        role="combobox"
        aria-label={label}
        aria-controls={id}
        aria-expanded={matches.length > 0}
        aria-activedescendant={at < 0 ? undefined : `${id}-${at}`}
        placeholder={label}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        value={search}
        onInput={(event) => find(event.currentTarget.value)}
        onKeyDown={onKeyDown}
      />
      <ul ref={list} id={id} role="listbox" aria-label={label} tabIndex={-1} hidden={matches.length === 0}>
        {matches.map((choice, place) => (
          <Choice
            key={choice.ID}
            id={`${id}-${place}`}
            choice={choice}
            isActive={place === at}
            onPick={onPick}
          />
        ))}
      </ul>
      {matches.length === 0 && (
        <p class="empty">
          {choices.length === 0
            ? say('nothingToAdd')
            : sentence('noMatch', { words: search, count: choices.length })}
        </p>
      )}
    </div>
  )
}

interface ChoiceProps extends Pick<Props, 'onPick'> {
  readonly id: string
  readonly choice: Linked
  readonly isActive: boolean
}

function Choice({ id, choice, isActive, onPick }: ChoiceProps): ComponentChildren {
  // The next row moves under the pointer, so a double click would grant that one too.
  const onClick = ({ detail: clicks }: MouseEvent): void => {
    if (clicks <= 1) onPick(choice)
  }
  return (
    <li id={id} role="option" aria-selected={isActive} onClick={onClick}>
      {verbatim(choice.Name)} {grantsEverything(choice) && <DangerLabel />}
      <small>{verbatim(choice.Description)}</small>
    </li>
  )
}
