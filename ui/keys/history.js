/** Earlier versions of a key, which one click brings back. */
import { h } from '../parts/dom.js'
import { dateOf, say } from '../parts/language.js'
import { Live, change } from '../parts/live.js'
import { bytesOf, contentsOf } from './value.js'

/**
 * @import { KeyValue, KeyVersion } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 * @import { Page } from '../parts/live.js'
 */

/** Long values are only shown in part, because there may be many. */
const shownMax = 10_000

export class History {
  #path
  #actions
  /** Newest first, beginning with the current value or the deletion of the key. @type {Live<KeyVersion[]>} */
  #versions

  /** @param {Page} page @param {string} path @param {Actions} actions */
  constructor(page, path, actions) {
    this.#path = path
    this.#actions = actions
    this.#versions = new Live(`${path}?history`, page)
  }

  /** @param {KeyValue | undefined} current */
  draw(current) {
    // Servers of older releases ignore the question and return the key.
    const versions = (this.#versions.value ?? []).filter(({ Deleted }) => Deleted !== undefined)
    const earlier = versions.map((version, place) => ({ version, next: versions[place - 1] })).slice(1)
    const [newest] = versions
    const latest = newest?.Author && author(newest, period(newest.Time, null))
    if (earlier.length === 0) return latest && h('section.history', latest)
    return h(
      'section.history',
      latest,
      h('h2', say('earlierVersions')),
      h(
        'ol',
        earlier.map(({ version, next }) =>
          h(
            'li',
            // So that a click restores what the reader saw when a version is added above.
            { key: version.ModifyIndex },
            h(
              'span.actions',
              h('b.period', period(version.Time, next?.Time ?? null)),
              !version.Deleted &&
                h(
                  'button',
                  { type: 'button', onclick: () => this.#restore(version, current) },
                  say('restore'),
                ),
            ),
            author(version),
            version.Deleted ? h('p.empty', say('didNotExist')) : shownValue(version, next),
          ),
        ),
      ),
    )
  }

  /** Only over the value that the reader sees. @param {KeyVersion} version @param {KeyValue | undefined} current */
  #restore(version, current) {
    const query = `cas=${current?.ModifyIndex ?? 0}&flags=${version.Flags}`
    void this.#actions.run(async () => {
      if (!(await change('PUT', `${this.#path}?${query}`, bytesOf(version))))
        throw new Error(say('notRestored'))
    })
  }
}

/** @param {KeyVersion} version @param {string} [when] */
function author({ Author, Deleted }, when) {
  if (!Author) return undefined
  const { AccessorID, Description } = Author
  const token = Description ? `${Description} (${AccessorID.slice(0, 8)})` : AccessorID
  return h(
    'p.author',
    { title: AccessorID },
    say(Deleted ? 'deletedBy' : 'writtenBy', { token }),
    when && ` · ${when}`,
  )
}

/** @param {string | null} from @param {string | null} to */
function period(from, to) {
  const [begin, end] = [from, to].map((time) => (time === null ? '' : dateOf(new Date(time))))
  if (!begin) return end ? say('until', { time: end }) : say('unknownTime')
  return end ? say('fromTo', { from: begin, to: end }) : say('since', { time: begin })
}

/** @param {KeyVersion} version @param {KeyVersion | undefined} next */
function shownValue(version, next) {
  const { text, size } = contentsOf(version)
  if (text === '') return h('p.empty', say('emptyValue'))
  if (text === undefined) return h('p.empty', say('valueIsNotText'), ' ', say('countBytes', { count: size }))
  const shown = text.length > shownMax ? `${text.slice(0, shownMax)}…` : text.replace(/\n$/, '')
  const kept = new Set(next && !next.Deleted ? contentsOf(next).text?.split('\n') : undefined)
  return h(
    'pre',
    { tabindex: 0, 'aria-label': say('value'), translate: 'no' },
    shown.split('\n').map((line) => [kept.size === 0 || kept.has(line) ? line : h('b', line), '\n']),
  )
}
