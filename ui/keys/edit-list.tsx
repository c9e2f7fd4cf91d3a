/** Keys with their contents before and after. Values are folded, because many are secrets. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { areEqual, textOf, type Content } from '../../src/key-plan/content.ts'
import { actionOf, type Edit } from '../../src/key-plan/plan.ts'
import { duration, say, verbatim } from '../parts/language.tsx'
import { useFirst } from '../parts/show-more.tsx'
import type { TextWith } from '../texts/types.ts'
import { DifferenceView } from './difference-view.tsx'

interface RowProps {
  readonly labelOf: (edit: Edit) => ComponentChildren
  /** Is left out of the names. */
  readonly folder?: string
  readonly startsOpen?: boolean
  /** Stands before the name. */
  readonly controlOf?: (edit: Edit) => ComponentChildren
  /** The missing side may only be hidden. */
  readonly isUnsure?: (edit: Edit) => boolean
}

export function EditList({ edits, ...rest }: RowProps & { edits: readonly Edit[] }): ComponentChildren {
  const [shown, more] = useFirst(edits, 50)
  if (edits.length === 0) return undefined
  return (
    <>
      <ul class="rows edits">
        {shown.map((edit) => (
          <EditRow key={edit.key} edit={edit} {...rest} />
        ))}
      </ul>
      {more}
    </>
  )
}

const signs = { create: '+', change: '~', delete: '−', unsure: '?' }

function EditRow(props: RowProps & { edit: Edit }): ComponentChildren {
  const { edit, labelOf, folder = '', startsOpen = false, controlOf, isUnsure } = props
  const [isOpen, setIsOpen] = useState(startsOpen)
  const kind = isUnsure?.(edit) ? 'unsure' : actionOf(edit)
  return (
    <li>
      {controlOf?.(edit)}
      <details open={startsOpen} onToggle={(event) => setIsOpen(event.currentTarget.open)}>
        <summary>
          <i class={`sign ${kind}`} aria-hidden="true">
            {signs[kind]}
          </i>
          <b>{verbatim(edit.key.slice(folder.length))}</b> <small>{labelOf(edit)}</small>
        </summary>
        {isOpen && (kind === 'unsure' ? <OneSide edit={edit} /> : <BothSides edit={edit} />)}
      </details>
    </li>
  )
}

function OneSide({ edit: { before, after } }: { edit: Edit }): ComponentChildren {
  const text = textOf(((before ?? after) as Content).value)
  if (!text) return <p class="empty">{say(text === '' ? 'emptyValue' : 'valueIsNotText')}</p>
  return (
    <pre tabIndex={0} aria-label={say('value')} translate={false}>
      {text}
    </pre>
  )
}

function BothSides({ edit }: { edit: Edit }): ComponentChildren {
  const { before, after } = edit
  const from = before?.flags ?? '0'
  return (
    <>
      <Values edit={edit} />
      {after && after.flags !== from && <p class="empty">{say('flagsChanged', { from, to: after.flags })}</p>}
      {after?.expire && <p class="empty">{say('keyExpires', { time: duration(after.expire) })}</p>}
      {before?.expire && after && !after.expire && <p class="empty">{say('expiryEnds')}</p>}
    </>
  )
}

function Values({ edit: { before, after } }: { edit: Edit }): ComponentChildren {
  if (before && after && areEqual(before.value, after.value)) return <p class="empty">{say('sameValue')}</p>
  const [old, text] = [before, after].map((side) => (side ? textOf(side.value) : ''))
  if (old === undefined || text === undefined) {
    const sizes = [before, after].flatMap((side) =>
      side ? say('countBytes', { count: side.value.length }) : [],
    )
    return (
      <p class="empty">
        {say('valueIsNotText')} {sizes.join(' → ')}
      </p>
    )
  }
  if (old === text) return <p class="empty">{say('emptyValue')}</p>
  return <DifferenceView before={old || undefined} after={text || undefined} />
}

const reasons = {
  locked: 'locked',
  expiring: 'isExpiring',
  changed: 'wasChangedAgain',
  'already-reverted': 'isAlreadyUndone',
} as const satisfies Record<string, TextWith>

export interface SkippedKey {
  readonly key: string
  readonly reason: keyof typeof reasons
}

export function SkippedKeys({ keys }: { keys: readonly SkippedKey[] }): ComponentChildren {
  const [shown, more] = useFirst(keys, 5)
  if (keys.length === 0) return undefined
  return (
    <div class="notice warning of-keys">
      <b>{say('keysSkipped', { count: keys.length })}</b>
      <ul>
        {shown.map(({ key, reason }) => (
          <li key={key}>
            {verbatim(key)} · {say(reasons[reason])}
          </li>
        ))}
      </ul>
      {more}
    </div>
  )
}
