/** The value of a key, in a form that a browser can show and edit. */
import type { ComponentChildren } from 'preact'
import type { KeyValue } from '../../sdk/src/gen/api.ts'
import { kvCommand } from '../parts/addresses.ts'
import type { WithExactFlags } from '../parts/exact-flags.ts'
import { saveFile } from '../parts/files.tsx'
import { say, sentence } from '../parts/language.tsx'
import { CodeLines } from './code.tsx'
import { FormatSelect, type FormatChoice } from './editor.tsx'
import { lastPartOf } from './parents.tsx'

export type KeyRecord = WithExactFlags<KeyValue>
type Encoded = Pick<KeyValue, 'Value'>

interface Contents {
  /** In bytes. */
  readonly size: number
  /** Undefined if it is not text. */
  readonly text: string | undefined
  /** Restored after editing, because browsers only use `\n`. */
  readonly lineEnd: string
  /** Why it cannot be edited here; empty if it can. */
  readonly obstacle: string
}

/** Decoding a long value is slow, and views render often. */
const decoded = new WeakMap<Encoded, Contents>()

export function contentsOf(record: Encoded): Contents {
  return decoded.getOrInsertComputed(record, decode)
}

/** The value with the line endings that a text field uses. */
export const editableText = (record: KeyRecord): string | undefined =>
  contentsOf(record).text?.replaceAll('\r\n', '\n')

export const bytesOf = ({ Value }: Encoded): Uint8Array<ArrayBuffer> => Uint8Array.fromBase64(Value ?? '')

function decode(record: Encoded): Contents {
  const bytes = bytesOf(record)
  const text = textOf(bytes)
  const lineEnd = text?.includes('\r\n') ? '\r\n' : '\n'
  const obstacle =
    text === undefined
      ? say('valueIsNotText')
      : text.replaceAll(/\r\n?|\n/g, lineEnd) !== text
        ? say('mixedLineEnds')
        : ''
  return { size: bytes.length, text, lineEnd, obstacle }
}

function textOf(bytes: Uint8Array<ArrayBuffer>): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return undefined
  }
}

export const download = (record: KeyRecord): void => saveFile(lastPartOf(record.Key), bytesOf(record))

export function ValueView({
  record,
  choice,
}: {
  record: KeyRecord
  choice: FormatChoice
}): ComponentChildren {
  const { size, text, obstacle } = contentsOf(record)
  return (
    <div class="value">
      {obstacle !== '' && <OtherWaysToEdit record={record} />}
      {text === '' && <p class="empty">{say('emptyValue')}</p>}
      {text && (
        <pre class="code" tabIndex={0} aria-label={say('value')} translate={false}>
          <CodeLines text={text.replace(/\n$/, '')} format={choice.format} />
        </pre>
      )}
      <dl class="labels">
        <div>
          <dt>{say('size')}</dt>
          <dd>{say('countBytes', { count: size })}</dd>
        </div>
        <div>
          <dt>{say('changedAtIndex')}</dt>
          <dd>{record.ModifyIndex}</dd>
        </div>
        <div>
          <dt>{say('flags')}</dt>
          <dd>{record.Flags}</dd>
        </div>
      </dl>
      {text && <FormatSelect {...choice} />}
    </div>
  )
}

function OtherWaysToEdit({ record }: { record: KeyRecord }): ComponentChildren {
  const flags = record.Flags === '0' ? [] : [`-flags=${record.Flags}`]
  const link = <button onClick={() => download(record)}>{say('downloadIt')}</button>
  return (
    <div class="empty">
      <p>{sentence('downloadOrReplace', { obstacle: [contentsOf(record).obstacle], link })}</p>
      <pre translate={false} tabIndex={0}>
        {kvCommand('put', ...flags, record.Key, '@FILE')}
      </pre>
    </div>
  )
}
