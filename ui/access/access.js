/** Access control: the user's own token, and lists of all other ACL records. */
import { accessLink, parameter, viewLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { heading, wayUp } from '../parts/heading.js'
import { dateOf, duration, list, say, sentence, verbatim, written } from '../parts/language.js'
import { Listing } from '../parts/listing.js'
import { Live, optional } from '../parts/live.js'
import { hasAccessControl } from '../parts/self.ts'
import { secret } from '../parts/session.ts'
import { Login, Logout } from './login.js'

/**
 * @import { AccessRecord, Denial, Token } from '../answers.d.ts'
 * @import { Texts } from '../parts/language.js'
 * @import { Page } from '../parts/live.js'
 *
 * @typedef {object} Kind
 * @property {Readonly<Record<'title' | 'meaning' | 'new' | 'search' | 'missing' | 'delete', keyof Texts>>} texts
 * @property {string} list path of the list
 * @property {string} item path of one record, without its id
 * @property {(record: AccessRecord) => string} idOf
 */

/** @type {Readonly<Record<string, Kind>>} */
export const kinds = {
  tokens: {
    texts: {
      title: 'tokens',
      meaning: 'tokensMean',
      new: 'newToken',
      search: 'searchTokens',
      missing: 'noSuchToken',
      delete: 'deleteToken',
    },
    list: '/v1/acl/tokens',
    item: '/v1/acl/token',
    idOf: ({ AccessorID = '' }) => AccessorID,
  },
  policies: {
    texts: {
      title: 'policies',
      meaning: 'policiesMean',
      new: 'newPolicy',
      search: 'searchPolicies',
      missing: 'noSuchPolicy',
      delete: 'deletePolicy',
    },
    list: '/v1/acl/policies',
    item: '/v1/acl/policy',
    idOf: ({ ID = '' }) => ID,
  },
  roles: {
    texts: {
      title: 'roles',
      meaning: 'rolesMean',
      new: 'newRole',
      search: 'searchRoles',
      missing: 'noSuchRole',
      delete: 'deleteRole',
    },
    list: '/v1/acl/roles',
    item: '/v1/acl/role',
    idOf: ({ ID = '' }) => ID,
  },
  'auth-methods': {
    texts: {
      title: 'authMethods',
      meaning: 'authMethodsMean',
      new: 'newAuthMethod',
      search: 'searchAuthMethods',
      missing: 'noSuchAuthMethod',
      delete: 'deleteAuthMethod',
    },
    list: '/v1/acl/auth-methods',
    item: '/v1/acl/auth-method',
    // In our URLs, `new` opens the creation form. The agent ignores case, so `New` names the same record.
    idOf: ({ Name = '' }) => (Name === 'new' ? 'New' : Name),
  },
  'binding-rules': {
    texts: {
      title: 'bindingRules',
      meaning: 'bindingRulesMean',
      new: 'newBindingRule',
      search: 'searchBindingRules',
      missing: 'noSuchBindingRule',
      delete: 'deleteBindingRule',
    },
    list: '/v1/acl/binding-rules',
    item: '/v1/acl/binding-rule',
    idOf: ({ ID = '' }) => ID,
  },
}

/** Tokens and binding rules have no name. @param {AccessRecord} record */
export const titleOf = ({ Name, Person, BindType, BindName, Description, AccessorID = '' }) =>
  Name || Person || (BindType && `${BindType} ${BindName}`) || Description || AccessorID

/** @param {Page} page */
export function accessHome(page) {
  /** @type {Live<Token> | undefined} */
  let self
  const login = new Login(page)
  const logout = new Logout(page.redraw)
  /** The agent rejects this request unless the servers are in trial mode. @type {Live<Denial[]> | undefined} */
  let findings
  /** @type {readonly { name: string, kind: Kind, records: Live<AccessRecord[]> }[]} */
  let lists = []
  return {
    title: say('access'),
    draw() {
      if (hasAccessControl() === false) return [heading(say('access')), h('p.empty', say('accessIsOff'))]
      // Wait until now, because the agent would return 401 if ACLs are disabled.
      if (hasAccessControl() && secret() !== '' && !self) {
        self = new Live('/v1/acl/token/self', page)
        findings = new Live('/v1/internal/acl/denials', { ...page, questions: [] }, 5_000)
        lists = Object.entries(kinds).map(([name, kind]) => ({
          name,
          kind,
          records: optional(kind.list, page, 10_000),
        }))
      }
      const token = self?.isDenied ? undefined : self?.value
      return [
        heading(say(secret() === '' ? 'logIn' : 'access'), secret() !== '' && logout.button()),
        logout.notice(),
        secret() !== '' && token && h('div.card.identity', identity(token)),
        (secret() === '' || self?.isDenied || parameter('next') !== '') && login.draw(),
        h(
          'div.tiles.kinds',
          lists.map(({ name, kind, records }) => summary(name, kind, records)),
        ),
        findings?.value && trialFindings(findings.value),
      ]
    },
  }
}

const newestMax = 5

/** Long enough to distinguish tokens. The built-in IDs differ only at the end. @param {string} id */
const shortId = (id) => (id.startsWith('00000000') ? `…${id.slice(-4)}` : id.slice(0, 8))

/** What the records of a kind are for, and the newest ones. @param {string} name @param {Kind} kind @param {Live<AccessRecord[]>} records */
function summary(name, { texts, idOf }, { value: all, isDenied }) {
  const newest = all?.toSorted((a, b) => (b.CreateIndex ?? 0) - (a.CreateIndex ?? 0)).slice(0, newestMax)
  const row = (/** @type {AccessRecord} */ record) =>
    h(
      'li',
      { key: idOf(record) },
      h('a', { href: accessLink(name, idOf(record)) }, verbatim(titleOf(record))),
      record.AccessorID ? h('small.mono', verbatim(shortId(record.AccessorID))) : subtitleOf(record),
    )
  return h(
    'section.card',
    { key: name },
    h('h2', h('a', { href: accessLink(name) }, say(texts.title)), h('strong', written(all?.length))),
    h('p.unknown', say(texts.meaning)),
    isDenied ? h('p.empty', say('needsAclRead')) : h('ul', newest?.map(row)),
    all && h('a.button', { href: accessLink(name, 'new') }, say(texts.new)),
  )
}

/** @param {Token} token */
function identity(token) {
  const links = [...(token.Policies ?? []), ...(token.Roles ?? [])]
  const identities = identitiesOf(token)
  return [
    h('small', say(token.Person ? 'loggedInAs' : 'loggedInWith')),
    h('p.title', h('b', verbatim(titleOf(token))), h('span.mono', verbatim(token.AccessorID))),
    links.length + identities.length === 0 && h('p', say('noRights')),
    links.length > 0 &&
      h('p', sentence('rightsOfToken', { names: list(links.map(({ Name }) => verbatim(Name))) })),
    identityList(token),
    token.ExpirationTime &&
      h('p.unknown', say('loginEndsAt', { time: dateOf(new Date(token.ExpirationTime)) })),
  ]
}

/** What grants permissions besides policies and roles. @param {Partial<AccessRecord>} record */
function identitiesOf({ ServiceIdentities, NodeIdentities, TemplatedPolicies }) {
  return [
    ...(ServiceIdentities ?? []).map(({ ServiceName }) => [say('serviceIdentity'), ServiceName]),
    ...(NodeIdentities ?? []).map(({ NodeName }) => [say('nodeIdentity'), NodeName]),
    ...(TemplatedPolicies ?? []).map(({ TemplateName, TemplateVariables }) => [
      say('templatedPolicy'),
      `${TemplateName} ${TemplateVariables?.Name ?? ''}`,
    ]),
  ]
}

/** @param {Partial<AccessRecord>} record */
export function identityList(record) {
  const rows = identitiesOf(record).map(([kind, name]) => h('div', h('dt', kind), h('dd', verbatim(name))))
  return rows.length > 0 && h('dl.labels', rows)
}

/** @param {readonly Denial[]} denials */
function trialFindings(denials) {
  return [
    h('h2', say('trialMode'), ' ', h('small', say('wouldBeDenied'))),
    denials.length === 0
      ? h('p.empty', say('nothingDenied'))
      : h(
          'ul.rows',
          denials.map(({ AccessorID, Resource, Access, Segment, Count }) =>
            h(
              'li',
              { key: `${AccessorID} ${Resource} ${Access} ${Segment}` },
              h(
                'a.row.plain',
                { href: accessLink('tokens', AccessorID) },
                h('b', verbatim(`${Resource}:${Access}`)),
                h('span.mono', verbatim(Segment)),
                h('span.count', sentence('deniedTimes', { token: AccessorID, count: Count })),
              ),
            ),
          ),
        ),
  ]
}

/** @param {Page} page @param {string} name of the kind */
export function accessList(page, name) {
  const kind = /** @type {Kind} */ (kinds[name])
  /** @type {Live<AccessRecord[]>} */
  const records = new Live(kind.list, page)
  const listing = new Listing(say(kind.texts.search), page.redraw)
  return {
    title: say(kind.texts.title),
    draw: () => [
      wayUp([say('access'), viewLink('access')]),
      heading(
        [say(kind.texts.title), ' ', h('small', records.value?.length)],
        listing.field(),
        h('a.button', { href: accessLink(name, 'new') }, say(kind.texts.new)),
      ),
      records.known &&
        records.value &&
        listing.rows(records.value, {
          nameOf: titleOf,
          textOf: (record) =>
            [titleOf(record), record.Description, record.Selector, kind.idOf(record), ...tagsOf(record)].join(
              ' ',
            ),
          row: (record) => recordRow(name, record),
        }),
    ],
  }
}

/**
 * The names of whatever grants the record permissions. An auth method shows its type, and a binding rule its auth method.
 * @param {AccessRecord} record
 */
const tagsOf = (record) => [
  ...[...(record.Policies ?? []), ...(record.Roles ?? [])].map(({ Name }) => Name),
  ...identitiesOf(record).map(([title, name]) => say('isNow', { name: title ?? '', state: name ?? '' })),
  ...(record.Type ? [record.Type] : []),
  ...(record.AuthMethod ? [say('isNow', { name: say('authMethod'), state: record.AuthMethod })] : []),
]

/** The line below the title. Tokens may share a title, so they show their ID. @param {AccessRecord} record */
function subtitleOf({ AccessorID, BindType, Selector, DisplayName, Description }) {
  if (AccessorID) return h('small.mono', verbatim(AccessorID))
  if (BindType) return Selector ? h('small.mono', verbatim(Selector)) : h('small.warning', say('everybody'))
  return h('small', verbatim(Description || DisplayName))
}

/** @param {string} name of the kind @param {AccessRecord} record */
export function recordRow(name, record) {
  const { CreateTime, ExpirationTime, BindType, Description, MaxTokenTTL } = record
  const id = kinds[name]?.idOf(record)
  return h(
    'li',
    { key: id },
    h(
      'a.row.plain.cells.record',
      { href: accessLink(name, id) },
      h(
        'span.name',
        h('b', verbatim(titleOf(record))),
        titleOf(record) !== record.AccessorID && subtitleOf(record),
      ),
      h(
        'span.about.always',
        h(
          'span.tags',
          tagsOf(record).map((tag) => h('span', verbatim(tag))),
        ),
      ),
      h(
        'span.amount.unknown',
        BindType && h('span', verbatim(Description)),
        MaxTokenTTL &&
          h('span', say('tokensLast', { time: duration(MaxTokenTTL.replaceAll(/(?<=\D)0[ms]/g, '')) })),
        CreateTime && h('span', say('createdAt', { time: dateOf(new Date(CreateTime)) })),
        ExpirationTime && h('span', say('expiresAt', { time: dateOf(new Date(ExpirationTime)) })),
      ),
    ),
  )
}
