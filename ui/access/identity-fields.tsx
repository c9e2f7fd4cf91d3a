/** Edits the service and node identities of a token or a role. */
import type { ComponentChildren } from 'preact'
import { useDatacenters } from '../data/cluster.ts'
import { otherDatacenter } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import { useMounted } from '../parts/mount.ts'
import type { RecordForm } from './fields.tsx'
import { IdentityList } from './identities.tsx'

type Row = readonly [name: string, datacenters: string]

const texts = {
  service: {
    title: 'serviceIdentities',
    name: 'identityService',
    place: 'identityDatacenters',
    add: 'addServiceIdentity',
  },
  node: { title: 'nodeIdentities', name: 'identityNode', place: 'datacenter', add: 'addNodeIdentity' },
} as const

export function IdentityFields({ form: { record, change } }: { form: RecordForm }): ComponentChildren {
  const own = useDatacenters()?.[0] ?? ''
  return (
    <>
      <Identities
        kind="service"
        blank={['', '']}
        rows={(record.ServiceIdentities ?? []).map(({ ServiceName, Datacenters }) => [
          ServiceName,
          Datacenters?.join() ?? '',
        ])}
        onChange={(rows) =>
          change({
            ServiceIdentities: rows.map(([ServiceName, names]) => ({
              ServiceName,
              Datacenters: names.split(','),
            })),
          })
        }
      />
      <Identities
        kind="node"
        blank={['', otherDatacenter() || own]}
        rows={(record.NodeIdentities ?? []).map(({ NodeName, Datacenter }) => [NodeName, Datacenter])}
        onChange={(rows) =>
          change({ NodeIdentities: rows.map(([NodeName, Datacenter]) => ({ NodeName, Datacenter })) })
        }
      />
      <IdentityList record={{ TemplatedPolicies: record.TemplatedPolicies ?? [] }} />
    </>
  )
}

interface IdentitiesProps {
  readonly kind: keyof typeof texts
  readonly rows: readonly Row[]
  readonly blank: Row
  readonly onChange: (rows: readonly Row[]) => void
}

function Identities({ kind, rows, blank, onChange }: IdentitiesProps): ComponentChildren {
  const focusIfNew = useMounted<HTMLInputElement>((input) => input.value === '' && input.focus())
  const remove = (at: number, button: HTMLElement): void => {
    button.closest('fieldset')?.querySelector<HTMLElement>(':scope > button')?.focus()
    onChange(rows.toSpliced(at, 1))
  }
  return (
    <fieldset class="identities">
      <legend>{say(texts[kind].title)}</legend>
      {rows.map(([name, place], at) => (
        <div key={at}>
          <label class="field">
            {say(texts[kind].name)}
            <input
              ref={focusIfNew}
              required
              autocapitalize="off"
              value={name}
              onInput={(event) => onChange(rows.with(at, [event.currentTarget.value, place]))}
            />
          </label>
          <label class="field">
            {say(texts[kind].place)}
            <input
              required={kind === 'node'}
              autocapitalize="off"
              placeholder={kind === 'node' ? '' : say('inAllDatacenters')}
              value={place}
              onInput={(event) => onChange(rows.with(at, [name, event.currentTarget.value]))}
            />
          </label>
          <button type="button" onClick={(event) => remove(at, event.currentTarget)}>
            {say('removeIdentity')}
          </button>
        </div>
      ))}
      <button type="button" onClick={() => onChange([...rows, blank])}>
        {say(texts[kind].add)}
      </button>
    </fieldset>
  )
}
