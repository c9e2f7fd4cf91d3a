/** One config entry. Writes and deletes use check-and-set against the version that the user has seen. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { ConfigEntry } from '../../sdk/src/gen/api.ts'
import { useLive } from '../data/live.ts'
import { request } from '../data/request.ts'
import { CodeLines } from '../keys/code.tsx'
import { ActionOutlet, useActions, type Action } from '../parts/actions.tsx'
import { parameter, viewLink } from '../parts/addresses.ts'
import { takeFocus } from '../parts/focus.ts'
import { Breadcrumbs, Heading } from '../parts/heading.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { useMounted } from '../parts/mount.ts'
import { useTitle } from '../parts/navigation.ts'
import { EntryEditor, draftFrom, entryDraft } from './entry-editor.tsx'
import { fullName, idOf, templateOf, textOf, type EntryId } from './entry-text.ts'
import { linkTo } from './wording.tsx'
import { WriteWarnings, prepareRedirect, write } from './writes.tsx'

export function NewEntry(): ComponentChildren {
  useTitle(say('newEntry'))
  const handle = entryDraft(undefined)
  useLayoutEffect(() => {
    if (!handle.isUnsaved())
      handle.set(draftFrom(templateOf(parameter('kind') || 'service-defaults', parameter('name'))))
  }, [])
  const draft = handle.get()
  return (
    <>
      <Breadcrumbs steps={[[say('configEntries'), viewLink('entries')]]} />
      <Heading title={say('newEntry')} />
      {draft && <EntryEditor draft={draft} />}
    </>
  )
}

export function EntryView({ id }: { id: EntryId }): ComponentChildren {
  useTitle(fullName(id))
  const source = useLive(request('GET /v1/config/{kind}/{name}', { path: { kind: id.Kind, name: id.Name } }))
  const actions = useActions()
  const handle = entryDraft(id)
  const [draft, stored] = [handle.get(), source.value]
  const wasEdited = useRef(false)
  wasEdited.current ||= draft !== undefined
  const returnFocus = useMounted<HTMLElement>((button) => wasEdited.current && takeFocus(button))
  const edit = (): void => {
    actions.clear()
    handle.set(draftFrom(stored ? textOf(stored) : templateOf(id.Kind, id.Name), stored?.ModifyIndex))
  }
  return (
    <>
      <Breadcrumbs steps={[[say('configEntries'), viewLink('entries')]]} />
      <Heading
        title={
          <>
            {verbatim(id.Name)} <small>{verbatim(id.Kind)}</small>
          </>
        }
      >
        {stored && !draft && (
          <span class="actions">
            <button class="main" ref={returnFocus} onClick={edit}>
              {say('edit')}
            </button>
            <button class="destructive" onClick={() => actions.ask(deletionOf(stored))}>
              {say('delete')}
            </button>
          </span>
        )}
      </Heading>
      <WriteWarnings />
      <ActionOutlet actions={actions} />
      {draft && <EntryEditor id={id} draft={draft} source={source} />}
      {!draft && stored && <StoredEntry entry={stored} />}
      {!draft && !stored && source.isLoaded && (
        <div class="empty unseen">
          <p>{say('noSuchEntry')}</p>
          <button onClick={edit}>{say('create')}</button>
        </div>
      )}
    </>
  )
}

function StoredEntry({ entry }: { entry: ConfigEntry }): ComponentChildren {
  const { Kind, Name } = idOf(entry)
  const isOfService = /^service-|-gateway$/.test(Kind) && Name !== '*'
  return (
    <>
      <div class="value">
        <pre class="code" translate={false} tabIndex={0}>
          <CodeLines text={textOf(entry).trimEnd()} format="json" />
        </pre>
      </div>
      {isOfService && <p class="empty">{sentence('entryOfService', { name: <u>{linkTo(Name)}</u> })}</p>}
    </>
  )
}

function deletionOf(entry: ConfigEntry): Action {
  const id = idOf(entry)
  const version = { path: { kind: id.Kind, name: id.Name }, query: { cas: entry.ModifyIndex ?? 0 } }
  return {
    title: say('deleteEntry'),
    warning: say('cannotBeUndone'),
    isReplicated: true,
    about: sentence('entryDeletionApplies', { name: fullName(id) }),
    name: say('delete'),
    async run() {
      const redirect = prepareRedirect()
      if (!(await write(request('DELETE /v1/config/{kind}/{name}', version))))
        throw new Error(say('entryNotDeleted'))
      redirect(viewLink('entries'))
    },
  }
}
