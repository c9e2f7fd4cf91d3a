/** Shows, edits, creates and deletes a token, policy, role, auth method or binding rule. */
import { accessLink, parameter, viewLink } from '../parts/addresses.ts'
import { identityList, kinds, titleOf } from './access.js'
import { Actions } from '../parts/actions.js'
import { h } from '../parts/dom.js'
import { heading, wayUp } from '../parts/heading.js'
import { dateOf, say, sentence, verbatim } from '../parts/language.js'
import { Live, send } from '../parts/live.js'
import { methodBody, methodFields, ruleBody, ruleFields, rulesOfMethod } from './login-fields.js'

/**
 * @import { AccessRecord, Link } from '../answers.d.ts'
 * @import { Kind } from './access.js'
 * @import { Texts } from '../parts/language.js'
 * @import { Page } from '../parts/live.js'
 */

/** @param {Page} page @param {string} name of the kind @param {string} id `new` for one that does not exist yet */
export function accessRecord(page, name, id) {
  const view = new RecordView(page, name, id === 'new' ? '' : id)
  return { title: view.title, draw: () => view.draw() }
}

/** @type {Readonly<Record<string, keyof Texts>>} */
const consequences = { 'auth-methods': 'methodWillBeDeleted', 'binding-rules': 'ruleWillBeDeleted' }

class RecordView {
  #page
  #name
  /** @type {Kind} */
  #kind
  #id
  /** @type {Live<AccessRecord> | undefined} */
  #stored
  /** @type {Live<Link[]> | undefined} */
  #policies
  /** @type {Live<Link[]> | undefined} */
  #roles
  /** The binding rules of an auth method, or the methods that a rule can have. @type {Live<AccessRecord[]> | undefined} */
  #others
  /** What the user has changed so far. @type {Partial<AccessRecord>} */
  #changes = {}
  /** The version that the changes are based on. @type {number | undefined} */
  #base
  #actions

  /** @param {Page} page @param {string} name @param {string} id */
  constructor(page, name, id) {
    this.#page = page
    this.#actions = new Actions(page.redraw)
    this.#name = name
    this.#kind = /** @type {Kind} */ (kinds[name])
    this.#id = id
    this.#stored = id === '' ? undefined : new Live(`${this.#kind.item}/${encodeURIComponent(id)}`, page)
    if (name === 'auth-methods') {
      if (id === '') this.#changes = { Type: 'oidc' }
      else this.#others = new Live(`/v1/acl/binding-rules?authmethod=${encodeURIComponent(id)}`, page)
    } else if (name === 'binding-rules') {
      if (id === '') this.#changes = { AuthMethod: parameter('method'), BindType: 'role' }
      this.#others = new Live('/v1/acl/auth-methods', page)
    } else {
      this.#policies = new Live('/v1/acl/policies', page)
      this.#roles = new Live('/v1/acl/roles', page)
    }
  }

  get title() {
    return say(this.#id === '' ? this.#kind.texts.new : this.#kind.texts.title)
  }

  draw() {
    const stored = this.#stored?.value
    const record = { ...stored, ...this.#changes }
    const isBuiltIn = this.#name === 'policies' && stored?.Rules !== undefined && isBuiltInId(this.#id)
    return [
      wayUp([say('access'), viewLink('access')], [say(this.#kind.texts.title), accessLink(this.#name)]),
      heading(
        stored ? verbatim(titleOf(stored)) : this.title,
        stored && !isBuiltIn && h('button', { onclick: () => this.#askToDelete(stored) }, say('delete')),
      ),
      this.#actions.draw(),
      this.#stored && this.#stored.known && !stored && h('p.empty', say(this.#kind.texts.missing)),
      (!this.#stored || stored) && this.#form(record, isBuiltIn),
      this.#name === 'auth-methods' && stored?.Name && rulesOfMethod(stored.Name, this.#others?.value),
    ]
  }

  /** @param {Partial<AccessRecord>} record @param {boolean} isBuiltIn */
  #form(record, isBuiltIn) {
    return h(
      'form.editor',
      {
        onsubmit: (event) => {
          event.preventDefault()
          void this.#actions.run(() => this.#save())
        },
      },
      this.#fields(record, isBuiltIn),
      !isBuiltIn && h('span.actions', h('button.main', say(this.#id === '' ? 'create' : 'save'))),
    )
  }

  /** @param {Partial<AccessRecord>} record @param {boolean} isBuiltIn */
  #fields(record, isBuiltIn) {
    const change = (/** @type {Partial<AccessRecord>} */ changes) => this.#change(changes)
    const form = { record, change, isNew: this.#id === '', others: this.#others?.value ?? [] }
    if (this.#name === 'auth-methods') return methodFields(form)
    if (this.#name === 'binding-rules') return ruleFields(form)
    const isToken = this.#name === 'tokens'
    return [
      isToken && this.#id !== '' && identifiers(record),
      !isToken && this.#text('Name', record.Name, { required: true, readonly: isBuiltIn }),
      this.#text('Description', record.Description, { readonly: isBuiltIn }),
      this.#name === 'policies' && this.#rules(record, isBuiltIn),
      this.#name !== 'policies' &&
        this.#choice('Policies', this.#policies?.value ?? [], record.Policies ?? []),
      isToken && this.#choice('Roles', this.#roles?.value ?? [], record.Roles ?? []),
      identityList(record),
      isToken && this.#id === '' && this.#locality(record),
    ]
  }

  /** @param {'Name' | 'Description'} field @param {string | undefined} value @param {Record<string, boolean>} rules */
  #text(field, value = '', rules) {
    return h(
      'label.field',
      say(field === 'Name' ? 'fieldName' : 'description'),
      h('input', { ...rules, value, oninput: (event) => this.#change({ [field]: event.target.value }) }),
    )
  }

  /** @param {Partial<AccessRecord>} record @param {boolean} readonly */
  #rules({ Rules: value = '' }, readonly) {
    return h(
      'label.field',
      say('rules'),
      h('textarea', {
        value,
        readonly,
        rows: 14,
        spellcheck: 'false',
        placeholder: 'key_prefix "shop/" { policy = "read" }',
        oninput: (event) => this.#change({ Rules: event.target.value }),
      }),
    )
  }

  /** @param {'Policies' | 'Roles'} field @param {readonly (Link & { Description?: string })[]} all @param {readonly Link[]} chosen */
  #choice(field, all, chosen) {
    if (all.length === 0) return undefined
    const toggle = (/** @type {Link} */ { ID, Name }, /** @type {boolean} */ isChosen) => {
      const others = chosen.filter((link) => link.ID !== ID)
      this.#change({ [field]: isChosen ? [...others, { ID, Name }] : others })
    }
    return h(
      'fieldset.many',
      h('legend', say(field === 'Roles' ? 'roles' : 'policies')),
      all.map((link) =>
        h(
          'label',
          { key: link.ID },
          h('input', {
            type: 'checkbox',
            checked: chosen.some(({ ID }) => ID === link.ID),
            onchange: (event) => toggle(link, event.target.checked),
          }),
          h('span', verbatim(link.Name), h('small', verbatim(link.Description))),
        ),
      ),
    )
  }

  /** @param {Partial<AccessRecord>} record */
  #locality({ Local = false }) {
    return h(
      'fieldset',
      h('legend', say('valid')),
      [
        { name: say('inAllDatacenters'), local: false },
        { name: say('inThisDatacenter'), local: true },
      ].map(({ name, local }) =>
        h(
          'label',
          { key: name },
          h('input', {
            type: 'radio',
            name: 'locality',
            checked: Local === local,
            onchange: () => this.#change({ Local: local }),
          }),
          name,
        ),
      ),
    )
  }

  /** @param {AccessRecord} record */
  #askToDelete(record) {
    this.#actions.ask({
      title: say(this.#kind.texts.delete),
      about: sentence(consequences[this.#name] ?? 'recordWillBeDeleted', {
        name: h('b', verbatim(titleOf(record))),
      }),
      name: say('delete'),
      run: () => this.#delete(),
    })
  }

  /** @param {Partial<AccessRecord>} changes */
  #change(changes) {
    this.#base ??= this.#stored?.value?.ModifyIndex
    this.#changes = { ...this.#changes, ...changes }
    this.#page.redraw()
  }

  #body() {
    const record = { ...this.#stored?.value, ...this.#changes }
    // The path names a stored method, perhaps in another case.
    if (this.#name === 'auth-methods') return { ...methodBody(record), ...(this.#stored && { Name: '' }) }
    return this.#name === 'binding-rules' ? ruleBody(record) : record
  }

  /** The agent would replace the method, and keep its binding rules for the new issuer. */
  async #refuseTakenName() {
    const wanted = this.#changes.Name?.toLowerCase()
    const methods = /** @type {AccessRecord[]} */ (JSON.parse(await send('GET', '/v1/acl/auth-methods')))
    const name = methods.find(({ Name }) => Name?.toLowerCase() === wanted)?.Name
    if (name) throw new Error(say('methodExists', { name }))
  }

  /** The API has no check-and-set for these records. Warns once, so that saving again overwrites. */
  #refuseConflict() {
    const index = this.#stored?.value?.ModifyIndex ?? 0
    if (this.#base === undefined || index <= this.#base) return
    this.#base = index
    throw new Error(say('recordChanged'))
  }

  async #save() {
    this.#refuseConflict()
    if (this.#name === 'auth-methods' && !this.#stored) await this.#refuseTakenName()
    const body = JSON.stringify(this.#body())
    const address = this.#id === '' ? this.#kind.item : `${this.#kind.item}/${encodeURIComponent(this.#id)}`
    const sent = this.#changes
    const answer = await send('PUT', address, body)
    if (this.#page.signal.aborted) return
    const saved = /** @type {AccessRecord} */ (JSON.parse(answer))
    if (!this.#stored) return this.#page.go(accessLink(this.#name, this.#kind.idOf(saved)))
    // Otherwise, the form would show the old values until the next update.
    this.#stored.value = saved
    // Keep anything that the user has typed in the meantime.
    this.#base = this.#changes === sent ? undefined : saved.ModifyIndex
    if (this.#changes === sent) this.#changes = {}
  }

  async #delete() {
    await send('DELETE', `${this.#kind.item}/${encodeURIComponent(this.#id)}`)
    if (!this.#page.signal.aborted) this.#page.go(accessLink(this.#name))
  }
}

/** @param {string} id */
const isBuiltInId = (id) => id.startsWith('00000000-0000-0000-0000-')

/** Hides the secret, because others may see the screen. @param {Partial<AccessRecord>} record */
function identifiers({ AccessorID, SecretID, AuthMethod, CreateTime, ExpirationTime }) {
  return h(
    'dl.labels',
    h('div', h('dt', say('accessorId')), h('dd.mono', verbatim(AccessorID))),
    SecretID &&
      h(
        'div',
        h('dt', say('secretId')),
        h('dd', h('details.inline', h('summary', say('show')), h('code', { translate: 'no' }, SecretID))),
      ),
    AuthMethod &&
      h(
        'div',
        h('dt', say('authMethod')),
        h('dd', h('a', { href: accessLink('auth-methods', AuthMethod) }, verbatim(AuthMethod))),
      ),
    CreateTime && h('div', h('dt', say('created')), h('dd', dateOf(new Date(CreateTime)))),
    ExpirationTime && h('div', h('dt', say('expires')), h('dd', dateOf(new Date(ExpirationTime)))),
  )
}
