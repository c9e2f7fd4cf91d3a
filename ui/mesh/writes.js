/** Mesh writes. The agent may accept a write with warnings, which the next view shows. */
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'
import { send } from '../parts/live.js'

/** @import { Entry } from './answers.d.ts' */

/** The warnings of the last write, with the path of the view that shows them. @type {{ at: string, texts: readonly string[] }} */
let warnings = { at: '', texts: [] }

/** Resolves with false if the `?cas` check failed. @param {'PUT' | 'POST' | 'DELETE'} method @param {string} path @param {string} [body] */
export async function write(method, path, body) {
  const take = (/** @type {Headers} */ headers) => {
    warnings = { at: location.pathname, texts: JSON.parse(headers.get('X-Proconsul-Warnings') ?? '[]') }
  }
  return (await send(method, path, body, take)).trim() !== 'false'
}

/** Opens the view that follows a write, with its warnings. @param {{ go: (path: string) => void }} page @param {string} address */
export function goOn({ go }, address) {
  go(address)
  warnings.at = location.pathname
}

export function warningsNotice() {
  if (warnings.at !== location.pathname) warnings = { at: '', texts: [] }
  return (
    warnings.texts.length > 0 &&
    h(
      'div.notice.warning.warnings',
      { role: 'status' },
      h('b', say('savedWithWarnings')),
      h(
        'ul',
        { lang: 'en' },
        warnings.texts.map((text) => h('li', text)),
      ),
    )
  )
}

/** @param {Pick<Entry, 'Kind' | 'Name'>} entry */
export const entryPath = ({ Kind, Name }) => `${encodeURIComponent(Kind)}/${encodeURIComponent(Name)}`

/** Uses check-and-set with this index; 0 creates a new entry. @param {string} text @param {number} index */
export const putEntry = (text, index) => write('PUT', `/v1/config?cas=${index}`, text)
