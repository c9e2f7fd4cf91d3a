/** One change with its diffs, and the plan that undoes it. */
import type { ComponentChildren } from 'preact'
import { operationsMax } from '../../src/key-plan/batches.ts'
import { contentOf } from '../../src/key-plan/content.ts'
import { actionOf, type Edit } from '../../src/key-plan/plan.ts'
import { planRevert } from '../../src/key-plan/revert.ts'
import type { KeyChangeSet } from '../../sdk/src/gen/api.ts'
import { request } from '../data/request.ts'
import { shownScope, type Scope } from '../data/scope.ts'
import { facts, firstFew, tokenOf } from '../history/names.tsx'
import { changeLink } from '../parts/addresses.ts'
import { dateOf, say, sentence } from '../parts/language.tsx'
import { useFirst } from '../parts/show-more.tsx'
import { inSlices, useTask } from '../parts/task.ts'
import { otherPartsOf, type Part } from './change-parts.ts'
import { EditList, SkippedKeys } from './edit-list.tsx'
import { folderOf, sharedFolder } from './folder-names.ts'
import { Unfinished } from './notices.tsx'
import { isNamedLikeLock, mayHaveBeenHeld } from './ownership.ts'
import { deletingLabelOf } from './plan-label.ts'
import { Denied, readFolder, readKeys, readRows, type Place } from './requests.ts'
import type { Proposal } from './review.ts'
import type { FolderProps } from './tabs.tsx'

const unfoldedMax = 5
const labels = { create: 'keyCreated', change: 'keyChanged', delete: 'keyDeleted' } as const

export const originOf = ({ Time, Author }: KeyChangeSet): ComponentChildren =>
  facts([dateOf(new Date(Time)), Author && sentence('byToken', { token: tokenOf(Author) })])

interface Found {
  readonly change: KeyChangeSet
  readonly edits: readonly Edit[]
  /** Otherwise, the servers do not say whether the change wrote keys that are hidden from the user. */
  readonly readsAllKeys: boolean
  readonly otherParts: readonly Part[]
}

export function ChangeView({ folder, index, review }: FolderProps & { index: number }): ComponentChildren {
  const scope = shownScope()
  const { value, error } = useTask((signal) => find({ folder, ...scope }, index, signal), [])
  if (!value) return <Unfinished error={error} />
  const { change, edits } = value
  return (
    <>
      <header class="heading change">
        <div>
          <h2>{say('changeNumber', { index: String(index) })}</h2>
          <small>{originOf(change)}</small>
        </div>
        <button
          class="main"
          aria-busy={review.activity.value === 'planning'}
          onClick={() => review.open(() => undoOf(value, scope))}
        >
          {say('undoChange')}
        </button>
      </header>
      <Gaps found={value} />
      <OtherParts parts={value.otherParts} />
      <EditList
        edits={edits}
        labelOf={(edit) => say(labels[actionOf(edit)])}
        startsOpen={edits.length <= unfoldedMax}
      />
    </>
  )
}

const reachesOutside = ({ Reasons = [] }: KeyChangeSet): boolean => Reasons.includes('outside-prefix')

function Gaps({ found: { change, readsAllKeys } }: { found: Found }): ComponentChildren {
  if (change.Complete) return !readsAllKeys && <p class="empty">{say('changeMayBeHidden')}</p>
  return (
    <p class="notice warning of-keys">
      {say(reachesOutside(change) ? 'changeReachesOutside' : 'changeUnproven')}
    </p>
  )
}

function OtherParts({ parts }: { parts: readonly Part[] }): ComponentChildren {
  const [shown, more] = useFirst(parts, 3)
  if (parts.length === 0) return undefined
  return (
    <div class="notice warning of-keys">
      <b>{say('changeMayBePart')}</b>
      <p>{say('otherParts', { count: parts.reduce((sum, { keys }) => sum + keys.length, 0) })}</p>
      <ul>
        {shown.map(({ index, keys }) => {
          const folder = sharedFolder(keys.map((key) => ({ key })))
          return (
            <li key={index}>
              <a href={changeLink(folder, index)}>{say('changeNumber', { index: String(index) })}</a> ·{' '}
              {sentence('keysInFolder', { count: keys.length, folder: folder || '/' })}
            </li>
          )
        })}
      </ul>
      {more}
    </div>
  )
}

function OwnedKeys({ names }: { names: readonly string[] }): ComponentChildren {
  return (
    names.length > 0 && (
      <div class="notice of-keys">
        <b>{sentence('mayHaveBeenOwned', { names: firstFew(names) })}</b>
        <p>{say('restoringOwned')}</p>
      </div>
    )
  )
}

/** Goes up from the folder until it has the whole change. Starting at the root would let any busy key make it incomplete. */
async function find({ folder, ...scope }: Place, index: number, signal: AbortSignal): Promise<Found> {
  const read = (key: string, query: { change: number } | { limit: number }) =>
    readRows(
      scope,
      request('GET /v1/kv-changes/{key}', { path: { key }, query: { ...query, stale: true } }),
      signal,
    ).catch((error: Error) => (error instanceof Denied ? undefined : Promise.reject(error)))
  const [here, root] = await Promise.all([read(folder, { change: index }), read('', { limit: 1 })])
  if (!here) throw new Denied(say('changeDenied'))
  let [change] = here.rows ?? []
  if (!change) throw new Error(say('changeNotKept', { index: String(index) }))
  for (let above = folder; above !== '' && reachesOutside(change);) {
    above = folderOf(above.slice(0, -1))
    change = (await read(above, { change: index }))?.rows?.[0] ?? change
  }
  const edits = change.Keys.map(({ Key: key, Before, After }) => ({
    key,
    before: Before && contentOf(Before),
    after: After && contentOf(After),
    index,
  }))
  const recent = request('GET /v1/internal/ui/key-changes', { query: { limit: 10_000, stale: true } })
  // A hint that cannot be loaded must not block an undo during an outage.
  const rows = (await readRows(scope, recent, signal).catch(() => undefined))?.rows ?? []
  return { change, edits, readsAllKeys: root !== undefined, otherParts: otherPartsOf(index, rows) }
}

async function undoOf(found: Found, scope: Scope): Promise<Proposal> {
  const { change, edits: made } = found
  // The folder may be far larger than the change. Only the deletion of a tree exceeds a transaction.
  const stored =
    made.length <= operationsMax
      ? await readKeys(
          scope,
          made.map(({ key }) => key),
        )
      : (await readFolder({ folder: sharedFolder(made), ...scope })).keys
  const { edits, conflicts } = await inSlices(planRevert([change], stored))
  const isWhole = change.Complete && conflicts.length === 0 && found.otherParts.length === 0
  const writes = change.Keys.map((each) => ({ ...each, Author: change.Author }))
  const held = new Set(writes.filter((each) => mayHaveBeenHeld(each, writes)).map(({ Key }) => Key))
  const owned = edits.filter(({ key, after }) => after && (held.has(key) || isNamedLikeLock(key)))
  const usualName = isWhole ? say('undo') : say('undoPartly', { count: edits.length })
  return {
    title: edits.length > 0 ? say('undoQuestion', { index: String(change.Index) }) : say('nothingToUndo'),
    name: deletingLabelOf(edits, 'restoreAndDelete') ?? (owned.length > 0 ? say('restoreAnyway') : usualName),
    edits,
    about: (
      <>
        <OwnedKeys names={owned.map(({ key }) => key)} />
        <Gaps found={found} />
        <OtherParts parts={found.otherParts} />
        <SkippedKeys keys={conflicts} />
        {edits.length > 0 && <p>{say('undoMeans')}</p>}
      </>
    ),
  }
}
