/** Exports or deletes whole folders. The file format is that of `proconsul kv export`. */
import { inDatacenter, keyLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { parseWithFlags, stringifyWithFlags } from '../parts/exact-flags.ts'
import { saveFile } from '../parts/files.js'
import { say, sentence, verbatim } from '../parts/language.js'
import { isFiltered, isForeign, reasonOf, send } from '../parts/live.js'
import { ask } from '../parts/session.ts'
import { mayOmit } from '../parts/visibility.js'
import { keyPath } from './drafts.js'

/**
 * @import { KeyValue } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 * @import { Page } from '../parts/live.js'
 */

/** @param {string} path of a list of keys */
async function read(path) {
  const response = await ask(inDatacenter(path))
  const body = await response.text()
  if (isForeign(response)) throw new Error(say('noResponse'))
  if (!response.ok && response.status !== 404)
    throw new Error(say('changeRejected', { reason: reasonOf(response, body) }))
  return { rows: response.ok ? parseWithFlags(body) : [], isFiltered: isFiltered(response) }
}

/** @param {string} folder @returns {Promise<{ records: readonly KeyValue[], isFiltered: boolean }>} */
export async function recordsIn(folder) {
  const { rows, ...rest } = await read(`${keyPath(folder)}?recurse`)
  return { records: rows, ...rest }
}

/** @param {string} folder */
export async function exportFolder(folder) {
  const found = await recordsIn(folder)
  const entries = found.records.map(({ Key, Flags, Value, Expire }) => ({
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

/** @param {Page} page @param {string} folder @param {Actions} actions */
export async function askToDeleteFolder({ go, signal }, folder, actions) {
  const { rows: keys } = await read(`${keyPath(folder)}?keys`)
  actions.ask({
    title: say('deleteThisFolder'),
    about: sentence('folderWillBeDeleted', { folder: h('b.mono', verbatim(folder)), count: keys.length }),
    name: say('delete'),
    async run() {
      await send('DELETE', `${keyPath(folder)}?recurse`)
      if (!signal.aborted) go(keyLink(folder.replace(/[^/]*\/$/, '')))
    },
  })
}
