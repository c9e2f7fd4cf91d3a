/** The overrides of a service or a node: what they change, who set them and why. */
import { h } from '../parts/dom.js'
import { dateOf, lengthOf, list, say, sentence, verbatim } from '../parts/language.js'
import { Live, send } from '../parts/live.js'

/**
 * @import { Origin, Override, OverridePart } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 * @import { Page } from '../parts/live.js'
 * @typedef {Pick<Override, 'Node' | 'ServiceID' | 'ServiceName'>} Target
 */

const path = '/v1/catalog/override'
/** The maximum number of changes that the agent accepts in one request. */
const changesMax = 1_000

/** @param {Target} target */
const keyOf = ({ Node, ServiceID, ServiceName }) =>
  JSON.stringify([Node.toLowerCase(), ServiceID, ServiceName.toLowerCase()])

/** @param {string} node @param {{ ID: string, Service: string }} [service] @returns {Target} */
export const targetOf = (node, service) => ({
  Node: node,
  ServiceID: service?.ID ?? '',
  ServiceName: service?.Service ?? '',
})

export class Overrides {
  /** @type {Live<Override[]>} */
  #live
  #actions
  /** @type {{ list?: readonly Override[], byKey?: ReadonlyMap<string, Override> }} */
  #index = {}

  /** @param {'node' | 'service'} kind @param {string} name @param {Page} page @param {Actions} actions */
  constructor(kind, name, page, actions) {
    // The view works without overrides. The node view polls, because it has no connection left for a blocking query.
    const polling = kind === 'node' ? { isPolled: true } : {}
    this.#live = new Live(`${path}s?${kind}=${encodeURIComponent(name)}`, {
      ...page,
      questions: [],
      ...polling,
    })
    this.#actions = actions
  }

  get all() {
    return this.#live.value ?? []
  }

  /** @param {Target} target */
  of(target) {
    const list = this.all
    if (this.#index.list !== list)
      this.#index = { list, byKey: new Map(list.map((each) => [keyOf(each), each])) }
    return this.#index.byKey?.get(keyOf(target))
  }

  /** A line for each part. @param {Override | undefined} override @param {'card'} [look] */
  draw(override, look) {
    const parts = /** @type {[OverridePart, Origin][]} */ (Object.entries(override?.Origins ?? {}))
    return (
      !!override &&
      h(
        'ul.overrides',
        { class: look },
        parts.map(([part, origin]) =>
          h(
            'li',
            { key: part },
            h('div', h('b', partText(override, part)), originLine(origin)),
            h('button', { onclick: () => this.#askToRemove(override, part) }, say('removeOverride')),
          ),
        ),
      )
    )
  }

  /** Draws the overrides that are waiting for an instance to return. @param {readonly Target[]} present */
  drawAbsent(present) {
    const keys = new Set(present.map(keyOf))
    const absent = this.all.filter((override) => !keys.has(keyOf(override)))
    const card = (/** @type {Override} */ override) =>
      h(
        'div.card',
        { key: keyOf(override) },
        h(
          'p',
          override.ServiceID
            ? sentence('instanceOnNode', { id: override.ServiceID, node: override.Node })
            : verbatim(override.Node),
        ),
        this.draw(override),
      )
    return absent.length > 0 && [h('h2', say('absentOverrides')), h('div.cards', absent.map(card))]
  }

  /** @param {Override} override @param {OverridePart} part */
  #askToRemove(override, part) {
    this.#actions.ask({
      title: say('removeOverride'),
      about: sentence('overrideEnds', {
        what: partText(override, part),
        name: override.ServiceID || override.Node,
      }),
      name: say('removeOverride'),
      run: () => removeOverride(override, part),
    })
  }
}

/** @param {Override} override @param {OverridePart} part */
function partText({ Maintenance = '', Weights, Tags = [], Meta = {} }, part) {
  if (part === 'Maintenance') return sentence('overriddenMaintenance', { reason: Maintenance })
  if (part === 'Weights') return say('weightIs', { weight: Weights?.Passing ?? 0 })
  if (part === 'Tags') return sentence('overriddenTags', { values: list(Tags.map(verbatim)) })
  return sentence('overriddenMeta', {
    values: list(Object.entries(Meta).map((pair) => verbatim(pair.join('=')))),
  })
}

/** @param {Origin} origin */
export function originLine({ AccessorID, Description, Reason, SetAt, ExpiresAt }) {
  const time = [dateOf(new Date(SetAt))]
  const who = Description || AccessorID
  const facts = [
    who ? sentence('setBy', { who, time }) : sentence('setAt', { time }),
    ExpiresAt && say('endsAt', { time: dateOf(new Date(ExpiresAt)) }),
    verbatim(Reason),
  ]
  return h(
    'small',
    facts.filter(Boolean).map((fact, at) => [at > 0 && ' · ', fact]),
  )
}

const lengthsInMinutes = { '15m': 15, '1h': 60, '8h': 480, '24h': 1_440, '168h': 10_080 }

/** The options for a duration field. @param {string} [chosen] */
export const lengthOptions = (chosen) =>
  Object.entries(lengthsInMinutes).map(([value, minutes]) =>
    h('option', { value, selected: value === chosen }, lengthOf(minutes * 60_000)),
  )

/** The fields `reason` and `ttl` of a dialog. @param {boolean} isFirst */
export function originFields(isFirst) {
  return [
    h('label.field', say('reason'), h('input', { name: 'reason', maxlength: 1_024, autofocus: isFirst })),
    h(
      'label.field',
      say('endsAfter'),
      h('select', { name: 'ttl' }, h('option', { value: '0s' }, say('untilRemoved')), lengthOptions()),
    ),
  ]
}

/** @param {readonly object[]} changes */
export async function setOverrides(changes) {
  for (let at = 0; at < changes.length; at += changesMax) {
    await send('PUT', path, JSON.stringify(changes.slice(at, at + changesMax)))
  }
}

/** Without a node, removes the override for all instances of the service. @param {Partial<Target>} target @param {OverridePart} part */
export function removeOverride({ Node = '', ServiceID = '', ServiceName = '' }, part) {
  const given = Object.entries({ node: Node, 'service-id': ServiceID, service: ServiceName, part })
  const query = given.flatMap(([name, value]) => (value ? `${name}=${encodeURIComponent(value)}` : []))
  return send('DELETE', `${path}?${query.join('&')}`)
}
