/** Shows conditions in the overview, and on the pages of the nodes and services that they concern. */
import { nodeLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { list, say, sentence, verbatim } from '../parts/language.js'
import { optional } from '../parts/live.js'
import { concerning, groupConditions, needsAction } from './condition-groups.js'

/**
 * @import { ConditionRow } from '../answers.d.ts'
 * @import { Live, Page } from '../parts/live.js'
 * @import { ConditionGroup } from './condition-groups.js'
 */

export const conditionsPath = '/v1/internal/conditions'
const namesMax = 5

/** Titles by code. Agents write their messages in English, so the page adds a title in the user's language. */
const titles = /** @type {const} */ ([
  [/^notifications-/, 'ofNotifications'],
  [/^(?:disk|files)-(?:slow|stalled)$/, 'ofSlowDisk'],
  [/^disk-|^files-full$/, 'ofFullDisk'],
  [/^quota-/, 'ofQuota'],
  [/^(?:diverged|state-differs|cloned)/, 'ofDivergence'],
  [/^(?:damaged|repairing)$/, 'ofDamage'],
  [/^(?:awaiting-snapshot|catching-up)$/, 'ofMissingState'],
  [/^(?:connections-refused|out-of-files)$/, 'ofDescriptors'],
  [/^(?:files-failing|log-incomplete|cache-not-saved)$/, 'ofWriting'],
  [/^health-outdated$/, 'healthIsOutdated'],
  [/^(?:catalog-refuses|registration-refused|token-refused)$/, 'ofToken'],
  [/^proxy-/, 'ofProxy'],
  [/^docker-/, 'ofEngine'],
  [/^kubernetes-/, 'ofKubernetes'],
  [/^(?:probes|external-checks)-/, 'ofChecks'],
  [/^(?:mesh-(?:authority|certificate|intermediate|leaf|root)|certificate|tls)/, 'ofCertificate'],
])

/** Returns a function that gives the conditions of some nodes, or of all. @param {Page} page @param {string} [node] the only one of interest */
export function followConditions(page, node) {
  /** @type {Live<ConditionRow[]>} */
  const live = optional(
    node ? `${conditionsPath}?${new URLSearchParams({ node })}` : conditionsPath,
    page,
    3_000,
  )
  /** @param {readonly string[]} [nodes] */
  return (nodes) => {
    const groups = groupConditions(live.value ?? [])
    return nodes ? concerning(groups, nodes) : groups
  }
}

/** @param {ConditionGroup} group */
export function conditionNotice(group) {
  const { code, nodes, count, messages } = group
  const [, title = 'ofAgent'] = titles.find(([pattern]) => pattern.test(code)) ?? []
  const [first, ...others] = messages.map(({ node, text }) => {
    const state = h('span', { lang: 'en' }, text)
    return h('p', node === undefined || count === 1 ? state : sentence('isNow', { name: node, state }))
  })
  const names = list(nodes.slice(0, namesMax).map((node) => h('a', { href: nodeLink(node) }, verbatim(node))))
  const more = count - Math.min(namesMax, nodes.length)
  const where = more > 0 ? sentence('andMore', { names, count: more }) : names
  return h(
    'div.notice.of-agents',
    { key: code, ...(needsAction(group) ? { class: 'warning', role: 'alert' } : { role: 'status' }) },
    h(
      'header',
      h('b', say(title)),
      h(
        'span',
        count > 1 ? sentence('isNow', { name: [say('countNodes', { count })], state: where }) : where,
      ),
      h('code', { translate: 'no' }, code),
    ),
    first,
    others.length > 0 &&
      h('details.inline', h('summary', say('moreMessages', { count: others.length })), others),
  )
}
