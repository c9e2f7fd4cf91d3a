/** The list of all intentions. */
import { Actions } from '../parts/actions.js'
import { h } from '../parts/dom.js'
import { heading } from '../parts/heading.js'
import { say, verbatim, written } from '../parts/language.js'
import { Listing } from '../parts/listing.js'
import { Live, optional } from '../parts/live.js'
import { absence, loginLink, mayOmit } from '../parts/visibility.js'
import { Creation, deletion, intentionCommand, reversal } from './changes.js'
import { verdictOf } from './decision.js'
import { Matches, root } from './reads.js'
import { endsOf, linkTo, meshTabs, permissionList, rulesLink, verdictMark, verdictText } from './wording.js'
import { warningsNotice } from './writes.js'

/**
 * @import { Intention } from '../answers.d.ts'
 * @import { Page } from '../parts/live.js'
 * @import { Verdict } from './decision.js'
 */

/** @param {Page} page */
export function intentionList(page) {
  /** @type {Live<Intention[]>} */
  const intentions = new Live(root, page)
  const defaults = new Matches(page, 'destination', '*', 10_000)
  const listing = new Listing(say('searchIntentions'), page.redraw)
  const actions = new Actions(page.redraw)
  const creation = new Creation(page)
  /** @type {Live<Record<string, unknown>> | undefined} */
  let services
  const askToCreate = () => {
    services ??= optional('/v1/catalog/services', page, 60_000)
    actions.ask(() => {
      const names = Object.keys(services?.value ?? {}).filter((name) => !name.endsWith('-sidecar-proxy'))
      return creation.action(intentions.value ?? [], names)
    })
  }
  return {
    title: say('intentions'),
    draw() {
      const all = intentions.value ?? []
      const { policy } = defaults
      const hidden = say('intentionsHidden')
      return [
        meshTabs('intentions'),
        heading(
          [say('intentions'), ' ', h('small', all.length > 0 && written(all.length))],
          listing.field(),
          h('button.main', { onclick: askToCreate }, say('newIntention')),
        ),
        actions.draw(),
        warningsNotice(),
        h('p.policy', defaults.live.headers ? policyText(policy) : say('loading')),
        all.length > 0 &&
          listing.rows(all, {
            nameOf: (each) => `${9 - each.Precedence} ${keyOf(each)}`,
            textOf,
            row: (each) => row(each, policy, actions),
          }),
        all.length > 0 && mayOmit(intentions) && h('p.empty', hidden, ' ', loginLink('a.button')),
        intentions.value?.length === 0 && absence([intentions], { absent: howToCreate(), hidden }),
      ]
    },
  }
}

/** @param {Verdict} policy */
const policyText = (policy) =>
  say(policy === 'allow' ? 'defaultAllows' : policy === 'deny' ? 'defaultDenies' : 'defaultUnknown')

/** @param {Intention} intention */
const keyOf = ({ SourceName, DestinationName, SourcePeer }) =>
  JSON.stringify([SourceName, DestinationName, SourcePeer])

/** @param {Intention} intention */
function textOf(intention) {
  const { SourceName, DestinationName, Action, Description, Permissions = [] } = intention
  const paths = Permissions.map(({ HTTP }) => HTTP?.PathExact ?? HTTP?.PathPrefix ?? HTTP?.PathRegex)
  return [SourceName, DestinationName, Action, verdictText(verdictOf(intention)), Description, ...paths].join(
    ' ',
  )
}

/** @param {Intention} intention @param {Verdict} policy @param {Actions} actions */
function row(intention, policy, actions) {
  const { SourceName, DestinationName, SourcePeer, Action, Description, Precedence } = intention
  const button = (/** @type {string} */ name, /** @type {typeof deletion} */ dialog) =>
    h(
      'button',
      {
        'aria-label': say('isNow', { name, state: `${SourceName} → ${DestinationName}` }),
        onclick: () => actions.ask(dialog(intention)),
      },
      name,
    )
  return h(
    'li',
    { key: keyOf(intention) },
    h(
      'div.row.plain.call.intention',
      endsOf(intention, linkTo),
      h('small', say('precedenceIs', { precedence: Precedence })),
      verdictMark(verdictOf(intention)),
      // A peer's intention can only be changed through its config entry. One with permissions would lose them if given a single action.
      !SourcePeer &&
        h(
          'span.actions',
          Action && button(say(Action === 'allow' ? 'deny' : 'allow'), reversal),
          DestinationName !== '*' &&
            h(
              'a.button',
              {
                href: rulesLink(intention),
                'aria-label': say('isNow', {
                  name: say('httpRules'),
                  state: `${SourceName} → ${DestinationName}`,
                }),
              },
              say('httpRules'),
            ),
          button(say('delete'), deletion),
        ),
      Description && h('span.why', verbatim(Description)),
      permissionList(intention, policy),
    ),
  )
}

function howToCreate() {
  const example = intentionCommand('create', { SourceName: 'web', DestinationName: 'db' })
  return h('div.empty', h('p', say('noIntentions')), h('pre', { translate: 'no', tabindex: 0 }, example))
}
