/** The controls that the forms of all ACL records share. */
import type { ComponentChildren } from 'preact'
import { say } from '../parts/language.tsx'
import type { AccessRecord } from './kinds.ts'

/** `configText` is the JSON of an auth method as the user has typed it. */
export type EditedRecord = AccessRecord & { readonly configText?: string }

export interface RecordForm {
  /** With the user's changes. */
  readonly record: EditedRecord
  readonly stored: AccessRecord | undefined
  readonly isNew: boolean
  readonly isBuiltIn: boolean
  readonly change: (changes: EditedRecord) => void
}

const labels = {
  Name: 'fieldName',
  Type: 'methodType',
  DisplayName: 'displayName',
  Description: 'description',
  MaxTokenTTL: 'tokenLifetime',
  AuthMethod: 'authMethod',
  Selector: 'selector',
  BindType: 'bindType',
  BindName: 'bindName',
} as const

interface FieldProps {
  readonly form: RecordForm
  readonly field: keyof typeof labels
}

interface TextFieldProps extends FieldProps {
  readonly class?: string
  readonly placeholder?: string
  readonly required?: boolean
  readonly readOnly?: boolean
  readonly spellcheck?: boolean
}

export function TextField({ form, field, ...attributes }: TextFieldProps): ComponentChildren {
  return (
    <label class="field">
      {say(labels[field])}
      <input
        readOnly={form.isBuiltIn}
        {...attributes}
        value={form.record[field] ?? ''}
        onInput={(event) => form.change({ [field]: event.currentTarget.value })}
      />
    </label>
  )
}

/** Without values, the field is read-only. */
export function SelectField({
  form,
  field,
  values,
}: FieldProps & { values: readonly string[] }): ComponentChildren {
  if (values.length === 0) return <TextField form={form} field={field} readOnly />
  return (
    <label class="field">
      {say(labels[field])}
      <select
        required
        translate={false}
        value={form.record[field]}
        onChange={(event) => form.change({ [field]: event.currentTarget.value })}
      >
        {values.map((value) => (
          <option key={value} value={value}>
            {value}
          </option>
        ))}
      </select>
    </label>
  )
}
