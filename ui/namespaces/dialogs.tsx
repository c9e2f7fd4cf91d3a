/** Creates, changes and deletes a namespace. */
import type { ComponentChildren } from 'preact'
import type { Namespace, NamespaceUsage } from '../api.d.ts'
import { send, sendWarned } from '../data/client.ts'
import { request, type ApiRequest } from '../data/request.ts'
import type { Action } from '../parts/actions.tsx'
import { setParameter, shownNamespace } from '../parts/addresses.ts'
import { list, say, sentence } from '../parts/language.tsx'
import { visit } from '../parts/navigation.ts'
import { MiB, defaultNamespace, isNamespaceName } from './rules.ts'

export interface Saved {
  readonly name: string
  readonly isNew: boolean
  readonly warnings: readonly string[]
}

type OnSaved = (saved: Saved) => void

async function warningsOf(write: ApiRequest<Namespace>): Promise<readonly string[]> {
  return (await sendWarned(write)).warnings
}

const bytesOf = (typed: string): number => Math.round(Number(typed) * MiB)

/** An untouched box sends nothing, because it would undo a colleague's change. */
function changeOfMark(ticked: string, wasMarked = false): { Production?: boolean } {
  const isMarked = ticked !== ''
  return isMarked === wasMarked ? {} : { Production: isMarked }
}

export function creation(taken: readonly string[], onSaved: OnSaved): Action {
  // The servers would replace the description and the limit of a namespace with this name.
  const faultOf = (name: string): string =>
    taken.includes(name)
      ? say('namespaceExists', { name })
      : !isNamespaceName(name)
        ? say('namespaceNameRule')
        : ''
  return {
    title: say('newNamespace'),
    about: say('namespaceMeans'),
    fields: (
      <>
        <NameField label={say('fieldName')} faultOf={faultOf} />
        <Settings />
      </>
    ),
    name: say('create'),
    isHarmless: true,
    async run(valueOf) {
      const name = valueOf('namespace')
      const body = {
        Name: name,
        Description: valueOf('description'),
        MaxBytes: bytesOf(valueOf('limit')),
        ...changeOfMark(valueOf('production')),
      }
      onSaved({ name, isNew: true, warnings: await warningsOf(request('PUT /v1/namespace', { body })) })
    },
  }
}

export function change(record: Namespace, onSaved: OnSaved): Action {
  const name = record.Name
  return {
    title: say('editNamespace', { name }),
    about: undefined,
    fields: <Settings record={record} />,
    name: say('save'),
    isHarmless: true,
    async run(valueOf) {
      const MaxBytes = name === defaultNamespace ? 0 : bytesOf(valueOf('limit'))
      const { Production: wasMarked, ...kept } = record
      const body = {
        ...kept,
        Description: valueOf('description'),
        MaxBytes,
        ...changeOfMark(valueOf('production'), wasMarked),
      }
      const warnings = await warningsOf(request('PUT /v1/namespace/{name}', { path: { name }, body }))
      onSaved({ name, isNew: false, warnings })
    },
  }
}

/** Only a typed name forces it, so the servers refuse if an empty namespace has been filled meanwhile. */
export async function deletion(name: string): Promise<Action> {
  const opened = visit.value
  const { Usage: usage } = await send(request('GET /v1/namespace/{name}', { path: { name } }))
  const force = !usage || usage.Keys + usage.Instances + usage.Sessions > 0
  const question = say('typeNamespace', { name })
  return {
    title: say('deleteNamespaceQuestion', { name }),
    warning: say('cannotBeUndone'),
    about: force
      ? usage && sentence('namespaceLoses', { contents: <b>{contentsOf(usage)}</b> })
      : say('namespaceIsEmpty'),
    fields: force && <NameField label={question} faultOf={(typed) => (typed === name ? '' : question)} />,
    name: say('deleteNamespace'),
    async run() {
      await send(request('DELETE /v1/namespace/{name}', { path: { name }, query: { force } }))
      if (visit.value === opened && shownNamespace() === name) setParameter('ns', defaultNamespace)
    },
  }
}

export const contentsOf = ({ Services, Instances, Keys, Sessions }: NamespaceUsage): ComponentChildren =>
  list([
    say('countServices', { count: Services }),
    Instances > 0 && say('countInstances', { count: Instances }),
    say('countKeys', { count: Keys }),
    Sessions > 0 && say('countSessions', { count: Sessions }),
  ])

function NameField({
  label,
  faultOf,
}: {
  label: string
  faultOf: (name: string) => string
}): ComponentChildren {
  return (
    <label class="field namespace-name">
      {label}
      <input
        name="namespace"
        required
        autofocus
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        onInput={({ currentTarget: input }) => input.setCustomValidity(faultOf(input.value))}
      />
    </label>
  )
}

function Settings({ record }: { record?: Namespace }): ComponentChildren {
  return (
    <>
      <label class="field">
        {say('description')}
        <input
          name="description"
          maxLength={1_024}
          autocomplete="off"
          defaultValue={record?.Description ?? ''}
        />
      </label>
      {record?.Name !== defaultNamespace && (
        <label class="field">
          {say('namespaceLimit')}
          <input
            name="limit"
            type="number"
            min={1}
            step="any"
            placeholder={say('quarterOfQuota')}
            defaultValue={record?.MaxBytes ? String(record.MaxBytes / MiB) : ''}
          />
        </label>
      )}
      <label class="production-choice">
        <input name="production" type="checkbox" defaultChecked={record?.Production ?? false} />
        {say('production')} <small>{say('productionMeans')}</small>
      </label>
    </>
  )
}
