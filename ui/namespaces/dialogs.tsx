/** Creates, changes and deletes a namespace. */
import type { ComponentChildren } from 'preact'
import type { Namespace, NamespaceUsage } from '../../sdk/src/gen/api.ts'
import { Rejection, send, sendWarned } from '../data/client.ts'
import { request, type ApiRequest } from '../data/request.ts'
import { firstFew } from '../history/names.tsx'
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

/** `conflict` is the message for a write whose `cas` did not match. */
async function warningsOf(write: ApiRequest<Namespace>, conflict: string): Promise<readonly string[]> {
  const { warnings } = await sendWarned(write).catch((error: unknown) => {
    throw error instanceof Rejection && error.code === 'namespace.changed' ? new Error(conflict) : error
  })
  return warnings
}

const read = (name: string): Promise<Namespace> =>
  send(request('GET /v1/namespace/{name}', { path: { name } }))

const bytesOf = (typed: string): number => Math.round(Number(typed) * MiB)

/** An untouched box sends nothing, because it would undo a colleague's change. */
function changeOfMark(ticked: string, wasMarked = false): { Production?: boolean } {
  const isMarked = ticked !== ''
  return isMarked === wasMarked ? {} : { Production: isMarked }
}

export function creation(taken: readonly string[], onSaved: OnSaved): Action {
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
      const write = request('PUT /v1/namespace', { query: { cas: 0 }, body })
      onSaved({ name, isNew: true, warnings: await warningsOf(write, say('namespaceExists', { name })) })
    },
  }
}

/** Reads the record, because the list may be seconds old. */
export async function change(name: string, onSaved: OnSaved): Promise<Action> {
  const record = await read(name)
  return {
    title: say('editNamespace', { name }),
    about: undefined,
    fields: <Settings record={record} />,
    name: say('save'),
    isHarmless: true,
    async run(valueOf) {
      const MaxBytes = name === defaultNamespace ? 0 : bytesOf(valueOf('limit'))
      const { Production: wasMarked, Usage: _, ...kept } = record
      const body = {
        ...kept,
        Description: valueOf('description'),
        MaxBytes,
        ...changeOfMark(valueOf('production'), wasMarked),
      }
      const write = request('PUT /v1/namespace/{name}', {
        path: { name },
        query: { cas: record.ModifyIndex },
        body,
      })
      const warnings = await warningsOf(write, say('namespaceChanged', { name }))
      onSaved({ name, isNew: false, warnings })
    },
  }
}

/** Only a typed name forces it, so the servers refuse if an empty namespace has been filled meanwhile. */
export async function deletion(name: string): Promise<Action> {
  const opened = visit.value
  const { Usage: usage } = await read(name)
  const peers = usage?.Peers ?? []
  const takers = peers.filter(({ Takes }) => Takes).map(({ Name }) => Name)
  const force = !usage || usage.Keys + usage.Instances + usage.Sessions + peers.length > 0
  const question = say('typeNamespace', { name })
  return {
    title: say('deleteNamespaceQuestion', { name }),
    warning: [
      takers.length > 0 && [
        sentence('namespaceHasTakers', { names: firstFew(takers), count: takers.length }),
        say('space'),
      ],
      say('cannotBeUndone'),
    ],
    about: [
      force
        ? usage && sentence('namespaceLoses', { contents: <b>{contentsOf(usage)}</b> })
        : say('namespaceIsEmpty'),
      peers.length > 0 && [
        say('space'),
        sentence('namespaceLosesShares', { names: firstFew(peers.map(({ Name }) => Name)) }),
      ],
    ],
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
