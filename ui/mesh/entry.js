/** One config entry. Writes and deletes use check-and-set against the version that the user has seen. */
import { codeLines } from '../keys/code.js'
import { differenceView } from '../keys/difference-view.js'
import { SyntaxCheck, changes, codeField, faultNotice } from '../keys/editor.js'
import { Actions } from '../parts/actions.js'
import { entryLink, parameter, viewLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { takeFocus } from '../parts/focus.js'
import { heading, wayUp } from '../parts/heading.js'
import { say, sentence, verbatim } from '../parts/language.js'
import { Live } from '../parts/live.js'
import { Drafts } from './drafts.js'
import { hasLegacyIds, idIn, kinds, templateOf, textOf, withName } from './entry-text.js'
import { linkTo } from './wording.js'
import { entryPath, goOn, putEntry, warningsNotice, write } from './writes.js'

/**
 * @import { Page } from '../parts/live.js'
 * @import { Entry } from './answers.d.ts'
 * @typedef {Pick<Entry, 'Kind' | 'Name'>} Id
 * @typedef {{ text: string, begunWith: string, base: number }} Draft `base` is the index that it replaces, 0 for none
 */

/** By `entryPath`, or `new`. @type {Drafts<Draft>} */
export const drafts = new Drafts(({ text, begunWith }) => text !== begunWith)

/** @param {Page} page @param {Id} [id] without it, a new one */
export function entryView(page, id) {
  const view = new EntryView(page, id)
  return { title: id ? `${id.Kind}/${id.Name}` : say('newEntry'), draw: () => view.draw() }
}

class EntryView {
  #page
  #id
  /** @type {Live<Entry> | undefined} */
  #live
  /** @type {ReturnType<typeof drafts.at>} */
  #draft
  #actions
  #syntax
  #isSaving = false
  #wasEdited = false

  /** @param {Page} page @param {Id | undefined} id */
  constructor(page, id) {
    this.#page = page
    this.#id = id
    this.#live = id && new Live(`/v1/config/${entryPath(id)}`, page)
    this.#draft = drafts.at(id ? entryPath(id) : 'new')
    this.#actions = new Actions(page.redraw)
    this.#syntax = new SyntaxCheck(page.redraw)
    if (!id && !this.#draft.isUnsaved())
      this.#begin(templateOf(parameter('kind') || 'service-defaults', parameter('name')), 0)
  }

  /** @param {string} text @param {number} base */
  #begin(text, base) {
    this.#draft.set({ text, begunWith: text, base })
    this.#page.redraw()
  }

  draw() {
    const [id, draft, stored] = [this.#id, this.#draft.get(), this.#live?.value]
    const edit = stored && {
      onclick: () => this.#begin(textOf(stored), stored.ModifyIndex),
      created: (/** @type {HTMLElement} */ button) => {
        if (this.#wasEdited) takeFocus(button)
      },
    }
    return [
      wayUp([say('configEntries'), viewLink('entries')]),
      heading(
        id ? [verbatim(id.Name), ' ', h('small', verbatim(id.Kind))] : say('newEntry'),
        stored &&
          !draft &&
          edit &&
          h(
            'span.actions',
            h('button.main', edit, say('edit')),
            h('button', { onclick: () => this.#askToDelete(withName(stored)) }, say('delete')),
          ),
      ),
      warningsNotice(),
      !draft && this.#actions.draw(),
      draft ? this.#editor(draft, stored) : id && this.#stored(id, stored),
    ]
  }

  /** @param {Id} id @param {Entry | undefined} stored */
  #stored({ Kind, Name }, stored) {
    if (!stored) {
      const create = h('button', { onclick: () => this.#begin(templateOf(Kind, Name), 0) }, say('create'))
      return this.#live?.known && h('div.empty.unseen', h('p', say('noSuchEntry')), create)
    }
    const isOfService = /^service-|-gateway$/.test(Kind) && Name !== '*'
    return [
      h(
        'div.value',
        h('pre.code', { translate: 'no', tabindex: 0 }, codeLines(textOf(stored).trimEnd(), 'json')),
      ),
      isOfService && h('p.empty', sentence('entryOfService', { name: h('u', linkTo(Name)) })),
    ]
  }

  /** @param {Draft} draft @param {Entry | undefined} stored */
  #editor(draft, stored) {
    this.#wasEdited = true
    const fault = this.#syntax.of('json', draft.text)
    const change = (/** @type {string} */ text) => {
      draft.text = text
      this.#page.redraw()
    }
    const index = stored?.ModifyIndex ?? 0
    const hasConflict = Boolean(this.#live?.headers) && index !== draft.base && !this.#isSaving
    const save = () => void this.#actions.run(() => this.#save(draft))
    const onkeydown = (/** @type {KeyboardEvent} */ { key, ctrlKey, metaKey }) => {
      if (key === 'Enter' && (ctrlKey || metaKey)) save()
      if (key === 'Escape' && !this.#draft.isUnsaved()) this.#discard()
    }
    return h(
      'div.editor.entry',
      { onkeydown },
      !this.#id && this.#kindChoice(draft),
      stored && hasLegacyIds(stored) && h('p.empty', say('entryEndsIds')),
      codeField({
        label: say('entryAsJson'),
        text: draft.text,
        format: 'json',
        readonly: this.#isSaving,
        isFocused: Boolean(this.#id),
        change,
      }),
      fault && faultNotice('json', fault),
      hasConflict && this.#conflict(draft, stored),
      this.#actions.draw(),
      h(
        'span.actions',
        h('button.main', { onclick: save, 'aria-disabled': this.#isSaving && 'true' }, say('save')),
        h(
          'button',
          { onclick: () => this.#discard() },
          say(this.#draft.isUnsaved() ? 'discardDraft' : 'cancel'),
        ),
      ),
      draft.base > 0 && changes(draft.begunWith, draft.text),
    )
  }

  /** Offered only while it would not replace anything that the user typed. @param {Draft} draft */
  #kindChoice(draft) {
    const { Kind, Name = '' } = idIn(draft.text) ?? {}
    const onchange = (/** @type {{ target: HTMLSelectElement }} */ { target }) =>
      this.#begin(
        templateOf(target.value, Kind === 'mesh' || Kind === 'proxy-defaults' ? parameter('name') : Name),
        0,
      )
    return h(
      'label.field.narrow',
      say('startWithKind'),
      h(
        'select',
        { onchange, disabled: this.#draft.isUnsaved(), translate: 'no' },
        kinds.map((kind) => h('option', { value: kind, selected: kind === Kind }, kind)),
      ),
    )
  }

  /** @param {Draft} draft @param {Entry | undefined} stored */
  #conflict(draft, stored) {
    const now = stored ? textOf(stored) : ''
    const overwrite = () => {
      Object.assign(draft, { begunWith: now, base: stored?.ModifyIndex ?? 0 })
      void this.#actions.run(() => this.#save(draft))
    }
    return h(
      'div.notice.warning.conflict',
      { role: 'alert' },
      h('p', say(stored ? 'entryChanged' : 'entryDeleted')),
      stored && differenceView(draft.base > 0 ? draft.begunWith : undefined, now),
      h('button', { onclick: overwrite }, say('saveMineAnyway')),
    )
  }

  #discard() {
    this.#draft.drop()
    this.#actions.clear()
    if (this.#id) this.#page.redraw()
    else this.#page.go(viewLink('entries'))
  }

  /** With another kind or name, the text is a new entry, and replaces nothing. @param {Draft} draft */
  async #save({ text, base }) {
    if (this.#isSaving) return
    const id = idIn(text)
    if (!id) throw new Error(say('entryIsNoJson'))
    const isSame = this.#id !== undefined && entryPath(id).toLowerCase() === entryPath(this.#id).toLowerCase()
    this.#isSaving = true
    const isWritten = await putEntry(text, isSame ? base : 0).finally(() => (this.#isSaving = false))
    if (!isWritten)
      throw new Error(isSame ? say('entryNotSaved') : say('entryExists', { name: `${id.Kind}/${id.Name}` }))
    this.#draft.drop()
    if (!isSame && !this.#page.signal.aborted) goOn(this.#page, entryLink(id))
  }

  /** @param {Entry} entry */
  #askToDelete(entry) {
    this.#actions.ask({
      title: say('deleteEntry'),
      about: sentence('entryDeletionApplies', { name: `${entry.Kind}/${entry.Name}` }),
      name: say('delete'),
      run: async () => {
        if (!(await write('DELETE', `/v1/config/${entryPath(entry)}?cas=${entry.ModifyIndex}`)))
          throw new Error(say('entryNotDeleted'))
        if (!this.#page.signal.aborted) goOn(this.#page, viewLink('entries'))
      },
    })
  }
}
