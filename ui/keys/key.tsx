/** One key: its value or its editor, its lock, its consumers and its versions. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { KeyConsumers } from '../catalog/consumers.tsx'
import { useLive, useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { ActionOutlet, useActions, type Actions } from '../parts/actions.tsx'
import { keyLink } from '../parts/addresses.ts'
import { CopyButton } from '../parts/files.tsx'
import { takeFocus } from '../parts/focus.ts'
import { Heading } from '../parts/heading.tsx'
import { duration, say, sentence, verbatim } from '../parts/language.tsx'
import { useMounted } from '../parts/mount.ts'
import { useTitle } from '../parts/navigation.ts'
import { keyDeletion } from './deletion.tsx'
import { draftSlot, isUnsaved, type Draft } from './drafts.ts'
import type { FormatChoice } from './editor.tsx'
import { formatOf } from './formats.ts'
import { History } from './history.tsx'
import { KeyEditor } from './key-editor.tsx'
import { LockNotice } from './lock.tsx'
import { ParentFolders, lastPartOf } from './parents.tsx'
import { ValueView, contentsOf, download, editableText, type KeyRecord } from './value.tsx'

export function KeyView({ name }: { name: string }): ComponentChildren {
  const { value, isLoaded } = useLive(request('GET /v1/kv/{key}', { path: { key: name } }))
  const record = value?.[0]
  const draft = useDraft(name, record)
  const actions = useActions()
  const choice = useFormatChoice(name, draft?.text ?? (record && contentsOf(record).text) ?? '')
  const isShown = record !== undefined && !draft
  const past = useRef({ wasShown: false, wasEdited: false }).current
  useLayoutEffect(() => {
    past.wasShown ||= isShown
    past.wasEdited ||= draft !== undefined
  })
  useTitle(lastPartOf(name))
  return (
    <>
      <ParentFolders name={name} />
      <Heading title={verbatim(lastPartOf(name))}>
        {isShown && <KeyButtons record={record} actions={actions} wasEdited={past.wasEdited} />}
      </Heading>
      <ActionOutlet actions={actions} />
      {record?.Session && (
        <LockNotice name={name} id={record.Session} isEditing={!isShown} actions={actions} />
      )}
      {record?.Expire && <p class="notice warning">{say('keyExpires', { time: duration(record.Expire) })}</p>}
      {isLoaded && !record && <FolderNotice folder={`${name}/`} />}
      {isShown && <ValueView record={record} choice={choice} />}
      {isLoaded && !isShown && (
        <KeyEditor
          name={name}
          record={record}
          draft={draft}
          choice={choice}
          actions={actions}
          // The editor also opens if somebody else deletes the key, which must not take the focus.
          isFocused={draft !== undefined || !past.wasShown}
        />
      )}
      {record && <KeyConsumers name={name} index={record.ModifyIndex} />}
      {/* Restoring an earlier version replaces the current one, so it must be known. */}
      {isLoaded && <History name={name} current={record} actions={actions} />}
    </>
  )
}

/** A draft ends when its write has arrived, or when the user leaves it without changes. */
function useDraft(name: string, record: KeyRecord | undefined): Draft | undefined {
  const slot = draftSlot(name)
  const draft = slot.get()
  const [earlier] = useState(draft)
  const hasEnded = draft && (isSaved(draft, record) || (draft === earlier && !isUnsaved(draft)))
  useLayoutEffect(() => {
    if (hasEnded) slot.set(undefined)
  })
  return hasEnded ? undefined : draft
}

/** Whether the key now has this text, even if the agent never confirmed the write. */
function isSaved({ text, base, state, attempted }: Draft, record: KeyRecord | undefined): boolean {
  if (base === (record?.ModifyIndex ?? 0)) return false
  if (state !== 'open') return state === 'done'
  return record !== undefined && text === attempted && editableText(record) === text
}

/** The detected format, until the user chooses one. */
function useFormatChoice(name: string, text: string): FormatChoice {
  const [chosen, setChosen] = useState<Pick<FormatChoice, 'format'>>()
  return {
    format: chosen ? chosen.format : formatOf(name, text),
    onChoose: (format) => setChosen({ format }),
  }
}

/** A folder with the name of a missing key is often what the user meant. */
function FolderNotice({ folder }: { folder: string }): ComponentChildren {
  const keys = useLive(request('GET /v1/kv/{key}?keys', { path: { key: folder }, query: { separator: '/' } }))
  const link = <a href={keyLink(folder)}>{verbatim(folder)}</a>
  return keys.value && <p class="notice warning">{sentence('folderExists', { folder: link })}</p>
}

interface KeyButtonsProps {
  readonly record: KeyRecord
  readonly actions: Actions
  /** After an edit, the focus returns to the button that started it. */
  readonly wasEdited: boolean
}

function KeyButtons({ record, actions, wasEdited }: KeyButtonsProps): ComponentChildren {
  const { text, obstacle } = contentsOf(record)
  const versions = useOptional(request('GET /v1/internal/ui/key-changes', { query: { limit: 1 } }), 30_000)
  const lacksVersions = versions.status !== 'pending' && !versions.value?.length
  const returnFocus = useMounted<HTMLButtonElement>((button) => wasEdited && takeFocus(button))
  const edit = (): void => {
    const begunWith = editableText(record) ?? ''
    draftSlot(record.Key).set({ text: begunWith, begunWith, base: record.ModifyIndex, state: 'open' })
    actions.clear()
  }
  return (
    <span class="actions">
      {obstacle === '' && (
        <button ref={returnFocus} class="main" onClick={edit}>
          {say('edit')}
        </button>
      )}
      {text && <CopyButton text={text} />}
      <button onClick={() => download(record)}>{say('download')}</button>
      <button class="destructive" onClick={() => actions.ask(keyDeletion(record, lacksVersions))}>
        {say('delete')}
      </button>
    </span>
  )
}
