/** Deletes a key or a folder as its dialog showed it, and erases earlier values on request. */
import type { ComponentChildren } from 'preact'
import { sendIn } from '../data/client.ts'
import { request } from '../data/request.ts'
import { shownScope, type Scope } from '../data/scope.ts'
import type { Action, Actions } from '../parts/actions.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { navigate, visit } from '../parts/navigation.ts'
import { LoginLink, isPartial, mayOmit } from '../parts/visibility.tsx'
import { parentLink } from './parents.tsx'
import { readRows, type Rows } from './requests.ts'
import { obstacleToUndo, recordedKeysMax } from './undo-limits.ts'
import type { KeyRecord } from './value.tsx'

const nameOf = (key: string): ComponentChildren => <b class="mono">{verbatim(key)}</b>

function PurgeChoice(): ComponentChildren {
  return (
    <label class="purge-choice">
      <input name="purge" type="checkbox" />
      {say('alsoPurge')} <small>{say('purgeMeans')}</small>
    </label>
  )
}

/** A purge takes no `cas`, so it follows a deletion that does. */
async function purge(scope: Scope, key: string, recurse: boolean): Promise<void> {
  await sendIn(scope, request('DELETE /v1/kv-purge/{key}', { path: { key }, query: { recurse } })).catch(
    ({ message }: Error) => {
      throw new Error(`${say('notPurged')}${say('space')}${message}`)
    },
  )
}

async function deleteKey(scope: Scope, key: string, cas: number): Promise<void> {
  if (!(await sendIn(scope, request('DELETE /v1/kv/{key}', { path: { key }, query: { cas } }))))
    throw new Error(say('notDeleted'))
}

export function keyDeletion({ Key: key, Session, ModifyIndex }: KeyRecord, lacksVersions: boolean): Action {
  const [opened, scope] = [visit.value, shownScope()]
  return {
    title: say('deleteKey'),
    warning: lacksVersions ? say('noVersionsToUndo') : undefined,
    about: [
      sentence('keyWillBeDeleted', { key: nameOf(key) }),
      Session !== undefined && [say('space'), say('deletingLocked')],
    ],
    options: !lacksVersions && <PurgeChoice />,
    name: say('delete'),
    async run(valueOf) {
      await deleteKey(scope, key, ModifyIndex)
      if (valueOf('purge')) await purge(scope, key, false)
      // If the user has opened another view in the meantime, stay there.
      if (visit.value === opened) navigate(parentLink(key))
    },
  }
}

/** For a key that no longer exists, or a folder without keys. `confirmAbsence` rejects if it is back. */
function erasure(key: string, confirmAbsence: (scope: Scope) => Promise<void>): Action {
  const [opened, scope] = [visit.value, shownScope()]
  return {
    title: say('purgeQuestion'),
    warning: say('cannotBeUndone'),
    about: [sentence('valuesWillBePurged', { key: nameOf(key) }), say('space'), say('backupsKeepValues')],
    name: say('purge'),
    async run() {
      await confirmAbsence(scope)
      await purge(scope, key, key.endsWith('/'))
      if (visit.value === opened) navigate(parentLink(key.replace(/\/$/, '')))
    },
  }
}

export const keyErasure = (key: string): Action => erasure(key, (scope) => deleteKey(scope, key, 0))

const keysIn = (scope: Scope, key: string): Promise<Rows<string>> =>
  readRows(scope, request('GET /v1/kv/{key}?keys', { path: { key }, query: { consistent: true } }))

/** Resolves with false, and deletes nothing, if a key was written after the listing. */
const deleteListed = (scope: Scope, key: string, { index }: Rows<string>): Promise<boolean> =>
  sendIn(scope, request('DELETE /v1/kv/{key}', { path: { key }, query: { recurse: true, cas: index } }))

async function obstacleFor(scope: Scope, prefix: string, count: number): Promise<string | undefined> {
  const [entries, versions] = await Promise.all([
    // Consul's servers lack these two, and keep no versions.
    sendIn(scope, request('GET /v1/internal/ui/folder', { query: { prefix } })).catch(() => []),
    sendIn(scope, request('GET /v1/internal/ui/key-changes', { query: { limit: 1 } })).catch(() => []),
  ])
  const bytes = entries.reduce((sum, { Bytes }) => sum + Bytes, 0)
  const obstacle = obstacleToUndo({ count, bytes, hasVersions: versions.length > 0 })
  return obstacle && say(obstacle, { max: recordedKeysMax })
}

/** @param isRepeated the folder changed while the last dialog was open */
export async function askToDeleteFolder(actions: Actions, folder: string, isRepeated = false): Promise<void> {
  const [opened, scope] = [visit.value, shownScope()]
  const listing = await keysIn(scope, folder)
  const [title, count] = [say('deleteThisFolder'), listing.rows?.length ?? 0]
  if (isPartial(listing) || (count === 0 && mayOmit(listing)))
    return actions.ask({
      title,
      about: [sentence('folderHasHiddenKeys', { folder: nameOf(folder) }), ' ', <LoginLink />],
    })
  if (count === 0)
    return actions.ask(
      erasure(folder, async () => {
        if (!(await deleteListed(scope, folder, listing))) throw new Error(say('folderChanged'))
      }),
    )
  const obstacle = await obstacleFor(scope, folder, count)
  actions.ask({
    title,
    warning: [isRepeated && say('folderChanged'), obstacle].filter(Boolean).join(say('space')),
    about: sentence('folderWillBeDeleted', { folder: nameOf(folder), count }),
    options: <PurgeChoice />,
    name: say('deleteKeys', { count }),
    async run(valueOf) {
      if (!(await deleteListed(scope, folder, listing))) return askToDeleteFolder(actions, folder, true)
      if (valueOf('purge')) await purge(scope, folder, true)
      if (visit.value === opened) navigate(parentLink(folder.slice(0, -1)))
    },
  })
}
