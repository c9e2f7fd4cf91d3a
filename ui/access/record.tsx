/** Shows, edits, creates and deletes a token, policy, role, auth method or binding rule. */
import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { send } from '../data/client.ts'
import { useLive } from '../data/live.ts'
import { ActionOutlet, useActions, type Action } from '../parts/actions.tsx'
import { accessLink, parameter, viewLink } from '../parts/addresses.ts'
import { Breadcrumbs, Heading } from '../parts/heading.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { navigate, useTitle, visit } from '../parts/navigation.ts'
import type { EditedRecord, RecordForm } from './fields.tsx'
import { PolicyFields, RoleFields, TokenFields } from './grant-fields.tsx'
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

/** `id` is empty for a record that does not exist yet. */
export function RecordView({ kind, id }: { kind: KindName; id: string }): ComponentChildren {
  const { texts } = kinds[kind]
  const { stored, isMissing, form, save } = useRecordEditor(kind, id)
  const actions = useActions()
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
      {(form.isNew || stored) && (
        <form class="editor" onSubmit={onSubmit}>
          <Fields form={form} />
          {!form.isBuiltIn && (
            <span class="actions">
              <button class="main">{say(form.isNew ? 'create' : 'save')}</button>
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
  const changes = useSignal<EditedRecord>({})
  /** The version that the changes are based on. */
  const base = useRef<number | undefined>(undefined)
  const record = { ...(isNew ? defaultsOf(kind) : stored), ...changes.value }

  function change(more: EditedRecord): void {
    base.current ??= indexOf(stored)
    changes.value = { ...changes.value, ...more }
  }

  async function save(): Promise<void> {
    if (isNew) return create(kind, record)
    // The API has no check-and-set for these records. Warn once, so that saving again overwrites.
    if (base.current !== undefined && indexOf(stored) > base.current) {
      base.current = indexOf(stored)
      throw new Error(say('recordChanged'))
    }
    const sent = changes.value
    // The path names a stored method, perhaps in another case.
    const saved = await send(
      kinds[kind].update(id, jsonOf(kind, kind === 'auth-methods' ? { ...record, Name: '' } : record)),
    )
    setWritten(saved)
    // Keep anything that the user has typed in the meantime.
    base.current = changes.value === sent ? undefined : saved.ModifyIndex
    if (changes.value === sent) changes.value = {}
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
  return JSON.stringify(kind === 'auth-methods' ? methodBody(record) : { ...record, BindVars })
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
      if (visit.value === opened) navigate(accessLink(kind))
    },
  }
}
