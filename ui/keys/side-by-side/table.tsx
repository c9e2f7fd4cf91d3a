/** A row for each key, and a column for each namespace. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { textOf, type StoredKey } from '../../../src/key-plan/content.ts'
import { NamespaceLabel } from '../../namespaces/label.tsx'
import { encodeKey, viewLink } from '../../parts/addresses.ts'
import { duration, say, verbatim } from '../../parts/language.tsx'
import { useFirst } from '../../parts/show-more.tsx'
import type { Cell, Row } from './rows.ts'

const rowsAtFirst = 50
const previewLengthMax = 160

const signs = { differs: '≠', unsure: '?', equal: '=' }
const stateTexts = { differs: 'differs', unsure: 'rowUnsure', equal: 'rowEqual' } as const
const absenceTexts = { missing: 'cellMissing', hidden: 'cellHidden', unread: 'cellUnread' } as const

interface Props {
  readonly folder: string
  readonly names: readonly string[]
  readonly rows: readonly Row[]
  readonly showsValues: boolean
}

export function KeyTable({ folder, names, rows, showsValues }: Props): ComponentChildren {
  const [shown, more] = useFirst(rows, rowsAtFirst)
  return (
    <>
      <div class="side-by-side" role="region" aria-label={say('sideBySide')} tabIndex={0}>
        <table style={{ '--columns': names.length }}>
          <thead>
            <tr>
              <th scope="col">{say('folderKeys')}</th>
              {names.map((name) => (
                <th key={name} scope="col">
                  <NamespaceLabel name={name} />
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.map(({ key, cells, state }) => (
              <tr key={key} class={state}>
                <th scope="row">
                  <span>
                    <i role="img" aria-label={say(stateTexts[state])} title={say(stateTexts[state])}>
                      {signs[state]}
                    </i>
                    {verbatim(key.slice(folder.length))}
                  </span>
                </th>
                {cells.map((cell, at) => (
                  <KeyCell key={names[at]} cell={cell} namespace={names[at]} showsValue={showsValues} />
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {more}
    </>
  )
}

interface CellProps {
  readonly cell: Cell
  readonly namespace: string | undefined
  readonly showsValue: boolean
}

function KeyCell({ cell, namespace, showsValue }: CellProps): ComponentChildren {
  if (typeof cell === 'string') return <td class={`is-${cell}`}>{say(absenceTexts[cell])}</td>
  const { stored, variant } = cell
  return (
    <td class={variant > 0 ? 'is-other' : undefined}>
      <a href={viewLink(`kv/${encodeKey(stored.key)}`, namespace)}>
        <b translate={false}>{String.fromCharCode('A'.charCodeAt(0) + variant)}</b>{' '}
        <span>
          {showsValue ? (
            <Preview stored={stored} />
          ) : (
            <small>{say('countBytes', { count: stored.value.length })}</small>
          )}
          {stored.flags !== '0' && <small>{say('cellFlags', { flags: stored.flags })}</small>}
          {stored.expire && <small>{say('keyExpires', { time: duration(stored.expire) })}</small>}
        </span>
      </a>
    </td>
  )
}

function Preview({ stored: { value } }: { stored: StoredKey }): ComponentChildren {
  const text = useMemo(() => textOf(value), [value])
  if (!text) return <small>{say(text === '' ? 'emptyValue' : 'valueIsNotText')}</small>
  return (
    <code>{verbatim(text.length > previewLengthMax ? `${text.slice(0, previewLengthMax)}…` : text)}</code>
  )
}
