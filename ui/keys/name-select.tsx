import type { ComponentChildren } from 'preact'

interface NameSelectProps {
  readonly label: string
  readonly names: readonly string[]
  readonly value: string
  readonly onChange: (name: string) => void
}

/** Shown only if there is a choice. */
export function NameSelect({ label, names, value, onChange }: NameSelectProps): ComponentChildren {
  const options = [...new Set([...names, value])]
  if (options.length === 1) return undefined
  return (
    <label class="field">
      {label}
      <select translate={false} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
        {options.map((name) => (
          <option key={name} value={name}>
            {name}
          </option>
        ))}
      </select>
    </label>
  )
}
