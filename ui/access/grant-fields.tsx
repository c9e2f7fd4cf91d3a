/** The fields of tokens, policies and roles. */
import type { ComponentChildren } from 'preact'
import { say } from '../parts/language.tsx'
import { TextField, type RecordForm } from './fields.tsx'
import { IdentityFields } from './identity-fields.tsx'
import { LinkFields } from './link-fields.tsx'
import { NamespaceBlock } from './namespace-block.tsx'

export function PolicyFields({ form }: { form: RecordForm }): ComponentChildren {
  return (
    <>
      <TextField form={form} field="Name" required />
      <TextField form={form} field="Description" />
      <label class="field">
        {say('rules')}
        <textarea
          value={form.record.Rules ?? ''}
          readOnly={form.isBuiltIn}
          rows={14}
          spellcheck={false}
          placeholder='key_prefix "shop/" { policy = "read" }'
          onInput={(event) => form.change({ Rules: event.currentTarget.value })}
        />
      </label>
      <NamespaceBlock form={form} />
    </>
  )
}

export function RoleFields({ form }: { form: RecordForm }): ComponentChildren {
  return (
    <>
      <TextField form={form} field="Name" required />
      <TextField form={form} field="Description" />
      <LinkFields form={form} field="Policies" />
      <IdentityFields form={form} />
    </>
  )
}

export function TokenFields({ form }: { form: RecordForm }): ComponentChildren {
  return (
    <>
      <TextField form={form} field="Description" />
      <LinkFields form={form} field="Policies" />
      <LinkFields form={form} field="Roles" />
      <IdentityFields form={form} />
      {form.isNew && (
        <fieldset>
          <legend>{say('valid')}</legend>
          {[false, true].map((Local) => (
            <label>
              <input
                type="radio"
                name="locality"
                checked={Local === Boolean(form.record.Local)}
                onChange={() => form.change({ Local })}
              />
              {say(Local ? 'inThisDatacenter' : 'inAllDatacenters')}
            </label>
          ))}
        </fieldset>
      )}
    </>
  )
}
