/** The dialogs that create, change and delete an intention. */
import { command, inDatacenter, otherDatacenter } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'
import { Outage, reasonOf } from '../parts/live.js'
import { ask } from '../parts/session.ts'
import { queryName } from './decision.js'
import { root } from './reads.js'
import { endsOf, rulesLink } from './wording.js'
import { write } from './writes.js'

/**
 * @import { Intention } from '../answers.d.ts'
 * @import { Action } from '../parts/actions.js'
 * @typedef {Pick<Intention, 'SourceName' | 'DestinationName'>} Ends
 * @typedef {Ends & { Action: string, Description: string }} Draft
 */

/** @param {Ends} ends */
export const pathOf = ({ SourceName, DestinationName }) =>
  `${root}/exact?${new URLSearchParams({ source: queryName(SourceName), destination: queryName(DestinationName) })}`

/** @param {string} verb @param {Ends} ends @param {readonly string[]} flags */
export function intentionCommand(verb, { SourceName, DestinationName }, ...flags) {
  const names = [SourceName, DestinationName].map(queryName)
  const there = otherDatacenter() ? [`-datacenter=${otherDatacenter()}`] : []
  const end = names.some((name) => name.startsWith('-')) ? ['--'] : []
  return command(`intention ${verb}`, ...there, ...flags, ...end, ...names)
}

/** @param {string} line */
export const commandBlock = (line, title = say('sameCommand')) =>
  h('div.command', h('small', title), h('pre', { translate: 'no', tabindex: 0 }, line))

/**
 * Reads the intention from the leader. The API has no check-and-set for a single intention.
 * @param {Ends} ends
 * @returns {Promise<Intention | undefined>}
 */
export async function stored(ends) {
  const response = await ask(inDatacenter(pathOf(ends))).catch(() => {
    throw new Outage(say('noResponse'))
  })
  if (response.ok) return response.json()
  if (response.status === 404) return undefined
  throw new Error(say('changeRejected', { reason: reasonOf(response, await response.text()) }))
}

/** The intention's effect, for comparisons. @param {Intention | undefined} intention */
export const effectOf = (intention) => JSON.stringify([intention?.Action, intention?.Permissions])

/** Rejects if the intention's effect has changed since the user saw it. @param {Intention} seen */
async function unchanged(seen) {
  const now = await stored(seen)
  if (!now || effectOf(now) !== effectOf(seen)) throw new Error(say('intentionChanged'))
  return now
}

/** From allow to deny, or back. @param {Intention} intention @returns {Action} */
export function reversal(intention) {
  const Action = intention.Action === 'allow' ? 'deny' : 'allow'
  return {
    title: say(Action === 'allow' ? 'allowCalls' : 'denyCalls'),
    about: [
      endsOf(intention),
      say('changeApplies'),
      commandBlock(intentionCommand('create', intention, '-replace', `-${Action}`)),
    ],
    name: say(Action),
    async run() {
      const { ID, SourceName, DestinationName, Description, Meta } = await unchanged(intention)
      // Writing it by source and destination would drop its ID and metadata.
      const path = ID ? `${root}/${ID}` : pathOf(intention)
      await write('PUT', path, JSON.stringify({ SourceName, DestinationName, Action, Description, Meta }))
    },
  }
}

/** @param {Intention} intention @returns {Action} */
export function deletion(intention) {
  return {
    title: say('deleteIntention'),
    about: [endsOf(intention), say('deletionApplies'), commandBlock(intentionCommand('delete', intention))],
    name: say('delete'),
    run: async () => write('DELETE', pathOf(await unchanged(intention))),
  }
}

/** @returns {Draft} */
const emptyDraft = () => ({ SourceName: '', DestinationName: '', Action: 'allow', Description: '' })

/** Keeps the input until it is saved, so that the user can correct it after a rejection. */
export class Creation {
  #draft = emptyDraft()
  #page

  /** @param {import('../parts/live.js').Page} page */
  constructor(page) {
    this.#page = page
  }

  /** @param {readonly Intention[]} all @param {readonly string[]} services to suggest @returns {Action} */
  action(all, services) {
    const { SourceName, DestinationName, Action } = this.#wanted()
    const ends = { SourceName: SourceName || 'SOURCE', DestinationName: DestinationName || 'DESTINATION' }
    const hasRules = Action === 'rules'
    const name = {
      list: 'services',
      required: true,
      pattern: '.*\\S.*',
      autocapitalize: 'none',
      spellcheck: 'false',
    }
    return {
      title: say('newIntention'),
      about: say('wildcardHint'),
      fields: [
        h(
          'label.field',
          say('source'),
          h('input', { ...name, ...this.#bound('SourceName'), autofocus: true }),
        ),
        h('label.field', say('destination'), h('input', { ...name, ...this.#bound('DestinationName') })),
        h(
          'datalist',
          { id: 'services' },
          ['*', ...services].map((value) => h('option', { value })),
        ),
        h(
          'label.field',
          say('action'),
          h(
            'select',
            { oninput: this.#bound('Action').oninput },
            /** @type {const} */ (['allow', 'deny']).map((value) =>
              h('option', { value, selected: value === Action }, say(value)),
            ),
            h('option', { value: 'rules', selected: hasRules }, say('byRequest')),
          ),
        ),
        !hasRules && h('label.field', say('description'), h('input', this.#bound('Description'))),
        !hasRules && takesIds(all, DestinationName)
          ? commandBlock(intentionCommand('create', ends, `-${Action}`))
          : commandBlock(
              command('config read', '-kind=service-intentions', `-name=${DestinationName}`),
              say('editEntry'),
            ),
      ],
      name: say(hasRules ? 'goOnToRules' : 'create'),
      isHarmless: true,
      run: () => this.#create(all),
    }
  }

  #wanted() {
    const { SourceName, DestinationName } = this.#draft
    return { ...this.#draft, SourceName: SourceName.trim(), DestinationName: DestinationName.trim() }
  }

  /** @param {keyof Draft} field */
  #bound(field) {
    const oninput = (/** @type {{ target: HTMLInputElement }} */ { target }) => {
      this.#draft[field] = target.value
      this.#page.redraw()
    }
    return { value: this.#draft[field], oninput }
  }

  /** @param {readonly Intention[]} all */
  async #create(all) {
    const wanted = this.#wanted()
    const { SourceName: source, DestinationName: destination } = wanted
    if (await stored(wanted)) throw new Error(say('intentionExists', { source, destination }))
    if (wanted.Action === 'rules') this.#page.go(rulesLink(wanted))
    else if (takesIds(all, destination)) await write('POST', root, JSON.stringify(wanted))
    else await write('PUT', pathOf(wanted), JSON.stringify(wanted))
    this.#draft = emptyDraft()
  }
}

/**
 * `intention create` works for a destination only while all its intentions have IDs, so the page keeps it that way.
 *
 * @param {readonly Intention[]} all @param {string} destination
 */
const takesIds = (all, destination) =>
  all.every(({ ID, DestinationName }) => ID || DestinationName.toLowerCase() !== destination.toLowerCase())
