/** Who changed which keys in a folder, and when. */
import type { ComponentChildren } from 'preact'
import { useRef, useState } from 'preact/hooks'
import type { KeyChangeSet } from '../../sdk/src/gen/api.ts'
import { useLive } from '../data/live.ts'
import { request } from '../data/request.ts'
import { facts, firstFew } from '../history/names.tsx'
import { changeLink, parameter } from '../parts/addresses.ts'
import { say, sentence } from '../parts/language.tsx'
import { useSteadyRows } from '../parts/steady-rows.ts'
import { ChangeView, originOf } from './change.tsx'
import { HiddenKeys, Unfinished } from './notices.tsx'
import type { FolderProps } from './tabs.tsx'
import { recordedKeysMax } from './undo-limits.ts'

const limitMax = 1_000
const none: readonly KeyChangeSet[] = []

export function ChangesTab(props: FolderProps): ComponentChildren {
  const index = parameter('change')
  return /^\d+$/.test(index) ? (
    <ChangeView {...props} index={Number(index)} />
  ) : (
    <ChangeList folder={props.folder} />
  )
}

function ChangeList({ folder }: { folder: string }): ComponentChildren {
  const [limit, setLimit] = useState(20)
  const { value, status, error, isCutShort } = useLive(
    request('GET /v1/kv-changes/{key}', { path: { key: folder }, query: { limit } }),
    { isQuiet: true, isPolled: true, intervalMs: 3_000 },
  )
  // The rows stay while more of them are loading.
  const known = useRef(none)
  const changes = useSteadyRows((known.current = value ?? known.current))
  if (status === 'denied') return <HiddenKeys>{say('changesDenied')}</HiddenKeys>
  if (status === 'failed') return <Unfinished error={new Error(say('keysNotRead', { reason: error }))} />
  if (changes.length === 0)
    return <p class="empty">{say(value?.length === 0 ? 'noChangesKept' : 'loading')}</p>
  const isCut = !value || isCutShort
  return (
    <>
      <div class="listing">
        <ul class="rows">
          {changes.map((change) => (
            <ChangeRow key={change.Index} change={change} folder={folder} />
          ))}
        </ul>
        {isCut && limit < limitMax && (
          <button onClick={() => setLimit(Math.min(5 * limit, limitMax))}>{say('olderChanges')}</button>
        )}
      </div>
      {(!isCut || limit === limitMax) && (
        <p class="empty">{say('changesAreLimited', { max: recordedKeysMax })}</p>
      )}
    </>
  )
}

const kinds = [
  ['deleted', 'keysDeleted'],
  ['changed', 'keysChanged'],
  ['created', 'keysCreated'],
] as const

function ChangeRow({ change, folder }: { change: KeyChangeSet; folder: string }): ComponentChildren {
  const parts = kinds.map(([kind, text]) => {
    const names = change.Keys.filter(({ Kind }) => Kind === kind).map(
      ({ Key }) => Key.slice(folder.length) || Key,
    )
    return names.length > 0 && sentence(text, { names: firstFew(names) })
  })
  return (
    <li>
      <a class="row plain" href={changeLink(folder, change.Index)}>
        <b>{facts(parts)}</b>
        <span class="why">
          {facts([say('changeNumber', { index: String(change.Index) }), originOf(change)])}
        </span>
      </a>
    </li>
  )
}
