/** The list of all config entries. */
import { entryLink, viewLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { heading } from '../parts/heading.js'
import { say, verbatim, written } from '../parts/language.js'
import { Listing } from '../parts/listing.js'
import { Live } from '../parts/live.js'
import { absence, loginLink, mayOmit } from '../parts/visibility.js'
import { gistOf, withName } from './entry-text.js'
import { drafts } from './entry.js'
import { meshTabs } from './wording.js'
import { entryPath } from './writes.js'

/**
 * @import { Page } from '../parts/live.js'
 * @import { Entry } from './answers.d.ts'
 */

const gistMax = 6

/** @param {Page} page */
export function entryList(page) {
  /** @type {Live<Entry[]>} */
  const entries = new Live('/v1/config/', page)
  const listing = new Listing(say('searchEntries'), page.redraw)
  return {
    title: say('configEntries'),
    draw() {
      const all = entries.value ?? []
      const hidden = say('entriesHidden')
      return [
        meshTabs('entries'),
        heading(
          [say('configEntries'), ' ', h('small', all.length > 0 && written(all.length))],
          listing.field(),
          h(
            'a.button.main',
            { href: viewLink('entries/new') },
            say(drafts.at('new').isUnsaved() ? 'resumeEntry' : 'newEntry'),
          ),
        ),
        all.length > 0 &&
          listing.rows(all, {
            nameOf: (each) => `${withName(each).Name} ${each.Kind}`,
            textOf: (each) => [each.Kind, each.Name, ...gistOf(each)].join(' '),
            row: (each) => entryRow(withName(each)),
          }),
        all.length > 0 && mayOmit(entries) && h('p.empty', hidden, ' ', loginLink('a.button')),
        entries.value?.length === 0 && absence([entries], { absent: h('p.empty', say('noEntries')), hidden }),
      ]
    },
  }
}

/** @param {Entry} entry */
function entryRow(entry) {
  const gist = gistOf(entry)
  return h(
    'li',
    { key: entryPath(entry) },
    h(
      'a.row.plain.entry-row',
      { href: entryLink(entry) },
      h('b', verbatim(entry.Name)),
      h('span.mono', verbatim(entry.Kind)),
      h(
        'span.gist',
        drafts.at(entryPath(entry)).isUnsaved() && h('span.warning', say('entryUnsaved')),
        verbatim([...gist.slice(0, gistMax), ...(gist.length > gistMax ? ['…'] : [])].join(' · ')),
      ),
    ),
  )
}
