/** Compares the open folder with another, and copies chosen differences into the open one. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { isSame } from '../../src/key-plan/content.ts'
import type { Edit } from '../../src/key-plan/plan.ts'
import { useDatacenters } from '../data/cluster.ts'
import { useOptional } from '../data/live.ts'
import { isProductionIn, namesIn, useNamespaces } from '../data/namespaces.ts'
import { request } from '../data/request.ts'
import { scopeKey } from '../data/scope.ts'
import { firstFew } from '../history/names.tsx'
import {
  encodeKey,
  inDatacenter,
  namedNamespace,
  otherDatacenter,
  parameter,
  root,
  setParameter,
  shownNamespace,
  withParameters,
} from '../parts/addresses.ts'
import { say, sentence } from '../parts/language.tsx'
import { namespaceOfView } from '../parts/navigation.ts'
import { inSlices, useTask } from '../parts/task.ts'
import { comparisonOf, type Comparison } from './comparison.ts'
import { EditList, SkippedKeys } from './edit-list.tsx'
import { folderOf } from './folder-names.ts'
import { NameSelect } from './name-select.tsx'
import { HiddenKeys, Unfinished } from './notices.tsx'
import { deletingLabelOf } from './plan-label.ts'
import { readFolder, type Place } from './requests.ts'
import type { Proposal, Review } from './review.ts'
import type { FolderProps } from './tabs.tsx'

const suggestionsMax = 100

/** Both name their datacenter, also the agent's own. */
interface Pair {
  readonly source: Place
  readonly target: Place
}

/** The root is written as a slash. */
const asFolder = (typed: string): string => (typed === '/' ? '' : typed.replace(/\/?$/, '/'))

function namesOf({ source, target }: Pair): Record<keyof Pair, string> {
  const differing = (['namespace', 'datacenter'] as const).filter((part) => source[part] !== target[part])
  const nameOf = (place: Place): string => {
    const scope = differing.map((part) => place[part]).join(', ')
    return `${place.folder || '/'}${scope && ` (${scope})`}`
  }
  return { source: nameOf(source), target: nameOf(target) }
}

const swappedLink = ({ source, target }: Pair): string =>
  withParameters(inDatacenter(`${root}kv/${encodeKey(source.folder)}`, source.datacenter), {
    view: 'compare',
    from: target.folder || '/',
    ...(source.datacenter !== target.datacenter && { 'from-dc': target.datacenter }),
    ...(namedNamespace() !== '' && { ns: source.namespace }),
    ...(source.namespace !== target.namespace && { ns: source.namespace, 'from-ns': target.namespace }),
  })

export function CompareTab({ folder, review }: FolderProps): ComponentChildren {
  const datacenters = useDatacenters()
  const [round, setRound] = useState(0)
  if (!datacenters) return <Unfinished error={undefined} />
  const target = {
    folder,
    datacenter: otherDatacenter() || (datacenters[0] ?? ''),
    namespace: shownNamespace(),
  }
  const source = {
    folder: asFolder(parameter('from')),
    datacenter: parameter('from-dc') || target.datacenter,
    namespace: parameter('from-ns') || target.namespace,
  }
  const pair = { source, target }
  return (
    <>
      <SourceForm pair={pair} datacenters={datacenters} onSubmit={() => setRound(round + 1)} />
      {parameter('from') === '' ? (
        <p class="empty">{say('compareHint')}</p>
      ) : (
        <Result key={JSON.stringify(source)} pair={pair} round={round} review={review} />
      )}
    </>
  )
}

interface SourceFormProps {
  readonly pair: Pair
  readonly datacenters: readonly string[]
  readonly onSubmit: () => void
}

function SourceForm({ pair, datacenters, onSubmit }: SourceFormProps): ComponentChildren {
  const [typed, setTyped] = useState(parameter('from'))
  const [datacenter, setDatacenter] = useState(pair.source.datacenter)
  const [namespace, setNamespace] = useState(pair.source.namespace)
  const isRemote = datacenter !== pair.target.datacenter
  const namespaces = namesIn(useNamespaces(isRemote ? datacenter : undefined))
  const isHere = !isRemote && namespace === pair.target.namespace
  const path = { key: folderOf(typed || pair.target.folder.slice(0, -1)) }
  const near = useOptional(
    isHere && request('GET /v1/kv/{key}?keys', { path, query: { separator: '/' } }),
    30_000,
  )
  const suggestions = (near.value ?? []).filter(
    (key) => key.endsWith('/') && key.startsWith(typed) && key !== pair.target.folder,
  )
  const sameName = pair.target.folder || '/'
  const submit = (event: Event): void => {
    event.preventDefault()
    setParameter('from', typed || sameName)
    setParameter('from-dc', isRemote ? datacenter : '')
    setParameter('from-ns', namespace === pair.target.namespace ? '' : namespace)
    onSubmit()
  }
  return (
    <form class="folder-form" onSubmit={submit}>
      <label class="field wide">
        {say('sourceFolder')}
        <input
          list="folders"
          required={isHere}
          placeholder={isHere ? '' : sameName}
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </label>
      <datalist id="folders">
        {suggestions.slice(0, suggestionsMax).map((key) => (
          <option key={key} value={key} />
        ))}
      </datalist>
      <NameSelect
        label={say('sourceDatacenter')}
        names={datacenters}
        value={datacenter}
        onChange={setDatacenter}
      />
      <NameSelect
        label={say('sourceNamespace')}
        names={namespaces}
        value={namespace}
        onChange={setNamespace}
      />
      <button>{say('compare')}</button>
      {parameter('from') !== '' && (
        <a class="button" href={swappedLink(pair)}>
          {say('swapSides')}
        </a>
      )}
    </form>
  )
}

async function compare({ source, target }: Pair, signal?: AbortSignal): Promise<Comparison> {
  const isNested = source.folder.startsWith(target.folder) || target.folder.startsWith(source.folder)
  if (isNested && scopeKey(source) === scopeKey(target))
    throw new Error(say('foldersOverlap', namesOf({ source, target })))
  const sideAt = async (place: Place) => ({ ...place, ...(await readFolder(place, { signal })) })
  return inSlices(comparisonOf(...(await Promise.all([sideAt(source), sideAt(target)]))), signal)
}

function Result({ pair, round, review }: { pair: Pair; round: number; review: Review }): ComponentChildren {
  const { value, error } = useTask((signal) => compare(pair, signal), [round, review.writes.value])
  // Outlives a write and a refresh, so that a key that the user has left out is not selected again.
  const [choices, setChoices] = useState<ReadonlyMap<string, boolean>>(new Map())
  const namespaces = useNamespaces()
  if (!value || namespaces.status === 'pending') return <Unfinished error={error} />
  // With every key ticked and its value folded, two clicks would copy beta's database address into production.
  const isProduction = isProductionIn(namespaces, pair.target.namespace)
  const mayBeProduction = isProduction || (!namespaces.value && namedNamespace() !== '')
  const { edits, copyable, unchanged } = value
  const { target } = namesOf(pair)
  const { isUnsure, labelOf } = labelsOf(pair, value)
  const isChosen = (edit: Edit): boolean =>
    copyable.has(edit) && (choices.get(idOf(edit)) ?? (!mayBeProduction && edit.after !== undefined))
  const choose = (some: Iterable<Edit>, isOn: boolean): void =>
    setChoices(new Map([...choices, ...[...some].map((edit) => [idOf(edit), isOn] as const)]))
  const chosen = edits.filter(isChosen)
  const deletingLabel = deletingLabelOf(chosen, 'copyAndDelete')
  // The comparison may be old, and check-and-set guards only the target. Without a new read, the copy would
  // write a typo that a colleague has corrected, and delete a key that the source has gained.
  const copy = (): void => {
    if (chosen.length > 0)
      void review.open(async () => ({
        ...copyOf(pair, await compare(pair), chosen),
        showsValues: isProduction,
      }))
  }
  return (
    <>
      <Notices pair={pair} comparison={value} isProduction={isProduction} />
      <div class="selection">
        <p role="status">
          {say('countDifferences', { count: edits.length })} · {say('countEqual', { count: unchanged })}
        </p>
        {copyable.size > 0 && (
          <>
            <button onClick={() => choose(copyable, true)}>{say('selectAll')}</button>
            <button onClick={() => choose(copyable, false)}>{say('selectNone')}</button>
            <button
              class={deletingLabel ? 'danger' : 'main'}
              aria-disabled={chosen.length === 0 || undefined}
              aria-busy={review.activity.value === 'planning'}
              onClick={copy}
            >
              {deletingLabel ?? sentence('copyChosen', { count: chosen.length, target })}
            </button>
          </>
        )}
      </div>
      <EditList
        edits={edits}
        folder={pair.target.folder}
        startsOpen={isProduction}
        labelOf={labelOf}
        isUnsure={isUnsure}
        controlOf={(edit) => (
          <input
            type="checkbox"
            aria-label={say(edit.after ? 'chooseToCopy' : 'chooseToDelete', { key: edit.key })}
            disabled={!copyable.has(edit)}
            checked={isChosen(edit)}
            onChange={(event) => choose([edit], event.currentTarget.checked)}
          />
        )}
      />
    </>
  )
}

function labelsOf(pair: Pair, { isSourcePartial, isTargetPartial }: Comparison) {
  const { source, target } = namesOf(pair)
  const isUnsure = ({ before, after }: Edit): boolean =>
    (!after && isSourcePartial) || (!before && isTargetPartial)
  const labelOf = (edit: Edit): ComponentChildren => {
    if (edit.before && edit.after) return say('differs')
    if (isUnsure(edit)) return sentence('notVisibleIn', { folder: edit.after ? target : source })
    return sentence('onlyIn', { folder: edit.after ? source : target })
  }
  return { isUnsure, labelOf }
}

interface NoticesProps {
  readonly pair: Pair
  readonly comparison: Comparison
  readonly isProduction: boolean
}

function Notices({ pair, comparison, isProduction }: NoticesProps): ComponentChildren {
  const { copyable, skipped, isSourcePartial, isTargetPartial, isSourceEmpty } = comparison
  const { source, target } = namesOf(pair)
  return (
    <>
      {isProduction && copyable.size > 0 && (
        <p class="notice warning of-keys">
          {sentence('copyIntoProduction', { name: pair.target.namespace })}
        </p>
      )}
      {isSourcePartial && <HiddenKeys>{sentence('sourcePartial', { source })}</HiddenKeys>}
      {isTargetPartial && <HiddenKeys>{sentence('targetPartial', { target })}</HiddenKeys>}
      {isSourceEmpty && !isSourcePartial && (
        <p class="notice warning of-keys">{sentence('sourceEmpty', { source })}</p>
      )}
      <SkippedKeys keys={skipped} />
    </>
  )
}

/** The choice to write a key never turns into one to delete it. */
const idOf = ({ key, after }: Edit): string => `${after ? '+' : '-'}${key}`

function buttonOf(edits: readonly Edit[], target: Place): Pick<Proposal, 'name' | 'namesNamespace'> {
  const [deleting, count] = [deletingLabelOf(edits, 'copyAndDelete'), edits.length]
  if (deleting || namespaceOfView() === '') return { name: deleting ?? say('copyKeys', { count }) }
  return { name: say('copyKeysTo', { count, name: target.namespace }), namesNamespace: true }
}

function copyOf(pair: Pair, { copyable, isTargetPartial }: Comparison, chosen: readonly Edit[]): Proposal {
  const ids = new Set(chosen.map(idOf))
  const edits = [...copyable].filter((edit) => ids.has(idOf(edit)))
  const current = new Map(edits.map((edit) => [edit.key, edit]))
  const changed = chosen.filter(
    ({ key, before, after }) =>
      !isSame(before, current.get(key)?.before) || !isSame(after, current.get(key)?.after),
  )
  return {
    title: edits.length > 0 ? say('copyQuestion', { count: edits.length }) : say('nothingToCopy'),
    ...buttonOf(edits, pair.target),
    about: (
      <>
        <p>{sentence('copyDirection', namesOf(pair))}</p>
        {changed.length > 0 && (
          <p class="notice warning of-keys">
            {sentence('changedSinceComparison', { names: firstFew(changed.map(({ key }) => key)) })}
          </p>
        )}
      </>
    ),
    edits,
    isTargetPartial,
  }
}
