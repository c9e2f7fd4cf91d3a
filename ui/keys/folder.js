import { encodeKey, keyLink, kvCommand, viewLink } from '../parts/addresses.ts'
import { Actions } from '../parts/actions.js'
import { clusterNow } from '../parts/clock.ts'
import { h } from '../parts/dom.js'
import { heading, wayUp } from '../parts/heading.js'
import { Listing } from '../parts/listing.js'
import { lengthOf, say, sentence, verbatim } from '../parts/language.js'
import { Live, optional } from '../parts/live.js'
import { absence } from '../parts/visibility.js'
import { hasDraft } from './drafts.js'
import { askToImport } from './import.js'
import { askToDeleteFolder, exportFolder } from './transfer.js'

/**
 * @import { FolderEntry } from '../answers.d.ts'
 * @import { Page } from '../parts/live.js'
 */

/** All parent folders of a key. @param {string} key */
export function foldersAbove(key) {
  const folders = key.split('/').slice(0, -1)
  return wayUp(
    [say('keys'), viewLink('kv')],
    ...folders.map(
      (name, depth) =>
        /** @type {const} */ ([verbatim(name || '/'), keyLink(`${folders.slice(0, depth + 1).join('/')}/`)]),
    ),
  )
}

/** @param {Page} page @param {string} folder empty or with a slash at its end */
export function kvFolder(page, folder) {
  /** @type {Live<string[]>} */
  const keys = new Live(`/v1/kv/${encodeKey(folder)}?keys&separator=/`, page)
  const listing = new Listing(say('searchFolder'), page.redraw)
  const contents = new Contents(page, folder)
  const name = folder === '' ? undefined : folder.split('/').at(-2) || '/'
  const actions = new Actions(page.redraw)
  let creating = false
  const toggle = () => {
    creating = !creating
    page.redraw()
  }
  /** @param {KeyboardEvent} event */
  const close = ({ key, target }) => {
    if (key !== 'Escape' || !(target instanceof Element)) return
    toggle()
    /** @type {HTMLElement | null} */
    const opener = document.querySelector('[aria-expanded=true]')
    opener?.focus()
  }
  return {
    title: name ?? say('keys'),
    draw() {
      // A key may have the same name as the folder. Consul's UI creates folders that way.
      const entries = (keys.value ?? []).filter((key) => key !== folder)
      const isMarked = entries.length < (keys.value?.length ?? 0)
      return [
        folder !== '' && foldersAbove(folder.slice(0, -1)),
        heading(
          name === undefined ? say('keys') : verbatim(name),
          listing.field(),
          h(
            'button',
            { 'aria-expanded': String(creating), onclick: toggle },
            say(creating ? 'cancel' : 'newKey'),
          ),
          folderMenu(page, folder, actions),
        ),
        actions.draw(),
        creating && newKey(page, folder, close),
        keys.known &&
          entries.length === 0 &&
          absence([keys], {
            absent: isMarked ? markedFolder(folder) : emptyFolder(folder),
            hidden: say('keysHidden'),
          }),
        entries.length > 0 &&
          listing.rows((listing.words.trim() && contents.allKeys()) || foldersFirst(entries), {
            textOf: (key) => key.slice(folder.length),
            row: (key) => entryRow(key, folder, contents.of(key)),
          }),
      ]
    },
  }
}

/** Information about a folder that its key names do not provide. */
class Contents {
  #page
  #folder
  /** @type {Live<FolderEntry[]>} */
  #entries
  /** @type {Live<string[]> | undefined} */
  #allKeys
  /** @type {{ rows?: readonly FolderEntry[] | undefined, byKey?: ReadonlyMap<string, FolderEntry> }} */
  #index = {}

  /** @param {Page} page @param {string} folder */
  constructor(page, folder) {
    this.#page = page
    this.#folder = folder
    this.#entries = optional(`/v1/internal/ui/folder?prefix=${encodeURIComponent(folder)}`, page, 5_000)
  }

  /** Includes the keys in subfolders, which the first search loads. */
  allKeys() {
    this.#allKeys ??= optional(`/v1/kv/${encodeKey(this.#folder)}?keys`, this.#page, 30_000)
    return this.#allKeys.value
  }

  /** @param {string} key */
  of(key) {
    const rows = this.#entries.value
    if (this.#index.rows !== rows) this.#index = { rows, byKey: new Map(rows?.map((row) => [row.Key, row])) }
    return this.#index.byKey?.get(key)
  }
}

/** @param {FolderEntry} entry */
function factsOf({ Key, Keys, Bytes, Locks, Time }) {
  const isFolder = kindOf(Key) === 'folder'
  const facts = [
    !isFolder && Locks > 0 && say('locked'),
    isFolder ? say('countKeys', { count: Keys }) : say('countBytes', { count: Bytes }),
    Time && say('changedAgo', { time: lengthOf(clusterNow() - Date.parse(Time)) }),
  ]
  return h('span.facts', facts.filter(Boolean).join(' · '))
}

/** @param {readonly string[]} entries */
function foldersFirst(entries) {
  const { folder = [], key = [] } = Object.groupBy(entries, kindOf)
  return [...folder, ...key]
}

/** @param {string} entry */
const kindOf = (entry) => (entry.endsWith('/') ? 'folder' : 'key')

/** @param {string} key @param {string} folder @param {FolderEntry | undefined} entry */
function entryRow(key, folder, entry) {
  const name = key.slice(folder.length)
  const kind = kindOf(key)
  const shown = [
    h('i', { class: kind, role: 'img', 'aria-label': say(kind) }),
    h('b', verbatim(name)),
    hasDraft(key) && h('span.role', say('unsaved')),
  ]
  const row = hasAddress(key)
    ? h('a.row', { href: keyLink(key) }, shown, entry && factsOf(entry))
    : h('span.row', shown, h('span.end', sentence('cannotOpen', { command: 'proconsul kv' })))
  return h('li', { key }, row)
}

/** Browsers remove `.` and `..` from URLs, even if they are encoded. @param {string} key */
const hasAddress = (key) => key !== '.' && key !== '..'

/** What can be done with all keys in a folder. @param {Page} page @param {string} folder @param {Actions} actions */
function folderMenu(page, folder, actions) {
  const run = (/** @type {() => Promise<void>} */ action) => () => void actions.run(action)
  return h(
    'span.actions',
    h('button', { onclick: run(() => exportFolder(folder)) }, say('export')),
    h(
      'label.button',
      say('import'),
      h('input.hidden', {
        type: 'file',
        accept: '.json',
        onchange: ({ target }) => {
          const [file] = target.files
          target.value = ''
          if (file) void actions.run(() => askToImport(actions, folder, file))
        },
      }),
    ),
    folder !== '' &&
      h('button', { onclick: run(() => askToDeleteFolder(page, folder, actions)) }, say('deleteFolder')),
  )
}

/** Opens an empty editor for a new key. @param {Page} page @param {string} folder @param {(event: KeyboardEvent) => void} onkeydown */
function newKey({ go }, folder, onkeydown) {
  return h(
    'form.new-key',
    {
      onkeydown,
      onsubmit: (event) => {
        event.preventDefault()
        const parts = event.target.elements.name.value.trim().split('/')
        const name = parts.filter((/** @type {string} */ part) => !/^\.{0,2}$/.test(part)).join('/')
        if (name !== '') go(keyLink(`${folder}${name}${parts.at(-1) === '' ? '/' : ''}`))
      },
    },
    h(
      'label',
      verbatim(folder),
      h('input', {
        name: 'name',
        placeholder: say('name'),
        'aria-label': say('nameOfNewKey'),
        created: (element) => element.focus(),
      }),
    ),
    h('button.main', say('next')),
  )
}

/** @param {string} folder */
function emptyFolder(folder) {
  return h(
    'div.empty',
    h('p', say(folder === '' ? 'noKeys' : 'emptyFolder')),
    h('pre', { translate: 'no' }, kvCommand('put', `${folder}greeting`, 'hello')),
  )
}

/** @param {string} folder */
function markedFolder(folder) {
  return h(
    'div.empty',
    h('p', say('markedFolder')),
    h('pre', { translate: 'no' }, kvCommand('delete', folder)),
  )
}
