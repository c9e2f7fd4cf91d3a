/** Imports a file of `proconsul kv export` into the open folder, after showing what that changes. */
import type { ComponentChildren } from 'preact'
import { send } from '../data/client.ts'
import { request } from '../data/request.ts'
import { firstFew } from '../history/names.tsx'
import { shownNamespace } from '../parts/addresses.ts'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { useFirst } from '../parts/show-more.tsx'
import { inSlices, mapInSlices } from '../parts/task.ts'
import { mayOmit } from '../parts/visibility.tsx'
import { sharedFolder, sharedFolders } from './folder-names.ts'
import { formats } from './formats.ts'
import {
  checkValue,
  likelySource,
  planImport,
  readImport,
  type Entry,
  type InvalidValue,
} from './import-file.ts'
import { decoded } from './requests.ts'
import type { Proposal, Review } from './review.ts'
import { recordsIn } from './transfer.tsx'

export function askToImport(review: Review, folder: string, file: File): Promise<void> {
  let entries: readonly Entry[] | undefined
  return review.open(async () => importOf(review, folder, (entries ??= await entriesIn(file))))
}

async function importOf(
  review: Review,
  folder: string,
  entries: readonly Entry[],
  chosen?: string,
): Promise<Proposal> {
  const likely = likelySource(entries, folder)
  const source = chosen ?? likely
  const found = await recordsIn(folder + sharedFolder(entries).slice(source.length))
  const isProduction = await isProductionHere()
  const stored = await inSlices(decoded(found.rows))
  const { edits, unchanged } = await inSlices(planImport(entries, stored, source, folder))
  const written = new Set(edits.map(({ key }) => key))
  const locked = stored.filter(({ key, isLocked }) => isLocked && written.has(key)).map(({ key }) => key)
  const invalid = (await mapInSlices(edits, checkValue)).filter((each) => each !== undefined)
  const count = edits.filter(({ before }) => before).length
  const name = count > 0 ? say('importAndOverwrite', { all: edits.length, count }) : say('import')
  const choose = (other: string): void => void review.open(() => importOf(review, folder, entries, other))
  return {
    title: edits.length === 0 ? say('nothingToImport') : say('importKeys', { count: edits.length }),
    name: invalid.length > 0 ? say('importAnyway') : name,
    edits,
    isTargetPartial: mayOmit(found),
    showsValues: isProduction,
    about: (
      <>
        {isProduction && edits.length > 0 && (
          <p class="notice warning of-keys">{sentence('importIntoProduction', { name: shownNamespace() })}</p>
        )}
        {likely !== folder && (
          <SourceSelect entries={entries} source={source} folder={folder} onChoose={choose} />
        )}
        <InvalidValues values={invalid} />
        {locked.length > 0 && (
          <p class="notice warning of-keys">{sentence('importOverLocks', { names: firstFew(locked) })}</p>
        )}
        {unchanged > 0 && <p>{say('importSkips', { count: unchanged })}</p>}
      </>
    ),
  }
}

async function isProductionHere(): Promise<boolean> {
  const read = request('GET /v1/namespace/{name}', {
    path: { name: shownNamespace() },
    query: { stale: true },
  })
  return (await send(read).catch(() => undefined))?.Production ?? false
}

/** Quotes nothing of the values, which stay folded because many are secrets. */
function InvalidValues({ values }: { values: readonly InvalidValue[] }): ComponentChildren {
  const [shown, more] = useFirst(values, 5)
  if (values.length === 0) return undefined
  return (
    <div class="notice of-keys">
      <b>{say('invalidValues', { count: values.length })}</b>
      <ul>
        {shown.map(({ key, format, fault }) => (
          <li key={key}>
            {verbatim(key)} · {say('invalidAt', { format: formats[format], line: String(fault.line) })}
          </li>
        ))}
      </ul>
      {more}
    </div>
  )
}

async function entriesIn(file: File): Promise<Entry[]> {
  const read = await readImport(await file.text(), shownNamespace())
  if (!read) throw new Error(say('notAnExport'))
  if ('entries' in read) return read.entries
  if ('fault' in read) {
    const { line, problem, found } = read.fault
    throw new Error(say('invalid', { format: 'JSON', line: String(line), reason: say(problem, { found }) }))
  }
  const { problem, entry, key, found } = read.bad
  throw new Error(say('badEntry', { entry: String(entry), reason: say(problem, { key, found }) }))
}

interface SourceProps {
  readonly entries: readonly Entry[]
  readonly source: string
  readonly folder: string
  readonly onChoose: (source: string) => void
}

function SourceSelect({ entries, source, folder, onChoose }: SourceProps): ComponentChildren {
  return (
    <label class="field">
      <span>{sentence('importMoves', { folder })}</span>
      <select translate={false} value={source} onChange={(event) => onChoose(event.currentTarget.value)}>
        {sharedFolders(entries).map((value) => (
          <option key={value} value={value}>{`${value}… → ${folder}…`}</option>
        ))}
      </select>
    </label>
  )
}
