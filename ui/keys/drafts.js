/** Unsaved text of keys. It is kept until it is saved or discarded, even while other views are open. */
import { encodeKey, inDatacenter } from '../parts/addresses.ts'

/**
 * @typedef {object} Draft
 * @property {string} text with `\n` as line ending
 * @property {string} begunWith the text before editing
 * @property {number} base the `ModifyIndex` that it is based on, 0 for a new key; it replaces no other version
 * @property {'open' | 'sent' | 'done'} state
 * @property {string} [attempted] the text that was sent last, if it may or may not have been saved
 */

/** By the URL of the key. @type {Map<string, Draft>} */
export const drafts = new Map()

/** Whether it contains unsaved changes. @param {Draft} draft */
export const isUnsaved = ({ text, begunWith, state }) => text !== begunWith && state !== 'done'

/** @param {string} key */
export const keyPath = (key) => `/v1/kv/${encodeKey(key)}`

/** Whether a key, or one in a folder, has unsaved changes. @param {string} key */
export function hasDraft(key) {
  const path = keyPath(key)
  const ofKey = inDatacenter(path)
  return [...drafts].some(
    ([address, draft]) =>
      isUnsaved(draft) && (address === ofKey || (key.endsWith('/') && isWithin(address, path))),
  )
}

/** In the datacenter shown. @param {string} address @param {string} folder */
const isWithin = (address, folder) =>
  address.startsWith(folder) && inDatacenter(address.split('?')[0] ?? '') === address

addEventListener('beforeunload', (event) => {
  if ([...drafts.values()].some(isUnsaved)) event.preventDefault()
})
