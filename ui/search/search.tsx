/** The dialog of the global search. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { list, say, sentence, written } from '../parts/language.tsx'
import { useMounted } from '../parts/mount.ts'
import { navigate } from '../parts/navigation.ts'
import { useResults, type ResultGroup } from './results.tsx'

export function SearchDialog({ onClose }: { onClose: () => void }): ComponentChildren {
  const [search, setSearch] = useState('')
  const [chosen, setChosen] = useState(0)
  const show = useMounted<HTMLDialogElement>((dialog) => dialog.showModal())
  const groups = useResults(search)
  const options = groups.flatMap((group) => group.options)
  const option = options[chosen]
  // An Enter that follows the typing at once waits for the results. Instances come last, and outrank nothing.
  const [isEntered, setIsEntered] = useState(false)
  const isPending = groups.some(
    ({ title, status }) => status === 'pending' && (title !== 'instances' || !option),
  )
  useLayoutEffect(() => {
    if (!isEntered || isPending) return
    setIsEntered(false)
    if (option) navigate(option.href)
  }, [isEntered, isPending])
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key]
    if (step === undefined || event.isComposing) return
    event.preventDefault()
    if (step === 0) return option && chosen > 0 ? navigate(option.href) : setIsEntered(true)
    if (!option) return
    const next = (chosen + step + options.length) % options.length
    document.getElementById(`match-${next}`)?.scrollIntoView({ block: 'nearest' })
    setChosen(next)
  }
  return (
    <dialog
      ref={show}
      class="finder"
      aria-label={say('searchAll')}
      onClose={onClose}
      // The backdrop belongs to the dialog itself.
      onClick={({ target, currentTarget }) => target === currentTarget && currentTarget.close()}
    >
      <input
        type="text"
        role="combobox"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        placeholder={say('searchAll')}
        aria-label={say('searchAll')}
        aria-controls="matches"
        aria-expanded={options.length > 0}
        aria-activedescendant={options.length > 0 ? `match-${chosen}` : undefined}
        onKeyDown={onKeyDown}
        onInput={(event) => {
          setSearch(event.currentTarget.value.trim())
          setChosen(0)
          setIsEntered(false)
        }}
      />
      <Matches groups={groups.filter(({ count }) => count > 0)} chosen={chosen} />
      <p class="hint" aria-live="polite">
        {hintOf(groups, search)}
      </p>
    </dialog>
  )
}

function Matches({ groups, chosen }: { groups: readonly ResultGroup[]; chosen: number }): ComponentChildren {
  const all = groups.flatMap(({ options }) => options)
  return (
    <div id="matches" role="listbox" tabIndex={-1} aria-label={say('searchAll')} hidden={all.length === 0}>
      {groups.map(({ title, count, options }) => (
        <div key={title} role="group" aria-label={say(title)}>
          <p class="day" aria-hidden="true">
            {say(title)} <small>{written(count)}</small>
          </p>
          {options.map((option) => (
            <a
              id={`match-${all.indexOf(option)}`}
              href={option.href}
              role="option"
              tabIndex={-1}
              aria-selected={option === all[chosen]}
            >
              {option.content}
            </a>
          ))}
        </div>
      ))}
    </div>
  )
}

function hintOf(groups: readonly ResultGroup[], words: string): ComponentChildren {
  const { pending = [], failed } = Object.groupBy(groups, ({ status }) => status)
  if (pending.some(({ title }) => title !== 'instances')) return say('loading')
  if (failed) return sentence('notSearched', { names: list(failed.map(({ title }) => say(title))) })
  if (words === '' || groups.some(({ count }) => count > 0)) return say('searchHint')
  return pending.length > 0 ? say('loading') : sentence('nothingFound', { words })
}
