import { Consumers } from '../catalog/consumers.js'
import { encodeKey, inDatacenter, keyLink } from '../parts/addresses.ts'
import { Actions } from '../parts/actions.js'
import { h } from '../parts/dom.js'
import { copyButton, saveFile } from '../parts/files.js'
import { takeFocus } from '../parts/focus.js'
import { heading } from '../parts/heading.js'
import { duration, say, sentence, verbatim } from '../parts/language.js'
import { Live, change } from '../parts/live.js'
import { drafts, isUnsaved, keyPath } from './drafts.js'
import { SyntaxCheck, changes, codeField, faultNotice, formatChoice } from './editor.js'
import { foldersAbove } from './folder.js'
import { formatOf, tidied } from './formats.js'
import { History } from './history.js'
import { Lock } from './lock.js'
import { bytesOf, contentsOf, valueView } from './value.js'

/**
 * @import { KeyValue } from '../answers.d.ts'
 * @import { Page } from '../parts/live.js'
 * @import { Draft } from './drafts.js'
 * @import { Format } from './formats.js'
 */

/** @type {Draft} */
const blank = { text: '', begunWith: '', base: 0, state: 'open' }

/** @param {Page} page @param {string} key */
export function kvKey(page, key) {
  const view = new KeyView(page, key)
  return { title: key.split('/').at(-1) ?? key, draw: () => view.draw() }
}

class KeyView {
  #page
  #key
  #path
  #address
  /** @type {Live<KeyValue[]>} */
  #stored
  #actions
  #lock
  #history
  #consumers
  #syntax
  /** The format that the user chose instead of the detected one. @type {{ format: Format | undefined } | undefined} */
  #chosen
  /** A folder with the same name, which is often what the user meant. @type {Live<string[]> | undefined} */
  #folder
  /** After an edit, the focus returns to the button that started it. */
  #hasEdited = false
  /** Set if the user opened the editor, which then gets the focus. The editor also opens if somebody else deletes the key. */
  #isAskedToEdit = true

  /** @param {Page} page @param {string} key */
  constructor(page, key) {
    this.#page = page
    this.#key = key
    this.#path = keyPath(key)
    this.#address = inDatacenter(this.#path)
    this.#stored = new Live(this.#path, page)
    this.#actions = new Actions(page.redraw)
    this.#lock = new Lock(page, this.#actions)
    this.#history = new History(page, this.#path, this.#actions)
    this.#consumers = new Consumers(page, `key-consumers/${encodeKey(key)}`)
    this.#syntax = new SyntaxCheck(page.redraw)
    if (this.#draft && !isUnsaved(this.#draft)) this.#draft = undefined
  }

  get #draft() {
    return drafts.get(this.#address)
  }

  set #draft(draft) {
    if (draft) drafts.set(this.#address, draft)
    else drafts.delete(this.#address)
  }

  draw() {
    const record = this.#stored.value?.[0]
    const index = record?.ModifyIndex ?? 0
    if (this.#draft && this.#draft.base !== index && isSaved(this.#draft, record)) this.#draft = undefined
    const isShown = record && !this.#draft
    if (isShown) this.#isAskedToEdit = false
    return [
      foldersAbove(this.#key),
      heading(verbatim(this.#key.split('/').at(-1)), isShown && this.#buttons(record)),
      this.#actions.draw(),
      this.#lock.draw(record, !isShown),
      record?.Expire && h('p.notice.warning', say('keyExpires', { time: duration(record.Expire) })),
      this.#stored.known && !record && this.#folderNotice(),
      this.#stored.known && (isShown ? this.#value(record) : this.#editor(record)),
      record && this.#consumers.draw(index),
      // Restoring an earlier version replaces the current one, so it must be known.
      this.#stored.known && this.#history.draw(record),
    ]
  }

  /** @param {KeyValue} record */
  #value(record) {
    const { text = '' } = contentsOf(record)
    const format = this.#formatOf(text)
    return valueView(record, {
      format,
      choice: text !== '' && this.#formatChoice(format),
      download: () => this.#download(record),
    })
  }

  /** @param {string} text */
  #formatOf(text) {
    return this.#chosen ? this.#chosen.format : formatOf(this.#key, text)
  }

  /** @param {Format | undefined} format */
  #formatChoice(format) {
    return formatChoice(format, (chosen) => {
      this.#chosen = { format: chosen }
      this.#page.redraw()
    })
  }

  #folderNotice() {
    this.#folder ??= new Live(`${this.#path}/?keys&separator=/`, this.#page)
    const name = `${this.#key}/`
    return (
      this.#folder.value &&
      h(
        'p.notice.warning',
        sentence('folderExists', { folder: h('a', { href: keyLink(name) }, verbatim(name)) }),
      )
    )
  }

  /** @param {KeyValue} record */
  #buttons(record) {
    const { text, obstacle } = contentsOf(record)
    return h(
      'span.actions',
      obstacle === '' &&
        h(
          'button.main',
          {
            onclick: () => this.#begin(textOf(record) ?? '', record.ModifyIndex),
            created: (element) => this.#hasEdited && takeFocus(element),
          },
          say('edit'),
        ),
      text && copyButton(text, this.#page.redraw),
      h('button', { onclick: () => this.#download(record) }, say('download')),
      h('button', { onclick: () => this.#askToDelete(record) }, say('delete')),
    )
  }

  /** @param {KeyValue} record */
  #download(record) {
    saveFile(this.#key.split('/').at(-1) ?? this.#key, bytesOf(record))
  }

  /** @param {string} text @param {number} base */
  #begin(text, base) {
    this.#hasEdited = true
    this.#isAskedToEdit = true
    this.#edit({ text, begunWith: text, base, state: 'open' })
  }

  /** @param {KeyValue | undefined} record */
  #editor(record) {
    const draft = this.#draft ?? blank
    const index = record?.ModifyIndex ?? 0
    const isOpen = draft.state === 'open'
    const overtaken = isOpen && draft.base !== index
    const save = () => void this.#save(record)
    const { text } = draft
    const format = this.#formatOf(text)
    const fault = this.#syntax.of(format, text)
    const change = (/** @type {string} */ changed) => this.#edit({ ...(this.#draft ?? blank), text: changed })
    return h(
      'form.editor',
      {
        onsubmit: (event) => {
          event.preventDefault()
          save()
        },
        onkeydown: (event) => {
          if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) save()
          if (event.key === 'Escape' && !isUnsaved(draft)) this.#cancel()
        },
      },
      index === 0 && draft.base === 0 && h('p', say('newKeyValue')),
      codeField({
        label: say('valueOf', { key: this.#key }),
        text,
        format,
        readonly: !isOpen,
        isFocused: this.#isAskedToEdit,
        change,
      }),
      format && fault && faultNotice(format, fault),
      h(
        'span.actions',
        // Disabled buttons would lose the focus.
        h('button.main', { 'aria-disabled': overtaken && 'true' }, say(saveText(draft, fault !== undefined))),
        h('button', { type: 'button', onclick: () => this.#cancel() }, say('cancel')),
        format &&
          !fault &&
          h(
            'button',
            { type: 'button', onclick: () => void this.#actions.run(() => this.#tidy(format, text)) },
            say('tidy'),
          ),
        this.#formatChoice(format),
      ),
      overtaken && this.#conflict(draft, record),
      draft.base > 0 && changes(draft.begunWith, text),
    )
  }

  /** The first call is slow. Anything that the user types in the meantime is kept. @param {Format} format @param {string} text */
  async #tidy(format, text) {
    const tidy = await tidied(format, text)
    if (tidy === undefined) throw new Error(say('notTidied'))
    const draft = this.#draft ?? blank
    if (draft.text === text && draft.state === 'open') this.#edit({ ...draft, text: tidy })
  }

  /** Leaves a key that does not exist. */
  #cancel() {
    if (this.#draft && this.#stored.value) return this.#edit(undefined)
    this.#draft = undefined
    this.#page.go(this.#above)
  }

  get #above() {
    return keyLink(this.#key.replace(/[^/]*$/, ''))
  }

  /** The key was changed after this draft was started. @param {Draft} draft @param {KeyValue | undefined} record */
  #conflict(draft, record) {
    const base = record?.ModifyIndex ?? 0
    const keep = (/** @type {{ target: HTMLButtonElement }} */ { target }) => {
      this.#edit({ ...draft, base })
      target.form?.querySelector('textarea')?.focus()
    }
    return h(
      'div.notice.warning',
      { role: 'alert' },
      h('p', say(record ? 'changedWhileEditing' : 'deletedWhileEditing')),
      record && h('pre', { translate: 'no' }, contentsOf(record).text ?? say('notText')),
      h(
        'span.actions',
        h('button', { type: 'button', onclick: keep }, say(record ? 'keepMine' : 'createAgain')),
        h(
          'button',
          { type: 'button', onclick: () => this.#edit(undefined) },
          say(record ? 'useCurrent' : 'discardMine'),
        ),
      ),
    )
  }

  /** @param {KeyValue} record */
  #askToDelete(record) {
    const isLocked = record.Session !== undefined
    this.#actions.ask({
      title: say('deleteKey'),
      about: [
        sentence('keyWillBeDeleted', { key: h('b.mono', verbatim(this.#key)) }),
        isLocked && [say('space'), say('deletingLocked')],
      ],
      name: say('delete'),
      run: () => this.#delete(record),
    })
  }

  /** @param {Draft | undefined} draft */
  #edit(draft) {
    this.#draft = draft
    this.#actions.clear()
    this.#page.redraw()
  }

  /**
   * Sends only once, even if the keys are pressed again before the next rendering. @param {KeyValue | undefined} record
   */
  async #save(record) {
    const draft = this.#draft ?? blank
    if (draft.state !== 'open' || draft.base !== (record?.ModifyIndex ?? 0)) return
    const before = record && contentsOf(record)
    const text = draft.text.replaceAll('\n', before?.lineEnd ?? '\n')
    // An identical write would not change the key, so there would be no update to wait for.
    if (text === before?.text) return this.#edit(undefined)
    this.#hasEdited = true
    /** @type {Draft} */
    const sent = { ...draft, state: 'sent' }
    this.#edit(sent)
    const expiry = record?.Expire ? `&expire=${record.Expire}` : ''
    let isWritten = false
    await this.#actions.run(async () => {
      isWritten = await change(
        'PUT',
        `${this.#path}?cas=${draft.base}&flags=${record?.Flags ?? 0}${expiry}`,
        text,
      )
    })
    // If the key was changed in the meantime, the new value arrives by itself.
    if (this.#draft === sent)
      this.#draft = { ...draft, state: isWritten ? 'done' : 'open', attempted: draft.text }
    this.#page.redraw()
  }

  /** @param {KeyValue} record */
  async #delete(record) {
    const isGone = await change('DELETE', `${this.#path}?cas=${record.ModifyIndex}`)
    // If the user has opened another view in the meantime, stay there.
    if (this.#page.signal.aborted) return
    if (!isGone) throw new Error(say('notDeleted'))
    this.#page.go(this.#above)
  }
}

/**
 * Whether the key now has this text, even if the agent never confirmed the write.
 *
 * @param {Draft} draft
 * @param {KeyValue | undefined} record
 */
function isSaved({ text, state, attempted }, record) {
  if (state !== 'open') return state === 'done'
  return record !== undefined && text === attempted && textOf(record) === text
}

/** The value with the line endings that a text field uses. @param {KeyValue} record */
const textOf = (record) => contentsOf(record).text?.replaceAll('\r\n', '\n')

/** @param {Draft} draft @param {boolean} isFaulty */
function saveText({ base, state }, isFaulty) {
  if (state !== 'open') return 'saving'
  if (isFaulty) return 'saveAnyway'
  return base === 0 ? 'create' : 'save'
}
