/** The dialog that creates an intention. */
import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useRef } from 'preact/hooks'
import type { Intention } from '../../sdk/src/gen/api.ts'
import { useLive, useOptional, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import type { Actions } from '../parts/actions.tsx'
import { type Action } from '../parts/actions.tsx'
import { command } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import { navigate } from '../parts/navigation.ts'
import { intentionCommand, putIntention, readIntention } from './changes.tsx'
import type { Ends } from './decision.ts'
import { SelectField, TextField, actionOptions, literal } from './fields.tsx'
import { CommandBlock, rulesLink } from './wording.tsx'
import { write } from './writes.tsx'

interface Draft extends Ends {
  readonly Action: 'allow' | 'deny' | 'rules'
  readonly Description: string
}

const emptyDraft: Draft = { SourceName: '', DestinationName: '', Action: 'allow', Description: '' }

export const useIntentions = (): Live<Intention[]> => useLive(request('GET /v1/connect/intentions'))

/** Keeps the input until it is saved, so that the user can correct it after a rejection. */
export function NewIntentionButton({ actions }: { actions: Actions }): ComponentChildren {
  const draft = useSignal(emptyDraft)
  // The list may change while the dialog is open.
  const newest = useRef<readonly Intention[]>([])
  newest.current = useIntentions().value ?? []
  const dialog = (): Action => ({
    title: say('newIntention'),
    about: say('wildcardHint'),
    fields: (
      <Fields draft={draft.value} onChange={(change) => (draft.value = { ...draft.value, ...change })} />
    ),
    name: say(draft.value.Action === 'rules' ? 'goOnToRules' : 'create'),
    isHarmless: true,
    isReplicated: true,
    async run() {
      await create(trimmed(draft.value), newest.current)
      draft.value = emptyDraft
    },
  })
  return (
    <button class="main" onClick={() => actions.ask(dialog)}>
      {say('newIntention')}
    </button>
  )
}

function Fields({
  draft,
  onChange,
}: {
  draft: Draft
  onChange: (change: Partial<Draft>) => void
}): ComponentChildren {
  const all = useIntentions().value ?? []
  const services =
    useOptional(request('GET /v1/catalog/services', { query: { local: true } }), 60_000).value ?? {}
  const suggested = ['*', ...Object.keys(services).filter((name) => !name.endsWith('-sidecar-proxy'))]
  const { SourceName: source, DestinationName: destination } = trimmed(draft)
  const ends = { SourceName: source || 'SOURCE', DestinationName: destination || 'DESTINATION' }
  const hasRules = draft.Action === 'rules'
  const serviceName = { ...literal, list: 'services', required: true, pattern: '.*\\S.*' }
  return (
    <>
      <TextField
        {...serviceName}
        autofocus
        label={say('source')}
        value={draft.SourceName}
        onChange={(SourceName) => onChange({ SourceName })}
      />
      <TextField
        {...serviceName}
        label={say('destination')}
        value={draft.DestinationName}
        onChange={(DestinationName) => onChange({ DestinationName })}
      />
      <datalist id="services">
        {suggested.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <SelectField
        label={say('action')}
        options={{ ...actionOptions, rules: say('byRequest') }}
        value={draft.Action}
        onChange={(action) => onChange({ Action: action })}
      />
      {!hasRules && (
        <TextField
          label={say('description')}
          value={draft.Description}
          onChange={(Description) => onChange({ Description })}
        />
      )}
      {!hasRules && takesIds(all, destination) ? (
        <CommandBlock line={intentionCommand('create', ends, `-${draft.Action}`)} />
      ) : (
        <CommandBlock
          title={say('editEntry')}
          line={command('config read', '-kind=service-intentions', `-name=${destination}`)}
        />
      )}
    </>
  )
}

const trimmed = (draft: Draft): Draft => ({
  ...draft,
  SourceName: draft.SourceName.trim(),
  DestinationName: draft.DestinationName.trim(),
})

async function create(draft: Draft, all: readonly Intention[]): Promise<void> {
  const { SourceName: source, DestinationName: destination } = draft
  if (await readIntention(draft)) throw new Error(say('intentionExists', { source, destination }))
  if (draft.Action === 'rules') return navigate(rulesLink(draft))
  const body = { ...draft, Action: draft.Action }
  await (takesIds(all, destination)
    ? write(request('POST /v1/connect/intentions', { body }))
    : putIntention(body))
}

/** `intention create` works for a destination only while all its intentions have IDs, so the page keeps it that way. */
const takesIds = (all: readonly Intention[], destination: string): boolean =>
  all.every(({ ID, DestinationName }) => ID || DestinationName.toLowerCase() !== destination.toLowerCase())
