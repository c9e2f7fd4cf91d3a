/** Edits or creates a key. It overwrites only the version that the user has seen. */
import type { ComponentChildren } from 'preact'
import { send } from '../data/client.ts'
import { request } from '../data/request.ts'
import { withNamespace } from '../namespaces/label.tsx'
import type { Action, Actions } from '../parts/actions.tsx'
import { ResumedDraft } from '../parts/draft-notices.tsx'
import { say, sentence } from '../parts/language.tsx'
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
import { canTidy, faultIn, tidied, type Format } from './formats.ts'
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
  const fault = useSyntaxFault(format, draft.text)
  const index = record?.ModifyIndex ?? 0
  const hasConflict = draft.state === 'open' && draft.base !== index
  const submit = (isWarned: boolean): void =>
    void actions.run(() =>
      isWarned || !format ? save(draftSlot(name), name, record) : saveIfValid(props, format),
    )
  const edit = (next: Draft | undefined): void => {
    draftSlot(name).set(next)
    actions.clear()
  }
  const discard = async (): Promise<void> => {
    edit(undefined)
    if (!record) navigate(parentLink(name))
  }
  const cancel = (): void => (isUnsaved(draft) ? actions.ask(discarding(name, discard)) : void discard())
  return (
    <form
      class="editor"
      onSubmit={(event) => {
        event.preventDefault()
        submit(fault !== undefined)
      }}
      onKeyDown={({ key, ctrlKey, metaKey }) => {
        if (key === 'Enter' && (ctrlKey || metaKey)) submit(false)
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
      <div class="closing">
        {format && fault && <FaultNotice format={format} fault={fault} />}
        <span class="actions">
          {/* Disabled buttons would lose the focus. */}
          <button class="main" aria-disabled={hasConflict || undefined}>
            {saveLabel(draft, fault !== undefined)}
          </button>
          <button type="button" onClick={cancel}>
            {say('cancel')}
          </button>
          {format && !fault && <TidyButton name={name} format={format} actions={actions} />}
          <FormatSelect {...choice} />
        </span>
        {hasConflict && (
          <ConflictNotice
            record={record}
            onKeep={() => edit({ ...draft, base: index, begunWith: (record && editableText(record)) ?? '' })}
            onDiscard={() => edit(undefined)}
          />
        )}
      </div>
      {draft.base > 0 && <Changes before={draft.begunWith} after={draft.text} />}
    </form>
  )
}

function TidyButton({
  name,
  format,
  actions,
}: {
  name: string
  format: Format
  actions: Actions
}): ComponentChildren {
  return (
    canTidy(format) && (
      <button type="button" onClick={() => actions.run(() => tidy(draftSlot(name), format))}>
        {say('tidy')}
      </button>
    )
  )
}

const discarding = (key: string, run: () => Promise<void>): Action => ({
  title: say('discardQuestion'),
  about: sentence('draftWillBeLost', { key }),
  name: say('dropDraft'),
  coversAllNamespaces: true,
  run,
})

/** The notice of a fault follows the typing with a delay, and a shortcut does not read “Save anyway”. */
async function saveIfValid({ name, record, actions }: KeyEditorProps, format: Format): Promise<void> {
  const slot = draftSlot(name)
  const fault = await faultIn(format, slot.get()?.text ?? '').catch(() => undefined)
  if (!fault) return save(slot, name, record)
  actions.ask({
    title: say('saveInvalidQuestion'),
    about: <FaultNotice format={format} fault={fault} />,
    name: say('saveAnyway'),
    run: () => save(slot, name, record),
  })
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
async function save(slot: DraftSlot, key: string, record: KeyRecord | undefined): Promise<void> {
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
