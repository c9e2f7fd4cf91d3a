/** Edits or creates a key. It overwrites only the version that the user has seen. */
import type { ComponentChildren } from 'preact'
import { send } from '../data/client.ts'
import { request } from '../data/request.ts'
import { withNamespace } from '../namespaces/label.tsx'
import type { Actions } from '../parts/actions.tsx'
import { ResumedDraft } from '../parts/draft-notices.tsx'
import { say } from '../parts/language.tsx'
import { navigate } from '../parts/navigation.ts'
import { draftSlot, isUnsaved, type Draft, type DraftSlot } from './drafts.ts'
import {
  Changes,
  CodeField,
  FaultNotice,
  FormatSelect,
  useSyntaxFault,
  type FormatChoice,
} from './editor.tsx'
import { canTidy, tidied, type Format } from './formats.ts'
import { parentLink } from './parents.tsx'
import { contentsOf, editableText, type KeyRecord } from './value.tsx'

const blank: Draft = { text: '', begunWith: '', base: 0, state: 'open' }

interface KeyEditorProps {
  readonly name: string
  readonly record: KeyRecord | undefined
  readonly draft: Draft | undefined
  readonly choice: FormatChoice
  readonly actions: Actions
  readonly isFocused: boolean
}

export function KeyEditor(props: KeyEditorProps): ComponentChildren {
  const { name, record, draft = blank, choice, actions, isFocused } = props
  const { format } = choice
  const slot = draftSlot(name)
  const fault = useSyntaxFault(format, draft.text)
  const index = record?.ModifyIndex ?? 0
  const hasConflict = draft.state === 'open' && draft.base !== index
  const submit = (): void => void actions.run(() => save(name, record))
  const edit = (next: Draft | undefined): void => {
    slot.set(next)
    actions.clear()
  }
  const cancel = (): void => {
    edit(undefined)
    if (!record) navigate(parentLink(name))
  }
  return (
    <form
      class="editor"
      onSubmit={(event) => {
        event.preventDefault()
        submit()
      }}
      onKeyDown={({ key, ctrlKey, metaKey }) => {
        if (key === 'Enter' && (ctrlKey || metaKey)) submit()
        if (key === 'Escape' && !isUnsaved(draft)) cancel()
      }}
    >
      <ResumedDraft isUnsaved={isUnsaved(draft)} />
      {index === 0 && draft.base === 0 && <p>{say('newKeyValue')}</p>}
      <CodeField
        label={say('valueOf', { key: name })}
        text={draft.text}
        format={format}
        readonly={draft.state !== 'open'}
        isFocused={isFocused}
        onChange={(text) => edit({ ...draft, text })}
      />
      {format && fault && <FaultNotice format={format} fault={fault} />}
      <span class="actions">
        {/* Disabled buttons would lose the focus. */}
        <button class="main" aria-disabled={hasConflict || undefined}>
          {saveLabel(draft, fault !== undefined)}
        </button>
        <button type="button" onClick={cancel}>
          {say('cancel')}
        </button>
        {format && canTidy(format) && !fault && (
          <button type="button" onClick={() => actions.run(() => tidy(slot, format))}>
            {say('tidy')}
          </button>
        )}
        <FormatSelect {...choice} />
      </span>
      {hasConflict && (
        <ConflictNotice
          record={record}
          onKeep={() => edit({ ...draft, base: index, begunWith: (record && editableText(record)) ?? '' })}
          onDiscard={() => edit(undefined)}
        />
      )}
      {draft.base > 0 && <Changes before={draft.begunWith} after={draft.text} />}
    </form>
  )
}

function saveLabel({ base, state }: Draft, isFaulty: boolean): string {
  if (state !== 'open') return say('saving')
  return withNamespace(say(isFaulty ? 'saveAnyway' : base === 0 ? 'create' : 'save'))
}

interface ConflictProps {
  readonly record: KeyRecord | undefined
  readonly onKeep: () => void
  readonly onDiscard: () => void
}

/** The key was changed after the draft was started. */
function ConflictNotice({ record, onKeep, onDiscard }: ConflictProps): ComponentChildren {
  const keep = ({ form }: HTMLButtonElement): void => {
    onKeep()
    form?.querySelector('textarea')?.focus()
  }
  return (
    <div class="notice warning" role="alert">
      <p>{say(record ? 'changedWhileEditing' : 'deletedWhileEditing')}</p>
      {record && <pre translate={false}>{contentsOf(record).text ?? say('notText')}</pre>}
      <span class="actions">
        <button type="button" onClick={(event) => keep(event.currentTarget)}>
          {say(record ? 'keepMine' : 'createAgain')}
        </button>
        <button type="button" onClick={onDiscard}>
          {say(record ? 'useCurrent' : 'discardMine')}
        </button>
      </span>
    </div>
  )
}

/** The first call is slow. Anything that the user types in the meantime is kept. */
async function tidy(slot: DraftSlot, format: Format): Promise<void> {
  const draft = slot.get()
  if (draft?.state !== 'open') return
  const text = await tidied(format, draft.text)
  if (text === undefined) throw new Error(say('notTidied'))
  if (slot.get() === draft) slot.set({ ...draft, text })
}

/** Sends only once, even if the keys are pressed again before the next render. */
async function save(key: string, record: KeyRecord | undefined): Promise<void> {
  const slot = draftSlot(key)
  const draft = slot.get() ?? blank
  if (draft.state !== 'open' || draft.base !== (record?.ModifyIndex ?? 0)) return
  const before = record && contentsOf(record)
  const rawBody = draft.text.replaceAll('\n', before?.lineEnd ?? '\n')
  // An identical write would not change the key, so there would be no update to wait for.
  if (rawBody === before?.text) return slot.set(undefined)
  const sent: Draft = { ...draft, state: 'sent' }
  const query = { cas: draft.base, flags: record?.Flags ?? '0', expire: record?.Expire }
  let isWritten = false
  slot.set(sent)
  try {
    isWritten = await send(request('PUT /v1/kv/{key}', { path: { key }, query, rawBody }))
  } finally {
    // If the key was changed in the meantime, the new value arrives by itself.
    if (slot.get() === sent) slot.set({ ...draft, state: isWritten ? 'done' : 'open', attempted: draft.text })
  }
}
