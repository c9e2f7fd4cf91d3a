/** Exports whole folders. The file format is that of `proconsul kv export`. */
import { fetchApi, isFiltered, isForeign, parseBody, reasonOf } from '../data/client.ts'
import { request, type ApiRequest } from '../data/request.ts'
import { otherDatacenter } from '../parts/addresses.ts'
import { stringifyWithFlags } from '../parts/exact-flags.ts'
import { saveFile } from '../parts/files.tsx'
import { say } from '../parts/language.tsx'
import { namespaceOfView } from '../parts/navigation.ts'
import { mayOmit } from '../parts/visibility.tsx'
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
  const name = [otherDatacenter(), namespaceOfView(), folder.replaceAll('/', '-').slice(0, -1) || 'keys']
  saveFile(`${name.filter(Boolean).join('-')}.json`, `${stringifyWithFlags(entries, '\t')}\n`)
  // The user may rely on the file as a backup.
  if (mayOmit(found)) throw new Error(say('exportIncomplete', { count: entries.length }))
}
