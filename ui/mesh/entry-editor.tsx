/** Edits a config entry as JSON. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { ConfigEntry } from '../../sdk/src/gen/api.ts'
import type { Live } from '../data/live.ts'
import { DifferenceView } from '../keys/difference-view.tsx'
import { Changes, CodeField, FaultNotice, useSyntaxFault } from '../keys/editor.tsx'
import { withNamespace } from '../namespaces/label.tsx'
import { ActionOutlet, useActions } from '../parts/actions.tsx'
import { entryLink, parameter, viewLink } from '../parts/addresses.ts'
import { ResumedDraft } from '../parts/draft-notices.tsx'
import { Drafts, type DraftHandle } from '../parts/drafts.ts'
import { say } from '../parts/language.tsx'
import { navigate } from '../parts/navigation.ts'
import { fullName, hasLegacyIds, idIn, kinds, templateOf, textOf, type EntryId } from './entry-text.ts'
import { prepareRedirect, putEntry } from './writes.tsx'

interface Draft {
  readonly text: string
  readonly original: string
  /** The index that it replaces, 0 for none. */
  readonly base: number
}

const isChanged = ({ text, original }: Draft): boolean => text !== original
const drafts = new Drafts(isChanged)

/** Without an ID, the draft of a new entry. */
export const entryDraft = (id: EntryId | undefined): DraftHandle<Draft> =>
  drafts.at(id ? fullName(id) : 'new')

export const draftFrom = (text: string, base = 0): Draft => ({ text, original: text, base })

/** A new entry has neither `id` nor `source`. */
export function EntryEditor({
  id,
  draft,
  source,
}: {
  id?: EntryId
  draft: Draft
  source?: Live<ConfigEntry>
}): ComponentChildren {
  const actions = useActions()
  const [isSaving, setSaving] = useState(false)
  const fault = useSyntaxFault('json', draft.text)
  const [handle, stored] = [entryDraft(id), source?.value]
  const index = stored?.ModifyIndex ?? 0
  const hasConflict = source && source.status !== 'pending' && index !== draft.base && !isSaving
  const save = (saved = draft): void => {
    if (isSaving) return
    handle.set(saved)
    setSaving(true)
    void actions.run(() => saveEntry(id, saved).finally(() => setSaving(false)))
  }
  const discard = (): void => {
    handle.drop()
    if (!id) navigate(viewLink('entries'))
  }
  const onKeyDown = ({ key, ctrlKey, metaKey }: KeyboardEvent): void => {
    if (key === 'Enter' && (ctrlKey || metaKey)) save()
    if (key === 'Escape' && !isChanged(draft)) discard()
  }
  return (
    <div class="editor entry" onKeyDown={onKeyDown}>
      <ResumedDraft isUnsaved={isChanged(draft)} />
      {!id && <KindSelect draft={draft} onChange={handle.set} />}
      {stored && hasLegacyIds(stored) && <p class="empty">{say('entryEndsIds')}</p>}
      <CodeField
        label={say('entryAsJson')}
        text={draft.text}
        format="json"
        readonly={isSaving}
        isFocused={id !== undefined}
        onChange={(text) => handle.set({ ...draft, text })}
      />
      {fault && <FaultNotice format="json" fault={fault} />}
      {hasConflict && (
        <div class="notice warning conflict" role="alert">
          <p>{say(stored ? 'entryChanged' : 'entryDeleted')}</p>
          {stored && (
            <DifferenceView before={draft.base > 0 ? draft.original : undefined} after={textOf(stored)} />
          )}
          <button onClick={() => save({ ...draft, original: stored ? textOf(stored) : '', base: index })}>
            {say('saveMineAnyway')}
          </button>
        </div>
      )}
      <ActionOutlet actions={actions} />
      <span class="actions">
        <button class="main" aria-disabled={isSaving || undefined} onClick={() => save()}>
          {withNamespace(say('save'))}
        </button>
        <button onClick={discard}>{say(isChanged(draft) ? 'discardDraft' : 'cancel')}</button>
      </span>
      {draft.base > 0 && <Changes before={draft.original} after={draft.text} />}
    </div>
  )
}

/** Enabled only while it would not replace anything that the user typed. */
function KindSelect({
  draft,
  onChange,
}: {
  draft: Draft
  onChange: (draft: Draft) => void
}): ComponentChildren {
  const { Kind, Name = '' } = idIn(draft.text) ?? {}
  const name = Kind === 'mesh' || Kind === 'proxy-defaults' ? parameter('name') : Name
  return (
    <label class="field narrow">
      {say('startWithKind')}
      <select
        value={Kind}
        disabled={isChanged(draft)}
        translate={false}
        onChange={(event) => onChange(draftFrom(templateOf(event.currentTarget.value, name)))}
      >
        {kinds.map((kind) => (
          <option key={kind} value={kind}>
            {kind}
          </option>
        ))}
      </select>
    </label>
  )
}

/** With another kind or name, the text is a new entry, and replaces nothing. */
async function saveEntry(opened: EntryId | undefined, { text, base }: Draft): Promise<void> {
  const [id, handle, redirect] = [idIn(text), entryDraft(opened), prepareRedirect()]
  if (!id) throw new Error(say('entryIsNoJson'))
  const isSame = opened !== undefined && fullName(id).toLowerCase() === fullName(opened).toLowerCase()
  if (!(await putEntry(text, isSame ? base : 0)))
    throw new Error(isSame ? say('entryNotSaved') : say('entryExists', { name: fullName(id) }))
  handle.drop()
  if (!isSame) redirect(entryLink(id))
}
