/** The text field for a value, with colours, validation and the changes so far. */
import type { ComponentChildren, TargetedKeyboardEvent } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { classes } from '../parts/classes.ts'
import { say, sentence } from '../parts/language.tsx'
import { useMounted } from '../parts/mount.ts'
import { useSettled } from '../parts/settled.ts'
import { CodeLines, colouredMax } from './code.tsx'
import { DifferenceView } from './difference-view.tsx'
import { faultIn, formats, type Fault, type Format } from './formats.ts'

interface CodeFieldProps {
  readonly label: string
  readonly text: string
  readonly format: Format | undefined
  readonly readonly: boolean
  /** When it appears. */
  readonly isFocused: boolean
  readonly onChange: (text: string) => void
}

/** The text field is transparent, and overlays a highlighted copy of the text. */
export function CodeField({
  label,
  text,
  format,
  readonly,
  isFocused,
  onChange,
}: CodeFieldProps): ComponentChildren {
  const focus = useMounted<HTMLTextAreaElement>((field) => isFocused && field.focus({ preventScroll: true }))
  const isLong = text.length > colouredMax
  return (
    <div class={classes('code-field', isLong ? 'long' : format && 'numbered')}>
      {!isLong && (
        <div class="code" aria-hidden="true" translate={false}>
          <CodeLines text={text} format={format} />
          {'\n'}
        </div>
      )}
      <textarea
        ref={focus}
        name="value"
        aria-label={label}
        spellcheck={false}
        rows={12}
        readOnly={readonly}
        value={text}
        onKeyDown={keepIndentation}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
    </div>
  )
}

/** A new line keeps the indentation of the current one. */
function keepIndentation(event: TargetedKeyboardEvent<HTMLTextAreaElement>): void {
  if (event.key !== 'Enter' || event.ctrlKey || event.metaKey || event.shiftKey || event.isComposing) return
  const before = event.currentTarget.value.slice(0, event.currentTarget.selectionStart)
  const indentation = /^[ \t]+/.exec(before.slice(before.lastIndexOf('\n') + 1))?.[0]
  // Unlike setting the value, this command can be undone.
  if (indentation && document.execCommand('insertText', false, `\n${indentation}`)) event.preventDefault()
}

export interface FormatChoice {
  readonly format: Format | undefined
  readonly onChoose: (format: Format | undefined) => void
}

export function FormatSelect({ format, onChoose }: FormatChoice): ComponentChildren {
  return (
    <select
      aria-label={say('format')}
      value={format ?? ''}
      onChange={(event) => onChoose((event.currentTarget.value as Format | '') || undefined)}
    >
      <option value="">{say('plainText')}</option>
      {Object.entries(formats).map(([value, title]) => (
        <option key={value} value={value}>
          {title}
        </option>
      ))}
    </select>
  )
}

/** Time without typing before a text is checked. */
const checkDelayMs = 150
/** The check and the diff of a long text would hold up the next keystroke. */
const longDelayMs = 1_000

/** The last known fault; the result for a new text follows later. */
export function useSyntaxFault(format: Format | undefined, text: string): Fault | undefined {
  const [result, setResult] = useState<{ format: Format; fault: Fault | undefined }>()
  useEffect(() => {
    if (!format) return undefined
    let isCurrent = true
    const timer = setTimeout(
      async () => {
        // The parser cannot be loaded while the agent is down.
        const fault = await faultIn(format, text).catch(() => undefined)
        if (isCurrent) setResult({ format, fault })
      },
      text.length > colouredMax ? longDelayMs : checkDelayMs,
    )
    return () => {
      isCurrent = false
      clearTimeout(timer)
    }
  }, [format, text])
  return result?.format === format ? result?.fault : undefined
}

export function FaultNotice({ format, fault }: { format: Format; fault: Fault }): ComponentChildren {
  const reason = sentence(fault.problem, { found: fault.found })
  return (
    <p class="fault critical" role="status">
      {sentence('invalid', { format: formats[format], line: String(fault.line), reason })}
    </p>
  )
}

export function Changes({ before, after: typed }: { before: string; after: string }): ComponentChildren {
  const settled = useSettled(typed, longDelayMs)
  const after = typed.length > colouredMax ? settled : typed
  if (before === after) return undefined
  return (
    <section class="changes">
      <h2>{say('changes')}</h2>
      <DifferenceView before={before} after={after} />
    </section>
  )
}
