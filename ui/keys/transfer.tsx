/** Exports or deletes whole folders. The file format is that of `proconsul kv export`. */
import { fetchApi, isFiltered, isForeign, parseBody, reasonOf, send } from '../data/client.ts'
import { request, type ApiRequest } from '../data/request.ts'
import type { Actions } from '../parts/actions.tsx'
import { stringifyWithFlags } from '../parts/exact-flags.ts'
import { saveFile } from '../parts/files.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { navigate, visit } from '../parts/navigation.ts'
import { mayOmit } from '../parts/visibility.tsx'
import { parentLink } from './parents.tsx'
import { obstacleToUndo, recordedKeysMax } from './undo-limits.ts'
import type { KeyRecord } from './value.tsx'

interface Found<Row> {
  readonly rows: readonly Row[]
  readonly isFiltered: boolean
}

async function read<Row>(list: ApiRequest<Row[]>): Promise<Found<Row>> {
  const response = await fetchApi(list)
  const body = await response.text()
  if (isForeign(response)) throw new Error(say('noResponse'))
  if (!response.ok && response.status !== 404)
    throw new Error(say('changeRejected', { reason: reasonOf(response, body) }))
  return { rows: response.ok ? parseBody(list, body) : [], isFiltered: isFiltered(response) }
}

export const recordsIn = (folder: string): Promise<Found<KeyRecord>> =>
  read(request('GET /v1/kv/{key}', { path: { key: folder }, query: { recurse: true } }))

export async function exportFolder(folder: string): Promise<void> {
  const found = await recordsIn(folder)
  const entries = found.rows.map(({ Key, Flags, Value, Expire }) => ({
    key: Key,
    flags: Flags,
    value: Value ?? '',
    ...(Expire && { expire: Expire }),
  }))
  const name = folder.replaceAll('/', '-').slice(0, -1)
  saveFile(`${name || 'keys'}.json`, `${stringifyWithFlags(entries, '\t')}\n`)
  // The user may rely on the file as a backup.
  if (mayOmit(found)) throw new Error(say('exportIncomplete', { count: entries.length }))
}

export async function askToDeleteFolder(actions: Actions, folder: string): Promise<void> {
  const opened = visit.value
  const path = { key: folder }
  const [{ rows: keys }, entries, versions] = await Promise.all([
    read(request('GET /v1/kv/{key}', { path, query: { keys: true } })),
    // Consul's servers lack these two, and keep no versions.
    send(request('GET /v1/internal/ui/folder', { query: { prefix: folder } })).catch(() => []),
    send(request('GET /v1/internal/ui/key-changes', { query: { limit: 1 } })).catch(() => []),
  ])
  const obstacle = obstacleToUndo({
    count: keys.length,
    bytes: entries.reduce((sum, { Bytes }) => sum + Bytes, 0),
    hasVersions: versions.length > 0,
  })
  actions.ask({
    title: say('deleteThisFolder'),
    warning: obstacle && say(obstacle, { max: recordedKeysMax }),
    about: sentence('folderWillBeDeleted', {
      folder: <b class="mono">{verbatim(folder)}</b>,
      count: keys.length,
    }),
    name: say('deleteKeys', { count: keys.length }),
    async run() {
      await send(request('DELETE /v1/kv/{key}', { path, query: { recurse: true } }))
      if (visit.value === opened) navigate(parentLink(folder.slice(0, -1)))
    },
  })
}
