/** Labelled form fields. */
import type { ComponentChildren, InputHTMLAttributes } from 'preact'
import { classes } from '../parts/classes.ts'
import { say } from '../parts/language.tsx'

/** For names, paths and other text that is not prose. */
export const literal = { spellcheck: false, autocapitalize: 'none', translate: false } as const

interface FieldProps<Value> {
  readonly label: string
  readonly width?: 'narrow' | 'wide'
  readonly value: Value
  readonly onChange: (value: Value) => void
}

type InputProps = Pick<
  InputHTMLAttributes<HTMLInputElement>,
  keyof typeof literal | 'autofocus' | 'onKeyDown' | 'pattern' | 'placeholder' | 'required'
>

export function TextField({
  label,
  width,
  onChange,
  list,
  ...input
}: FieldProps<string> & InputProps & { list?: string }): ComponentChildren {
  return (
    <label class={classes('field', width)}>
      {label}
      <input {...input} list={list} onInput={(event) => onChange(event.currentTarget.value)} />
    </label>
  )
}

export function SelectField<Value extends string>({
  label,
  width,
  value,
  options,
  onChange,
}: FieldProps<Value> & { options: Readonly<Record<Value, string>> }): ComponentChildren {
  return (
    <label class={classes('field', width)}>
      {label}
      <select value={value} onInput={(event) => onChange(event.currentTarget.value as Value)}>
        {Object.entries<string>(options).map(([each, text]) => (
          <option key={each} value={each}>
            {text}
          </option>
        ))}
      </select>
    </label>
  )
}

export const actionOptions = { allow: say('allow'), deny: say('deny') }
