/** Shows the difference between two texts. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { say } from '../parts/language.tsx'
import { difference, type Line, type Piece } from './difference.ts'

const linesMax = 2_000
/** Unchanged characters on each side of a change in a long line. */
const contextLength = 120
const signs = { same: '  ', removed: '- ', added: '+ ', gap: '⋯' }

/** Empty if the texts are equal. Without `before`, all lines are new; without `after`, all are removed. */
export function DifferenceView({
  before,
  after,
}: {
  before: string | undefined
  after: string | undefined
}): ComponentChildren {
  const lines = useMemo(
    () =>
      before === undefined
        ? whole('added', after)
        : after === undefined
          ? whole('removed', before)
          : difference(before, after),
    [before, after],
  )
  if (lines.length === 0) return undefined
  const count = lines.length - linesMax
  return (
    <pre class="difference" translate={false} tabIndex={0} aria-label={say('changes')}>
      {lines.slice(0, linesMax).map(({ kind, text, number, pieces }) => (
        <span class={kind} data-line={number}>
          {signs[kind]}
          {pieces?.map(marked) ?? (kind === 'same' ? short(text) : text)}
          {'\n'}
        </span>
      ))}
      {count > 0 && <span class="gap">{say('moreLines', { count })}</span>}
    </pre>
  )
}

const whole = (kind: Piece['kind'], text = ''): readonly Line[] =>
  text
    .replace(/\n$/, '')
    .split('\n')
    .map((line, place) => ({ kind, text: line, number: place + 1 }))

function marked({ kind, text }: Piece): ComponentChildren {
  if (kind === 'same') return short(text)
  // A carriage return would be an invisible change.
  const visible = text.replaceAll('\r', '␍')
  return kind === 'added' ? <ins>{visible}</ins> : <del>{visible}</del>
}

const short = (text: string): string =>
  text.length > 3 * contextLength ? `${text.slice(0, contextLength)} ⋯ ${text.slice(-contextLength)}` : text
