/** The form for the HTTP permissions of one intention. */
import { Actions } from '../parts/actions.js'
import { entryLink, viewLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { focusIn } from '../parts/focus.js'
import { heading, wayUp } from '../parts/heading.js'
import { say, sentence } from '../parts/language.js'
import { Live } from '../parts/live.js'
import { followChain } from './calls.js'
import { effectOf, pathOf, stored } from './changes.js'
import { Drafts } from './drafts.js'
import { comparesText, fieldsOf, newHeader, newRule, permissionOf } from './permission-fields.js'
import { Matches } from './reads.js'
import { endsOf, permissionList, verdictMark } from './wording.js'
import { goOn, write } from './writes.js'

/**
 * @import { Intention } from '../answers.d.ts'
 * @import { Page } from '../parts/live.js'
 * @import { Ends } from './changes.js'
 * @import { HeaderFields, RuleFields } from './permission-fields.js'
 * @typedef {{ rules: RuleFields[], description: string, action: string }} Fields `action` counts if there are no rules
 * @typedef {{ fields: Fields, begunWith: string, seen: string }} Draft `seen` is the effect of the intention that it replaces
 */

/** @type {Drafts<Draft>} */
const drafts = new Drafts(({ fields, begunWith }) => JSON.stringify(fields) !== begunWith)

const methods = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'CONNECT', 'TRACE']
const plain = { spellcheck: 'false', autocapitalize: 'none', translate: 'no' }

/** @param {Page} page @param {Ends} ends */
export function permissionsView(page, ends) {
  const form = new PermissionsForm(page, ends)
  return { title: say('httpRules'), draw: () => form.draw() }
}

class PermissionsForm {
  #page
  #ends
  /** @type {Live<Intention>} */
  #live
  #matches
  #chain
  /** @type {ReturnType<typeof drafts.at>} */
  #draft
  #actions

  /** @param {Page} page @param {Ends} ends */
  constructor(page, ends) {
    this.#page = page
    this.#ends = ends
    this.#live = new Live(pathOf(ends), page)
    this.#matches = new Matches(page, 'destination', ends.DestinationName, 10_000)
    this.#chain = followChain(page, ends.DestinationName)
    this.#draft = drafts.at(pathOf(ends))
    this.#actions = new Actions(page.redraw)
    if (!this.#draft.isUnsaved()) this.#draft.drop()
  }

  draw() {
    const isRead = this.#live.headers && this.#live.refusal === ''
    if (!this.#draft.get() && isRead) this.#draft.set(draftOf(this.#live.value))
    const draft = this.#draft.get()
    const name = this.#ends.DestinationName
    return [
      wayUp([say('intentions'), viewLink('intentions')]),
      heading([say('httpRules'), ' ', h('small.of-rules', endsOf(this.#ends))]),
      this.#chain.value?.Chain.Protocol === 'tcp' &&
        h(
          'p.notice.warning',
          sentence('rulesNeedHttp', {
            name,
            entry: h(
              'u',
              h('a', { href: entryLink({ Kind: 'service-defaults', Name: name }) }, 'service-defaults'),
            ),
          }),
        ),
      draft && this.#form(draft),
    ]
  }

  /** @param {Draft} draft */
  #form(draft) {
    const { fields } = draft
    const now = this.#live.value
    const onsubmit = (/** @type {Event} */ event) => {
      event.preventDefault()
      void this.#actions.run(() => this.#save(draft))
    }
    const leave = () => {
      this.#draft.drop()
      this.#page.go(viewLink('intentions'))
    }
    const accept = () => void Object.assign(draft, { seen: effectOf(now) })
    return h(
      'form.editor.permissions',
      { onsubmit },
      h('p.policy', say('rulesInOrder')),
      h(
        'ol',
        fields.rules.map((rule, at) => h('li', this.#rule(rule, at, fields.rules))),
      ),
      h(
        'div',
        this.#button(say('addRule'), () => fields.rules.push(newRule()), '.permissions > ol > :last-child'),
      ),
      fields.rules.length > 0
        ? h('p.rest', verdictMark(this.#matches.policy), say('unmatchedRequests'))
        : h(
            'label.field.narrow',
            say('withoutRules'),
            this.#select(fields, 'action', { allow: say('allow'), deny: say('deny') }),
          ),
      h('label.field.narrow', say('description'), h('input', this.#text(fields, 'description'))),
      this.#live.headers &&
        effectOf(now) !== draft.seen &&
        h(
          'div.notice.warning.conflict',
          { role: 'alert' },
          h('p', say(now ? 'rulesChanged' : 'rulesDeleted')),
          now && (permissionList(now, this.#matches.policy) || h('p', verdictMark(now.Action ?? 'unknown'))),
          h('button', { onclick: accept }, say('saveMineAnyway')),
        ),
      this.#actions.draw(),
      h(
        'span.actions',
        h('button.main', say('save')),
        h(
          'button',
          { type: 'button', onclick: leave },
          say(this.#draft.isUnsaved() ? 'discardDraft' : 'cancel'),
        ),
      ),
    )
  }

  /** @param {RuleFields} rule @param {number} at @param {RuleFields[]} rules */
  #rule(rule, at, rules) {
    const placeOf = (/** @type {number} */ index) => `.permissions > ol > :nth-child(${index + 1})`
    const move = (/** @type {string} */ text, /** @type {number} */ to) =>
      to >= 0 &&
      to < rules.length &&
      this.#button(text, () => rules.splice(to, 0, ...rules.splice(at, 1)), placeOf(to))
    const method = (/** @type {string} */ name) => {
      const toggle = () =>
        (rule.methods = rule.methods.includes(name)
          ? rule.methods.filter((each) => each !== name)
          : [...rule.methods, name])
      return h(
        'button',
        {
          type: 'button',
          translate: 'no',
          'aria-pressed': String(rule.methods.includes(name)),
          onclick: () => this.#change(toggle),
        },
        name,
      )
    }
    return h(
      'fieldset',
      h('legend', say('ruleNumber', { number: at + 1 })),
      h(
        'div.fields',
        h(
          'label.field',
          say('action'),
          this.#select(rule, 'action', { allow: say('allow'), deny: say('deny') }),
        ),
        h(
          'label.field',
          say('pathTest'),
          this.#select(rule, 'pathTest', {
            PathPrefix: say('testStarts'),
            PathExact: say('testIs'),
            PathRegex: say('testMatches'),
          }),
        ),
        h(
          'label.field.wide',
          say('pathField'),
          h('input', { ...plain, ...this.#text(rule, 'path'), placeholder: say('anyPath') }),
        ),
      ),
      h(
        'div.choices',
        { role: 'group', 'aria-label': say('httpMethods') },
        h('small', say(rule.methods.length > 0 ? 'httpMethods' : 'anyMethod')),
        methods.map(method),
      ),
      rule.headers.map((header) => this.#header(header, rule, placeOf(at))),
      h(
        'div.actions',
        this.#button(
          say('addHeader'),
          () => rule.headers.push(newHeader()),
          `${placeOf(at)} .header:has(+ .actions)`,
        ),
        move(say('moveUp'), at - 1),
        move(say('moveDown'), at + 1),
        this.#button(say('removeRule'), () => rules.splice(at, 1), '.permissions > div'),
      ),
    )
  }

  /** @param {HeaderFields} header @param {RuleFields} rule @param {string} place of the rule */
  #header(header, rule, place) {
    const tests = {
      Exact: say('testIs'),
      Prefix: say('testStarts'),
      Suffix: say('testEnds'),
      Contains: say('testContains'),
      Regex: say('testMatches'),
      Present: say('testPresent'),
    }
    const flag = (/** @type {'isInverted' | 'ignoresCase'} */ name, /** @type {string} */ text) =>
      h(
        'button',
        {
          type: 'button',
          'aria-pressed': String(header[name]),
          onclick: () => this.#change(() => (header[name] = !header[name])),
        },
        text,
      )
    return h(
      'div.fields.header',
      h(
        'label.field',
        say('headerField'),
        h('input', { ...plain, ...this.#text(header, 'name'), required: true }),
      ),
      h('label.field', say('headerTest'), this.#select(header, 'test', tests)),
      header.test !== 'Present' &&
        h(
          'label.field.wide',
          say('headerValue'),
          h('input', { ...plain, ...this.#text(header, 'value'), required: true }),
        ),
      h(
        'span.choices',
        flag('isInverted', say('invertTest')),
        comparesText(header.test) && flag('ignoresCase', say('ignoreCase')),
        this.#button(
          say('removeHeader'),
          () => rule.headers.splice(rule.headers.indexOf(header), 1),
          `${place} .actions`,
        ),
      ),
    )
  }

  /** @param {() => unknown} change */
  #change(change) {
    change()
    this.#page.redraw()
  }

  /** @param {string} text @param {() => unknown} change @param {string} next where the focus goes */
  #button(text, change, next) {
    const onclick = () => {
      this.#change(change)
      requestAnimationFrame(() => focusIn(document.querySelector(next)))
    }
    return h('button', { type: 'button', onclick }, text)
  }

  /** @template {string} Name @param {Record<Name, string>} owner @param {Name} name */
  #text(owner, name) {
    const oninput = (/** @type {{ target: HTMLInputElement }} */ { target }) => {
      owner[name] = target.value
      this.#page.redraw()
    }
    return { value: owner[name], oninput }
  }

  /** @template {string} Name @param {Record<Name, string>} owner @param {Name} name @param {Readonly<Record<string, string>>} options */
  #select(owner, name, options) {
    return h(
      'select',
      this.#text(owner, name),
      Object.entries(options).map(([value, text]) =>
        h('option', { value, selected: value === owner[name] }, text),
      ),
    )
  }

  /** @param {Draft} draft */
  async #save({ fields: { rules, description, action }, seen }) {
    if (effectOf(await stored(this.#ends)) !== seen) throw new Error(say('intentionChanged'))
    const effect = rules.length > 0 ? { Permissions: rules.map(permissionOf) } : { Action: action }
    await write(
      'PUT',
      pathOf(this.#ends),
      JSON.stringify({ ...this.#ends, ...effect, Description: description }),
    )
    this.#draft.drop()
    if (!this.#page.signal.aborted) goOn(this.#page, viewLink('intentions'))
  }
}

/** @param {Intention | undefined} intention @returns {Draft} */
function draftOf(intention) {
  const rules = intention?.Permissions?.map(fieldsOf) ?? [
    { ...newRule(), action: intention?.Action ?? 'allow' },
  ]
  const fields = { rules, description: intention?.Description ?? '', action: intention?.Action ?? 'deny' }
  return { fields, begunWith: JSON.stringify(fields), seen: effectOf(intention) }
}
