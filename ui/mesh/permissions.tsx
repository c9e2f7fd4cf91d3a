/** The form for the HTTP permissions of one intention. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import type { Intention } from '../../sdk/src/gen/api.ts'
import { useLive, useOptional, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import { withNamespace } from '../namespaces/label.tsx'
import { ActionOutlet, useActions } from '../parts/actions.tsx'
import { entryLink, viewLink } from '../parts/addresses.ts'
import { DraftOffer } from '../parts/draft-notices.tsx'
import { Drafts, type DraftHandle } from '../parts/drafts.ts'
import { Breadcrumbs, Heading } from '../parts/heading.tsx'
import { say, sentence } from '../parts/language.tsx'
import { navigate, useTitle } from '../parts/navigation.ts'
import { effectOf, putIntention, queryOf, readIntention } from './changes.tsx'
import type { Ends, Verdict } from './decision.ts'
import { SelectField, TextField, actionOptions } from './fields.tsx'
import { fieldsOf, newRule, permissionOf, type RuleFields } from './permission-fields.ts'
import { chainRequest, useMatches } from './reads.ts'
import { RuleList } from './rule-list.tsx'
import { CallEnds, DecisionMark, PermissionList } from './wording.tsx'
import { prepareRedirect } from './writes.tsx'

interface Fields {
  readonly rules: readonly RuleFields[]
  readonly description: string
  /** Counts if there are no rules. */
  readonly action: 'allow' | 'deny'
}

interface Draft {
  readonly fields: Fields
  readonly original: string
  /** The effect of the intention that it replaces. */
  readonly seen: string
}

const drafts = new Drafts<Draft>(({ fields, original }) => JSON.stringify(fields) !== original)
const handleOf = (ends: Ends): DraftHandle<Draft> => drafts.at(JSON.stringify(ends))

export function PermissionsView({ ends }: { ends: Ends }): ComponentChildren {
  useTitle(say('httpRules'))
  const name = ends.DestinationName
  const source = useLive(request('GET /v1/connect/intentions/exact', { query: queryOf(ends) }))
  const chain = useOptional(chainRequest(name), 3_000).value?.Chain
  const handle = handleOf(ends)
  useLayoutEffect(() => {
    if (source.status === 'ok' && !handle.get()) handle.set(draftOf(source.value))
  }, [source.status])
  // The next visit starts from the stored intention.
  useLayoutEffect(() => handle.setAside, [])
  const draft = handle.get()
  const entry = (
    <u>
      <a href={entryLink({ Kind: 'service-defaults', Name: name })}>service-defaults</a>
    </u>
  )
  return (
    <>
      <Breadcrumbs steps={[[say('intentions'), viewLink('intentions')]]} />
      <Heading
        title={
          <>
            {say('httpRules')}{' '}
            <small class="of-rules">
              <CallEnds ends={ends} />
            </small>
          </>
        }
      />
      <DraftOffer draft={handle} />
      {chain?.Protocol === 'tcp' && (
        <p class="notice warning">{sentence('rulesNeedHttp', { name, entry })}</p>
      )}
      {draft && <PermissionsForm ends={ends} draft={draft} source={source} />}
    </>
  )
}

function PermissionsForm({
  ends,
  draft,
  source,
}: {
  ends: Ends
  draft: Draft
  source: Live<Intention>
}): ComponentChildren {
  const { policy } = useMatches('destination', ends.DestinationName, 10_000)
  const actions = useActions()
  const [handle, { fields }, now] = [handleOf(ends), draft, source.value]
  const change = (changed: Partial<Fields>): void =>
    handle.set({ ...draft, fields: { ...fields, ...changed } })
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    const saved = event.submitter?.closest('.conflict') ? { ...draft, seen: effectOf(now) } : draft
    handle.set(saved)
    void actions.run(() => save(ends, saved))
  }
  const leave = (): void => {
    handle.drop()
    navigate(viewLink('intentions'))
  }
  return (
    <form class="editor permissions" onSubmit={onSubmit}>
      <p class="policy">{say('rulesInOrder')}</p>
      <RuleList rules={fields.rules} onChange={(rules) => change({ rules })} />
      {fields.rules.length > 0 ? (
        <p class="rest">
          <DecisionMark verdict={policy} />
          {say('unmatchedRequests')}
        </p>
      ) : (
        <SelectField
          label={say('withoutRules')}
          width="narrow"
          options={actionOptions}
          value={fields.action}
          onChange={(action) => change({ action })}
        />
      )}
      <TextField
        label={say('description')}
        width="narrow"
        value={fields.description}
        onChange={(description) => change({ description })}
      />
      {source.status !== 'pending' && effectOf(now) !== draft.seen && (
        <ConflictNotice stored={now} policy={policy} />
      )}
      <ActionOutlet actions={actions} />
      <span class="actions">
        <button class="main">{withNamespace(say('save'))}</button>
        <button type="button" onClick={leave}>
          {say(handle.isUnsaved() ? 'discardDraft' : 'cancel')}
        </button>
      </span>
    </form>
  )
}

function ConflictNotice({
  stored,
  policy,
}: {
  stored: Intention | undefined
  policy: Verdict
}): ComponentChildren {
  return (
    <div class="notice warning conflict" role="alert">
      <p>{say(stored ? 'rulesChanged' : 'rulesDeleted')}</p>
      <PermissionList intention={stored} policy={policy} />
      {stored?.Action && (
        <p>
          <DecisionMark verdict={stored.Action} />
        </p>
      )}
      <button>{say('saveMineAnyway')}</button>
    </div>
  )
}

async function save(ends: Ends, { fields: { rules, description, action }, seen }: Draft): Promise<void> {
  const [handle, redirect] = [handleOf(ends), prepareRedirect()]
  if (effectOf(await readIntention(ends)) !== seen) throw new Error(say('intentionChanged'))
  const effect = rules.length > 0 ? { Permissions: rules.map(permissionOf) } : { Action: action }
  await putIntention({ ...ends, ...effect, Description: description })
  handle.drop()
  redirect(viewLink('intentions'))
}

function draftOf(intention: Intention | undefined): Draft {
  const rules = intention?.Permissions?.map(fieldsOf) ?? [
    { ...newRule(), action: intention?.Action ?? 'allow' },
  ]
  const fields = { rules, description: intention?.Description ?? '', action: intention?.Action ?? 'deny' }
  return { fields, original: JSON.stringify(fields), seen: effectOf(intention) }
}
