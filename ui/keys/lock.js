/** Who holds the lock on a key. */
import { inDatacenter, nodeLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { dateOf, say, sentence, verbatim } from '../parts/language.js'
import { askToEnd } from '../catalog/sessions.js'
import { Live } from '../parts/live.js'
import { ask } from '../parts/session.ts'
import { keyPath } from './drafts.js'

/**
 * @import { KeyValue, KeyVersion, Session } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 * @import { Page } from '../parts/live.js'
 */

export class Lock {
  #page
  #actions
  #id = ''
  #leaving = new AbortController()
  /** @type {Live<Session[]> | undefined} */
  #session
  /** When the key was locked, if the agent knows. @type {string | undefined} */
  #since

  /** @param {Page} page @param {Actions} actions */
  constructor(page, actions) {
    this.#page = page
    this.#actions = actions
  }

  /** @param {KeyValue | undefined} record @param {boolean} isEditing */
  draw(record, isEditing) {
    this.#follow(record)
    if (this.#id === '') return undefined
    const session = this.#session?.value?.[0]
    return h(
      'div.notice.warning.lock',
      h('i.padlock'),
      h(
        'p',
        session
          ? sentence('lockedBy', {
              name: h('b', verbatim(session.Name || session.ID)),
              node: h('a', { href: nodeLink(session.Node) }, verbatim(session.Node)),
            })
          : sentence('lockedByUnknown', { id: this.#id }),
        say('space'),
        this.#since && [say('lockedSince', { time: dateOf(new Date(this.#since)) }), say('space')],
        isEditing && say('editingLocked'),
      ),
      session &&
        h('button', { type: 'button', onclick: () => askToEnd(this.#actions, session) }, say('endSession')),
    )
  }

  /** @param {KeyValue | undefined} record */
  #follow(record) {
    const id = record?.Session ?? ''
    if (id === this.#id) return
    this.#id = id
    this.#since = undefined
    if (record && id !== '') void this.#readTime(record.Key)
    this.#leaving.abort()
    this.#leaving = new AbortController()
    const signal = AbortSignal.any([this.#page.signal, this.#leaving.signal])
    this.#session = id === '' ? undefined : new Live(`/v1/session/info/${id}`, { ...this.#page, signal })
  }

  /** @param {string} key */
  async #readTime(key) {
    const response = await ask(inDatacenter(`${keyPath(key)}?history&stale`)).catch(() => undefined)
    if (!response?.ok) return
    /** @type {readonly KeyVersion[]} */
    const [current] = await response.json()
    this.#since = current?.LockedAt
    this.#page.redraw()
  }
}
