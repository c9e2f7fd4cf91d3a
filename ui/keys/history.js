/** The versions of a key: who changed what, and how to restore one. */
import { tokenOf } from '../history/names.js'
import { h } from '../parts/dom.js'
import { dateOf, say, sentence } from '../parts/language.js'
import { Live, change } from '../parts/live.js'
import { differenceView } from './difference-view.js'
import { bytesOf, contentsOf } from './value.js'

/**
 * @import { KeyValue, KeyVersion } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 * @import { Child } from '../parts/dom.js'
 * @import { Page } from '../parts/live.js'
 */

/** Diffing is slow, and views render often. @type {WeakMap<KeyVersion, Child>} */
const compared = new WeakMap()

export class History {
  #path
  #actions
  #redraw
  /** Newest first, beginning with the current value or the deletion of the key. @type {Live<KeyVersion[]>} */
  #versions
  /** Indexes of the versions that show their whole value. @type {Set<number>} */
  #whole = new Set()

  /** @param {Page} page @param {string} path @param {Actions} actions */
  constructor(page, path, actions) {
    this.#path = path
    this.#actions = actions
    this.#redraw = page.redraw
    this.#versions = new Live(`${path}?history`, page)
  }

  /** @param {KeyValue | undefined} current */
  draw(current) {
    // Older servers ignore the `history` parameter and return the key itself.
    const versions = (this.#versions.value ?? []).filter(({ Deleted }) => Deleted !== undefined)
    if (versions.length < 2 && !versions[0]?.Time) return undefined
    return h(
      'section.history',
      h('h2', say('versions')),
      h(
        'ol',
        versions.map((version, place) =>
          h(
            'li',
            // Keyed, so that a click restores the version that the user saw, even if a newer one is added above.
            { key: version.ModifyIndex },
            h(
              'header',
              origin(version),
              place === 0
                ? !version.Deleted && h('span.role', say('currentVersion'))
                : this.#buttons(version, current),
            ),
            versions.length > 1 && this.#content(version, versions[place + 1]),
          ),
        ),
      ),
    )
  }

  /** @param {KeyVersion} version @param {KeyValue | undefined} current */
  #buttons(version, current) {
    const index = version.ModifyIndex
    const toggle = () => {
      if (!this.#whole.delete(index)) this.#whole.add(index)
      this.#redraw()
    }
    return (
      !version.Deleted &&
      h(
        'span.actions',
        h(
          'button',
          { type: 'button', 'aria-pressed': String(this.#whole.has(index)), onclick: toggle },
          say('wholeValue'),
        ),
        h('button', { type: 'button', onclick: () => this.#askToRestore(version, current) }, say('restore')),
      )
    )
  }

  /** @param {KeyVersion} version @param {KeyVersion | undefined} previous */
  #content(version, previous) {
    if (version.Deleted) return undefined
    if (this.#whole.has(version.ModifyIndex)) return wholeValue(version)
    if (!compared.has(version))
      compared.set(
        version,
        previous ? changesOf(previous.Deleted ? undefined : previous, version) : wholeValue(version),
      )
    return compared.get(version)
  }

  /**
   * Uses check-and-set, so it only overwrites the value that the user sees.
   * @param {KeyVersion} version
   * @param {KeyValue | undefined} current
   */
  #askToRestore(version, current) {
    const expiry = current?.Expire ? `&expire=${current.Expire}` : ''
    const query = `cas=${current?.ModifyIndex ?? 0}&flags=${version.Flags}${expiry}`
    this.#actions.ask({
      title: say('restoreVersion'),
      about: [h('p', say('restoreChanges')), changesOf(current, version)],
      name: say('restore'),
      isHarmless: true,
      run: async () => {
        if (!(await change('PUT', `${this.#path}?${query}`, bytesOf(version))))
          throw new Error(say('notRestored'))
      },
    })
  }
}

/** @param {KeyVersion} version */
function origin({ Time, Author, Deleted }) {
  const who = Author
    ? sentence(Deleted ? 'deletedBy' : 'writtenBy', { token: tokenOf(Author) })
    : Deleted && say('deleted')
  return [h('b.period', Time ? dateOf(new Date(Time)) : say('unknownTime')), who && h('span.author', who)]
}

/** @param {Pick<KeyValue, 'Value' | 'Flags'> | undefined} before @param {KeyVersion} after */
function changesOf(before, after) {
  const [old, { text }] = [before && contentsOf(before).text, contentsOf(after)]
  const flags =
    before && before.Flags !== after.Flags && say('flagsChanged', { from: before.Flags, to: after.Flags })
  const isComparable = text !== undefined && (text !== '' || old)
  const lines = isComparable ? differenceView(old || undefined, text) : wholeValue(after)
  return [lines ?? h('p.empty', say('sameValue')), flags && h('p.empty', flags)]
}

/** @param {KeyVersion} version */
function wholeValue(version) {
  const { text, size } = contentsOf(version)
  if (text === '') return h('p.empty', say('emptyValue'))
  if (text === undefined) return h('p.empty', say('valueIsNotText'), ' ', say('countBytes', { count: size }))
  return h('pre', { tabindex: 0, 'aria-label': say('value'), translate: 'no' }, text.replace(/\n$/, ''))
}
