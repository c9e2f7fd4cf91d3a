/** The fields of auth methods and binding rules. */
import { accessLink, root, withParameters } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'
import { recordRow } from './access.js'

/**
 * @import { AccessRecord } from '../answers.d.ts'
 * @import { Texts } from '../parts/language.js'
 *
 * @typedef {object} Form
 * @property {AccessRecord & { configText?: string }} record with the user's changes
 * @property {boolean} isNew
 * @property {(changes: Record<string, unknown>) => void} change
 * @property {readonly AccessRecord[]} others the binding rules of the method, or the methods that a rule can have
 */

const hidden = '<hidden>'
const secretName = /^(?:OIDCClientSecret|ServiceAccountJWT|PemKey)$/i

/** @type {Readonly<Record<string, object>>} */
const examples = {
  oidc: {
    OIDCDiscoveryURL: 'https://sso.example.com',
    OIDCClientID: 'proconsul',
    OIDCClientSecret: '',
    OIDCScopes: ['email', 'profile'],
    ListClaimMappings: { groups: 'groups' },
    AllowedRedirectURIs: [`${location.origin}${root}oidc/callback`, 'http://localhost:8550/oidc/callback'],
  },
  jwt: {
    OIDCDiscoveryURL: 'https://issuer.example.com',
    BoundAudiences: ['proconsul'],
    ClaimMappings: { sub: 'subject' },
  },
  kubernetes: { Host: 'https://10.0.0.1:6443', CACert: '', ServiceAccountJWT: '' },
}

/** Without secrets, because others may see the screen. @param {Form['record']} method */
const configTextOf = ({ configText, Config, Type = '' }) =>
  configText ??
  JSON.stringify(
    Config ?? examples[Type] ?? {},
    (name, value) => (value && secretName.test(name) ? hidden : value),
    2,
  )

/** The request body. A secret that the user has left hidden keeps its value. @param {Form['record']} method */
export function methodBody({ configText, ...method }) {
  /** @type {Map<string, unknown>} */
  const secrets = new Map()
  JSON.stringify(method.Config, (name, value) =>
    secretName.test(name) ? void secrets.set(name.toLowerCase(), value) : value,
  )
  try {
    const text = configTextOf({ ...method, ...(configText !== undefined && { configText }) })
    const Config = JSON.parse(text, (name, value) =>
      value === hidden ? secrets.get(name.toLowerCase()) : value,
    )
    return { ...method, Config }
  } catch (error) {
    throw new Error(say('configIsNoJson', { reason: /** @type {Error} */ (error).message }), { cause: error })
  }
}

/** @param {Form} form */
export function methodFields(form) {
  const { record, isNew, change } = form
  return [
    h(
      'div.pairs',
      input(form, 'Name', 'fieldName', { required: true, readonly: !isNew }),
      choice(form, 'Type', 'methodType', isNew ? Object.keys(examples) : []),
      input(form, 'DisplayName', 'displayName'),
      input(form, 'Description', 'description'),
      input(form, 'MaxTokenTTL', 'tokenLifetime', {
        placeholder: record.Type === 'oidc' ? '8h' : say('untilLogout'),
      }),
      h(
        'label.field',
        say('tokensValid'),
        h(
          'select',
          { onchange: (event) => change({ TokenLocality: event.target.value }) },
          h('option', { value: 'local' }, say('inThisDatacenter')),
          h(
            'option',
            { value: 'global', selected: record.TokenLocality === 'global' },
            say('inAllDatacenters'),
          ),
        ),
      ),
    ),
    h(
      'label.field',
      say('methodConfig'),
      h('textarea', {
        value: configTextOf(record),
        rows: 18,
        spellcheck: 'false',
        oninput: (event) => change({ configText: event.target.value }),
      }),
    ),
  ]
}

/** @param {string} method @param {readonly AccessRecord[] | undefined} rules */
export function rulesOfMethod(method, rules) {
  return [
    h(
      'header.heading.minor',
      h('h2', say('bindingRules'), ' ', h('small', rules?.length)),
      h(
        'a.button',
        { href: withParameters(accessLink('binding-rules', 'new'), { method }) },
        say('newBindingRule'),
      ),
    ),
    rules?.length === 0
      ? h('p.empty', say('noBindingRules'))
      : rules &&
        h(
          'div.listing',
          h(
            'ul.rows',
            rules.map((rule) => recordRow('binding-rules', rule)),
          ),
        ),
  ]
}

/** @param {Form} form */
export function ruleFields(form) {
  const { record, isNew, change, others } = form
  const methods = isNew ? ['', ...others.map(({ Name = '' }) => Name)] : []
  return [
    h(
      'div.pairs',
      choice(form, 'AuthMethod', 'authMethod', methods),
      input(form, 'Description', 'description'),
    ),
    input(form, 'Selector', 'selector', {
      class: 'mono',
      placeholder: '"ops" in list.groups',
      spellcheck: 'false',
    }),
    h(
      'p.selects',
      { class: record.Selector ? 'unknown' : 'warning' },
      say(record.Selector ? 'selectorHint' : 'selectsEverybody'),
    ),
    h(
      'div.pairs',
      choice(form, 'BindType', 'bindType', ['role', 'policy', 'service', 'node', 'templated-policy']),
      input(form, 'BindName', 'bindName', { required: true }),
      record.BindType === 'templated-policy' &&
        h(
          'label.field',
          say('bindVariable'),
          h('input', {
            value: record.BindVars?.name ?? '',
            oninput: (event) => change({ BindVars: { name: event.target.value } }),
          }),
        ),
    ),
  ]
}

/** Only templated policies have a variable. @param {AccessRecord} rule */
export const ruleBody = (rule) => ({
  ...rule,
  BindVars: rule.BindType === 'templated-policy' ? rule.BindVars : undefined,
})

/** @typedef {'Name' | 'Type' | 'DisplayName' | 'Description' | 'MaxTokenTTL' | 'AuthMethod' | 'Selector' | 'BindType' | 'BindName'} Field */

/** @param {Form} form @param {Field} field @param {keyof Texts} label @param {Record<string, string | boolean>} [more] */
function input({ record, change }, field, label, more) {
  const oninput = (/** @type {{ target: HTMLInputElement }} */ { target }) =>
    change({ [field]: target.value })
  return h('label.field', say(label), h('input', { ...more, value: record[field] ?? '', oninput }))
}

/**
 * Without values, the field is read-only.
 * @param {Form} form
 * @param {Field} field
 * @param {keyof Texts} label
 * @param {readonly string[]} values
 */
function choice(form, field, label, values) {
  if (values.length === 0) return input(form, field, label, { readonly: true })
  return h(
    'label.field',
    say(label),
    h(
      'select',
      { required: true, translate: 'no', onchange: (event) => form.change({ [field]: event.target.value }) },
      values.map((value) =>
        h('option', { key: value, value, selected: value === form.record[field] }, value),
      ),
    ),
  )
}
