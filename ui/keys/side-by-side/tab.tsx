/** Shows the open folder in several namespaces, and leads to the comparison that copies between two of them. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { isProductionIn, namesIn, useNamespaces } from '../../data/namespaces.ts'
import { request } from '../../data/request.ts'
import { firstFew } from '../../history/names.tsx'
import { NamespaceLabel } from '../../namespaces/label.tsx'
import {
  encodeKey,
  otherDatacenter,
  parameter,
  setParameter,
  shownNamespace,
  viewLink,
  withParameters,
} from '../../parts/addresses.ts'
import { matching, SearchField } from '../../parts/filters.tsx'
import { say, sentence } from '../../parts/language.tsx'
import { inSlices, useTask } from '../../parts/task.ts'
import { NameSelect } from '../name-select.tsx'
import { HiddenKeys, Unfinished } from '../notices.tsx'
import { Denied, readFolder, readRows, type Place } from '../requests.ts'
import type { FolderProps } from '../tabs.tsx'
import { columnsMax, columnsOf } from './columns.ts'
import { rowsOf, type Column, type Row } from './rows.ts'
import { KeyTable } from './table.tsx'

export function SideBySideTab({ folder }: FolderProps): ComponentChildren {
  const all = useNamespaces()
  const names = namesIn(all)
  const { value: lacking } = useTask((signal) => lackingFolder(folder, names, signal), [names.join()])
  if (all.status === 'pending' || !lacking) return <Unfinished error={undefined} />
  const production = names.filter((name) => isProductionIn(all, name))
  const chosen = columnsOf(parameter('columns'), { names, production, open: shownNamespace(), lacking })
  return (
    <>
      <div class="side-by-side-choices">
        <ColumnChoice names={names} chosen={chosen} />
        {chosen.length > 1 && (
          <CopyChoice key={chosen.join()} folder={folder} names={chosen} lacking={lacking} />
        )}
      </div>
      <Result folder={folder} names={chosen} />
    </>
  )
}

async function lackingFolder(key: string, names: readonly string[], signal: AbortSignal): Promise<string[]> {
  const listing = request('GET /v1/kv/{key}?keys', {
    path: { key },
    query: { separator: '/', stale: true },
  })
  const lacks = async (namespace: string): Promise<string[]> => {
    const found = await readRows({ datacenter: otherDatacenter(), namespace }, listing, signal).catch(
      () => undefined,
    )
    return found?.rows?.length ? [] : [namespace]
  }
  const asked = new Set([shownNamespace(), ...names.slice(0, columnsMax)])
  return (await Promise.all([...asked].map(lacks))).flat()
}

function ColumnChoice({ names, chosen }: Record<'names' | 'chosen', readonly string[]>): ComponentChildren {
  const choose = (next: readonly string[]): void => setParameter('columns', next.join())
  const others = names.filter((name) => !chosen.includes(name))
  const isFull = chosen.length >= columnsMax
  return (
    <div class="column-choice" role="group" aria-label={say('namespaces')}>
      {chosen.map((name) => (
        <button
          key={name}
          aria-label={say('removeColumn', { name })}
          disabled={chosen.length === 1}
          onClick={() => choose(chosen.filter((each) => each !== name))}
        >
          <NamespaceLabel name={name} /> ×
        </button>
      ))}
      {others.length > 0 && (
        <select
          aria-label={say('addColumn')}
          value=""
          disabled={isFull}
          onChange={(event) => choose([...chosen, event.currentTarget.value])}
        >
          <option value="">{isFull ? say('columnsAtMost', { count: columnsMax }) : say('addColumn')}</option>
          {others.map((name) => (
            <option key={name} value={name} translate={false}>
              {name}
            </option>
          ))}
        </select>
      )}
    </div>
  )
}

interface Props {
  readonly folder: string
  readonly names: readonly string[]
}

function CopyChoice({ folder, names, lacking }: Props & { lacking: readonly string[] }): ComponentChildren {
  const first = names.slice(0, -1).find((name) => !lacking.includes(name)) ?? names[0]
  const [[source, target], setPair] = useState<[string, string]>([first ?? '', names.at(-1) ?? ''])
  const comparison = withParameters(viewLink(`kv/${encodeKey(folder)}`, target), {
    view: 'compare',
    from: folder || '/',
    'from-ns': source,
  })
  // Choosing the name of the other side swaps the two, so they never are the same.
  return (
    <div class="copy-choice">
      <NameSelect
        label={say('copyFrom')}
        names={names}
        value={source}
        onChange={(name) => setPair([name, name === target ? source : target])}
      />
      <NameSelect
        label={say('copyTo')}
        names={names}
        value={target}
        onChange={(name) => setPair([name === source ? target : source, name])}
      />
      <a class="button" href={comparison}>
        {say('chooseKeysToCopy')}
      </a>
    </div>
  )
}

type ReadColumn = Column & { readonly error?: string }

/** Never rejects, so that one namespace that cannot be read leaves the other columns. */
async function readColumn(place: Place, signal: AbortSignal): Promise<ReadColumn> {
  const { namespace } = place
  try {
    const { keys, isPartial } = await readFolder(place, { signal, stale: true })
    return { namespace, keys, doubt: isPartial ? 'hidden' : undefined }
  } catch (error) {
    if (error instanceof Denied) return { namespace, keys: [], doubt: 'hidden' }
    return { namespace, keys: [], doubt: 'unread', error: (error as Error).message }
  }
}

async function readTable(
  { folder, names }: Props,
  signal: AbortSignal,
): Promise<{ columns: readonly ReadColumn[]; rows: readonly Row[] }> {
  const datacenter = otherDatacenter()
  const columns = await Promise.all(
    names.map((namespace) => readColumn({ folder, datacenter, namespace }, signal)),
  )
  return { columns, rows: await inSlices(rowsOf(folder, columns), signal) }
}

function Result({ folder, names }: Props): ComponentChildren {
  const [round, setRound] = useState(0)
  // Not in the URL: many values are secrets, and a link must not put them on a shared screen.
  const [showsValues, setShowsValues] = useState(false)
  const { value, error } = useTask((signal) => readTable({ folder, names }, signal), [names.join(), round])
  const hidesEqual = parameter('equal') === 'hide'
  const found = matching(value?.rows ?? [], { textOf: ({ key }) => key.slice(folder.length) })
  const rows = hidesEqual ? found.filter(({ state }) => state !== 'equal') : found
  return (
    <>
      <div class="folder-form side-by-side-filters">
        <SearchField label={say('searchFolder')} />
        <button onClick={() => setRound(round + 1)}>{say('readAgain')}</button>
        <label class="option">
          <input
            type="checkbox"
            checked={hidesEqual}
            onChange={() => setParameter('equal', hidesEqual ? '' : 'hide')}
          />
          {say('hideEqualKeys')}
        </label>
        <label class="option">
          <input type="checkbox" checked={showsValues} onChange={() => setShowsValues(!showsValues)} />
          {say('showValues')}
        </label>
      </div>
      {value ? <Summary columns={value.columns} rows={found} /> : <Unfinished error={error} />}
      {rows.length > 0 && <KeyTable folder={folder} names={names} rows={rows} showsValues={showsValues} />}
    </>
  )
}

function Summary({
  columns,
  rows,
}: {
  columns: readonly ReadColumn[]
  rows: readonly Row[]
}): ComponentChildren {
  const partial = columns.filter(({ doubt }) => doubt === 'hidden').map(({ namespace }) => namespace)
  const { differs = [], unsure = [], equal = [] } = Object.groupBy(rows, ({ state }) => state)
  return (
    <>
      {partial.length > 0 && (
        <HiddenKeys>{sentence('columnsPartial', { names: firstFew(partial) })}</HiddenKeys>
      )}
      {columns
        .filter(({ error }) => error)
        .map(({ namespace, error }) => (
          <p key={namespace} class="notice of-keys" role="alert">
            <NamespaceLabel name={namespace} /> {error}
          </p>
        ))}
      <div class="selection">
        <p role="status">
          {say('countDifferences', { count: differs.length })} · {say('countEqual', { count: equal.length })}
          {unsure.length > 0 && ` · ${say('countUnsure', { count: unsure.length })}`}
        </p>
        {rows.length > 0 && <small>{say('lettersMean')}</small>}
      </div>
    </>
  )
}
