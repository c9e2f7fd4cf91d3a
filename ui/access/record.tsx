/** Shows, edits, creates and deletes a token, policy, role, auth method or binding rule. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { send } from '../data/client.ts'
import { useLive } from '../data/live.ts'
import { ActionOutlet, useActions, type Action } from '../parts/actions.tsx'
import { accessLink, parameter, viewLink } from '../parts/addresses.ts'
import { Drafts, type DraftHandle } from '../parts/drafts.ts'
import { Breadcrumbs, Heading } from '../parts/heading.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { navigate, useTitle, visit } from '../parts/navigation.ts'
import type { EditedRecord, RecordForm } from './fields.tsx'
import { PolicyFields, RoleFields, TokenFields } from './grant-fields.tsx'
import { serviceIdentitiesOf } from './identity-fields.tsx'
import { kinds, titleOf, type AccessRecord, type KindName } from './kinds.ts'
import { MethodFields, MethodRules, RuleFields } from './login-fields.tsx'
import { methodBody } from './method-config.ts'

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

const draftOf = (kind: KindName, id: string): DraftHandle<Draft> =>
  drafts.at(`${kind} ${id} ${parameter('method')}`)

/** `id` is empty for a record that does not exist yet. */
export function RecordView({ kind, id }: { kind: KindName; id: string }): ComponentChildren {
  const { texts } = kinds[kind]
  const { stored, isMissing, form, save } = useRecordEditor(kind, id)
  const actions = useActions()
  const draft = draftOf(kind, id)
  const discard = (): void => {
    draft.drop()
    actions.clear()
  }
  const title = say(form.isNew ? texts.new : texts.title)
  const Fields = fieldsByKind[kind]
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    void actions.run(save)
  }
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
        {stored && !form.isBuiltIn && (
          <button onClick={() => actions.ask(deletionOf(kind, id, stored))}>{say('delete')}</button>
        )}
      </Heading>
      <ActionOutlet actions={actions} />
      {isMissing && <p class="empty">{say(texts.missing)}</p>}
      {(form.isNew || stored || (isMissing && draft.get())) && (
        <form class="editor" onSubmit={onSubmit}>
          <Fields form={form} />
          {!form.isBuiltIn && (
            <span class="actions">
              <button class="main">
                {say(draft.get()?.isCreating ? 'saving' : form.isNew ? 'create' : 'save')}
              </button>
              {draft.get() && !draft.get()?.isCreating && (
                <button type="button" onClick={discard}>
                  {say('discardEdits')}
                </button>
              )}
            </span>
          )}
        </form>
      )}
      {kind === 'auth-methods' && stored?.Name && <MethodRules method={stored.Name} />}
    </>
  )
}

interface RecordEditor {
  readonly stored: AccessRecord | undefined
  readonly isMissing: boolean
  readonly form: RecordForm
  readonly save: () => Promise<void>
}

const indexOf = (record: AccessRecord | undefined): number => record?.ModifyIndex ?? 0

function useRecordEditor(kind: KindName, id: string): RecordEditor {
  const isNew = id === ''
  const live = useLive(!isNew && kinds[kind].read(id))
  // Without the response to a write, the form would show the old values until the next update.
  const [written, setWritten] = useState<AccessRecord>()
  const stored = live.value && indexOf(written) > indexOf(live.value) ? written : live.value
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

  async function save(): Promise<void> {
    if (isNew) return createOnce()
    const sent = draft.get()
    // The API has no check-and-set for these records. Warn once, so that saving again overwrites.
    if (sent && indexOf(stored) > sent.base) {
      update({ base: indexOf(stored) })
      throw new Error(say('recordChanged'))
    }
    // The path names a stored method, perhaps in another case.
    const saved = await send(
      kinds[kind].update(id, jsonOf(kind, kind === 'auth-methods' ? { ...record, Name: '' } : record)),
    )
    setWritten(saved)
    // Keep anything that the user has typed in the meantime.
    if (draft.get() === sent) draft.drop()
    else if (draft.get()) update({ base: indexOf(saved) })
  }

  const isBuiltIn = kind === 'policies' && id.startsWith('00000000-0000-0000-0000-')
  return { stored, isMissing: live.isLoaded && !stored, form: { record, isNew, isBuiltIn, change }, save }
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
  const saved = await send(kinds[kind].create(jsonOf(kind, record)))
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
    about: sentence(consequence, { name: <b>{verbatim(titleOf(record))}</b> }),
    name: say('delete'),
    async run() {
      await send(kinds[kind].remove(id))
      draft.drop()
      if (visit.value === opened) navigate(accessLink(kind))
    },
  }
}
