/** The policies or roles of a record: the attached ones with their rules, and then the others. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { useLive } from '../data/live.ts'
import { accessLink } from '../parts/addresses.ts'
import { say, verbatim } from '../parts/language.tsx'
import type { RecordForm } from './fields.tsx'
import { IdentityList } from './identities.tsx'
import { kinds } from './kinds.ts'
import { LinkPicker } from './link-picker.tsx'
import { byName } from './link-search.ts'
import { DangerLabel } from './right-changes.tsx'
import { grantsEverything, type Linked } from './rights.ts'

type Field = 'Policies' | 'Roles'

const isIn = (links: readonly Linked[], { ID }: Linked): boolean => links.some((link) => link.ID === ID)

export function LinkFields({ form, field }: { form: RecordForm; field: Field }): ComponentChildren {
  const { list, texts } = field === 'Roles' ? kinds.roles : kinds.policies
  const all = useLive(list).value ?? []
  const [stored, chosen] = [form.stored?.[field] ?? [], form.record[field] ?? []]
  // A removed one stays until the form is saved, so that it does not look revoked.
  const shown = [...stored.toSorted(byName), ...chosen.filter((link) => !isIn(stored, link))]
  const toggle = ({ ID = '', Name = '' }: Linked): void =>
    form.change({
      [field]: isIn(chosen, { ID }) ? chosen.filter((link) => link.ID !== ID) : [...chosen, { ID, Name }],
    })
  if (all.length + shown.length === 0) return undefined
  return (
    <fieldset class="links">
      <legend>{say(texts.title)}</legend>
      <ul class="attached">
        {shown.length === 0 && <li class="empty">{say('noneAttached')}</li>}
        {shown.map((link) => (
          <Attached
            key={link.ID}
            field={field}
            link={all.find(({ ID }) => ID === link.ID) ?? link}
            isStored={isIn(stored, link)}
            isChosen={isIn(chosen, link)}
            onToggle={() => toggle(link)}
          />
        ))}
      </ul>
      <LinkPicker
        label={say(field === 'Roles' ? 'findRole' : 'findPolicy')}
        choices={all.filter((each) => !isIn(shown, each))}
        onPick={toggle}
      />
    </fieldset>
  )
}

interface AttachedProps {
  readonly field: Field
  readonly link: Linked
  readonly isStored: boolean
  readonly isChosen: boolean
  readonly onToggle: () => void
}

function Attached({ field, link, isStored, isChosen, onToggle }: AttachedProps): ComponentChildren {
  const [isOpen, setIsOpen] = useState(false)
  const action = say(isChosen ? 'removeIdentity' : 'keepRight')
  const toggle = (button: HTMLElement): void => {
    // This row is about to disappear.
    if (!isStored) button.closest('fieldset')?.querySelector('input')?.focus({ preventScroll: true })
    onToggle()
  }
  return (
    <li>
      <details onToggle={(event) => setIsOpen(event.currentTarget.open)}>
        <summary>
          <b>{isChosen ? verbatim(link.Name) : <s>{verbatim(link.Name)}</s>}</b>
          {grantsEverything(link) && <DangerLabel />}
          {isStored !== isChosen && (
            <span class="kind warning">{say(isChosen ? 'toAttach' : 'toDetach')}</span>
          )}
          {link.Description && <small>{verbatim(link.Description)}</small>}
        </summary>
        {isOpen && (
          <>
            {(field === 'Roles' ? link.Policies : [link])?.map((policy) => (
              <Rules key={policy.ID} policy={policy} />
            ))}
            <IdentityList record={link} />
          </>
        )}
      </details>
      <button
        type="button"
        aria-label={`${action} ${link.Name}`}
        onClick={(event) => toggle(event.currentTarget)}
      >
        {action}
      </button>
    </li>
  )
}

function Rules({ policy: { ID = '', Name } }: { policy: Linked }): ComponentChildren {
  // Blocking queries for several policies would take all of the browser's connections.
  const { value, isLoaded, error } = useLive(kinds.policies.read(ID), {
    isQuiet: true,
    isPolled: true,
    intervalMs: 10_000,
  })
  if (!value) return <p class="empty">{error || say(isLoaded ? 'noSuchPolicy' : 'loading')}</p>
  return (
    <>
      <small>
        {say('onePolicy')} <a href={accessLink('policies', ID)}>{verbatim(Name)}</a>
      </small>
      <pre tabIndex={0} aria-label={say('rules')} translate={false}>
        {value.Rules?.trim()}
      </pre>
    </>
  )
}
