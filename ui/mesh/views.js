/** The views of the mesh, by their paths. */
import { parameter } from '../parts/addresses.ts'
import { entryList } from './entries.js'
import { entryView } from './entry.js'
import { intentionList } from './intentions.js'
import { permissionsView } from './permissions.js'

/** @param {import('../parts/live.js').Page} page @param {string} section @param {readonly string[]} rest still encoded */
export function meshView(page, section, rest) {
  const [first = '', ...name] = rest.map(decodeURIComponent)
  if (section === 'entries')
    return first === ''
      ? entryList(page)
      : entryView(page, first === 'new' ? undefined : { Kind: first, Name: name.join('/') })
  const ends = { SourceName: parameter('source'), DestinationName: parameter('destination') }
  return first === 'rules' && ends.SourceName && ends.DestinationName
    ? permissionsView(page, ends)
    : intentionList(page)
}
