/** Shows, edits, creates and deletes a token, policy, role, auth method or binding rule. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { send } from '../data/client.ts'
import { useLive } from '../data/live.ts'
import { isListener } from '../namespaces/port.ts'
import { ActionOutlet, useActions, type Action, type Actions } from '../parts/actions.tsx'
import { accessLink, parameter, viewLink } from '../parts/addresses.ts'
import { DraftOffer } from '../parts/draft-notices.tsx'
import { Drafts, type DraftHandle } from '../parts/drafts.ts'
import { Breadcrumbs, Heading } from '../parts/heading.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { navigate, useTitle, visit } from '../parts/navigation.ts'
import { TokenDenials } from './denials.tsx'
import type { EditedRecord, RecordForm } from './fields.tsx'
import { PolicyFields, RoleFields, TokenFields } from './grant-fields.tsx'
import { kinds, titleOf, type AccessRecord, type KindName } from './kinds.ts'
import { MethodFields, MethodRules, RuleFields } from './login-fields.tsx'
import { methodBody } from './method-config.ts'
import { RecordFacts } from './record-facts.tsx'
import { DangerLabel, RightChanges, saveLabelOf } from './right-changes.tsx'
import { grantsEverything, rightChangesOf, serviceIdentitiesOf } from './rights.ts'
import { saveRecord, SaveWarnings } from './save-warnings.tsx'

const fieldsByKind = {
  tokens: TokenFields,
  policies: PolicyFields,
  roles: RoleFields,
  'auth-methods': MethodFields,
  'binding-rules': RuleFields,
}

interface Draft {
  readonly changes: EditedRecord
  /** The version that the changes are based on. */
  readonly base: number
  /** A second request would create a second record. */
  readonly isCreating?: boolean
}

const drafts = new Drafts<Draft>(() => true)

let lastVisit = 0

const draftOf = (kind: KindName, id: string): DraftHandle<Draft> =>
  drafts.at(`${kind} ${id} ${parameter('method')}`)

/** `id` is empty for a record that does not exist yet. */
export function RecordView({ kind, id }: { kind: KindName; id: string }): ComponentChildren {
  const { texts } = kinds[kind]
  const actions = useActions()
  const { isMissing, isDenied, form, submit } = useRecordEditor(kind, id, actions)
  const { stored } = form
  const draft = draftOf(kind, id)
  const title = say(form.isNew ? texts.new : texts.title)
  const Fields = fieldsByKind[kind]
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    void actions.run(submit)
  }
  useLayoutEffect(() => {
    // A change of the token renders the same visit anew.
    if (!draft.get()?.isCreating && lastVisit !== visit.peek().id) draft.setAside()
    lastVisit = visit.peek().id
  }, [])
  useTitle(title)
  return (
    <>
      <Breadcrumbs
        steps={[
          [say('access'), viewLink('access')],
          [say(texts.title), accessLink(kind)],
        ]}
      />
      <Heading title={stored ? verbatim(titleOf(stored)) : title}>
        {stored && grantsEverything(stored) && <DangerLabel />}
        {stored && !form.isBuiltIn && !isListener.value && (
          <button class="destructive" onClick={() => actions.ask(deletionOf(kind, id, stored))}>
            {say('delete')}
          </button>
        )}
      </Heading>
      <ActionOutlet actions={actions} />
      {stored && <SaveWarnings record={stored} />}
      <DraftOffer draft={draft} />
      {stored && !isDenied && <RecordFacts record={stored} />}
      {isMissing && <p class="empty">{say(texts.missing)}</p>}
      {(form.isNew || stored || (isMissing && draft.get())) && (
        <form class="editor" onSubmit={onSubmit}>
          <Fields form={form} />
          {form.isNew && <RightChanges changes={rightChangesOf({}, form.record)} />}
          {!form.isBuiltIn && <SaveBar isNew={form.isNew} draft={draft} actions={actions} />}
        </form>
      )}
      {stored?.AccessorID && <TokenDenials accessor={stored.AccessorID} />}
      {kind === 'auth-methods' && stored?.Name && <MethodRules method={stored.Name} />}
    </>
  )
}

interface SaveBarProps {
  readonly isNew: boolean
  readonly draft: DraftHandle<Draft>
  readonly actions: Actions
}

/** Stays on the screen while there are unsaved changes. */
function SaveBar({ isNew, draft, actions }: SaveBarProps): ComponentChildren {
  const current = draft.get()
  const discard = (): void => {
    draft.drop()
    actions.clear()
  }
  if (isListener.value) return <p class="notice">{say('readOnlyAtListener')}</p>
  return (
    <span class={current ? 'actions save-bar' : 'actions'}>
      <button class="main">{say(current?.isCreating ? 'saving' : isNew ? 'create' : 'save')}</button>
      {current && !current.isCreating && (
        <>
          <button type="button" onClick={discard}>
            {say('discardEdits')}
          </button>
          <span class="kind warning">{say('unsaved')}</span>
        </>
      )}
    </span>
  )
}

interface RecordEditor {
  readonly isMissing: boolean
  /** The login has ended. The form stays, so that the user keeps their text. */
  readonly isDenied: boolean
  readonly form: RecordForm
  readonly submit: () => Promise<void>
}

const indexOf = (record: AccessRecord | undefined): number => record?.ModifyIndex ?? 0

function useRecordEditor(kind: KindName, id: string, actions: Actions): RecordEditor {
  const isNew = id === ''
  const live = useLive(!isNew && kinds[kind].read(id))
  // Without the response to a write, the form would show the old values until the next update.
  const [written, setWritten] = useState<AccessRecord>()
  const stored = live.value && indexOf(written) > indexOf(live.value) ? written : live.value
  const newestIndex = useRef(0)
  newestIndex.current = indexOf(stored)
  const draft = draftOf(kind, id)
  const record = { ...(isNew ? defaultsOf(kind) : stored), ...draft.get()?.changes }
  const update = (next: Partial<Draft>): void =>
    draft.set({ changes: {}, base: indexOf(stored), ...draft.get(), ...next })
  const change = (more: EditedRecord): void => update({ changes: { ...draft.get()?.changes, ...more } })

  async function createOnce(): Promise<void> {
    if (draft.get()?.isCreating) return
    update({ isCreating: true })
    try {
      await create(kind, record)
      draft.drop()
    } catch (error) {
      update({ isCreating: false })
      throw error
    }
  }

  /** The API has no check-and-set for these records. Warns once, so that saving again overwrites. */
  function requireUnchanged(): void {
    if (newestIndex.current <= (draft.get()?.base ?? Infinity)) return
    update({ base: newestIndex.current })
    throw new Error(say('recordChanged'))
  }

  async function submit(): Promise<void> {
    if (isNew) return createOnce()
    requireUnchanged()
    const review = stored && reviewOf(kind, stored, record)
    return review ? actions.ask({ ...review, run: save }) : save()
  }

  async function save(): Promise<void> {
    // Somebody may have revoked a right while the dialog was open.
    requireUnchanged()
    const sent = draft.get()
    // The path names a stored method, perhaps in another case.
    const saved = await saveRecord(
      kinds[kind].update(id, jsonOf(kind, kind === 'auth-methods' ? { ...record, Name: '' } : record)),
    )
    setWritten(saved)
    // Keep anything that the user has typed in the meantime.
    if (draft.get() && draft.get() !== sent) update({ base: indexOf(saved) })
    else if (sent) draft.drop()
  }

  const isBuiltIn = kind === 'policies' && id.startsWith('00000000-0000-0000-0000-')
  const form = { record, stored, isNew, isBuiltIn, change }
  return { isMissing: live.isLoaded && !stored, isDenied: live.status === 'denied', form, submit }
}

const isReplicated = (kind: KindName, { Local }: AccessRecord): boolean =>
  kind === 'policies' || kind === 'roles' || (kind === 'tokens' && !Local)

/** Undefined if the edit changes no rights. */
function reviewOf(kind: KindName, stored: AccessRecord, edited: EditedRecord): Action | undefined {
  const changes = rightChangesOf(stored, edited)
  if (changes.length === 0) return undefined
  return {
    title: say(kind === 'roles' ? 'changeRoleRights' : 'changeTokenRights'),
    isReplicated: isReplicated(kind, stored),
    about: <RightChanges changes={changes} />,
    name: saveLabelOf(changes),
  }
}

function defaultsOf(kind: KindName): AccessRecord {
  if (kind === 'auth-methods') return { Type: 'oidc' }
  return kind === 'binding-rules' ? { AuthMethod: parameter('method'), BindType: 'role' } : {}
}

function jsonOf(kind: KindName, record: EditedRecord): string {
  // Only rules for templated policies have a variable.
  const BindVars = record.BindType === 'templated-policy' ? record.BindVars : undefined
  return JSON.stringify(
    kind === 'auth-methods'
      ? methodBody(record)
      : { ...record, BindVars, ServiceIdentities: serviceIdentitiesOf(record) },
  )
}

async function create(kind: KindName, record: EditedRecord): Promise<void> {
  const opened = visit.value
  if (kind === 'auth-methods') {
    // The agent would replace the method, and keep its binding rules for the new issuer.
    const methods = await send(kinds[kind].list)
    const name = methods.find(({ Name }) => Name?.toLowerCase() === record.Name?.toLowerCase())?.Name
    if (name) throw new Error(say('methodExists', { name }))
  }
  const saved = await saveRecord(kinds[kind].create(jsonOf(kind, record)))
  if (visit.value === opened) navigate(accessLink(kind, kinds[kind].idOf(saved)))
}

function deletionOf(kind: KindName, id: string, record: AccessRecord): Action {
  const opened = visit.value
  const draft = draftOf(kind, id)
  const consequence =
    kind === 'auth-methods'
      ? 'methodWillBeDeleted'
      : kind === 'binding-rules'
        ? 'ruleWillBeDeleted'
        : 'recordWillBeDeleted'
  return {
    title: say(kinds[kind].texts.delete),
    warning: say('cannotBeUndone'),
    isReplicated: isReplicated(kind, record),
    about: sentence(consequence, { name: <b>{verbatim(titleOf(record))}</b> }),
    name: say('delete'),
    async run() {
      await send(kinds[kind].remove(id))
      draft.drop()
      if (visit.value === opened) navigate(accessLink(kind))
    },
  }
}
