/** The conditions of the servers and of the agent that shows the page. */
import { otherDatacenter } from '../parts/addresses.js'
import { h } from '../parts/dom.js'
import { say, sentence } from '../parts/language.js'

/** @import { LocalService, Self, ServerCondition } from '../answers.d.ts' */

/** Agents write their messages in English, so the page adds a title in the reader's language. By code. */
const titles = /** @type {const} */ ([
  [/^notifications-/, 'ofNotifications'],
  [/-(?:slow|stalled)$/, 'ofSlowDisk'],
  [/^disk-|^files-full$/, 'ofFullDisk'],
  [/^quota-/, 'ofQuota'],
  [/^(?:diverged|state-differs|cloned)/, 'ofDivergence'],
  [/^(?:damaged|repairing)$/, 'ofDamage'],
  [/^(?:awaiting-snapshot|catching-up)$/, 'ofMissingState'],
  [/^(?:connections-refused|out-of-files)$/, 'ofDescriptors'],
  [/^(?:files-failing|log-incomplete|cache-not-saved)$/, 'ofWriting'],
  [/^(?:health-outdated|catalog-refuses)$/, 'healthIsOutdated'],
  [/^docker-/, 'ofEngine'],
  [/^kubernetes-/, 'ofKubernetes'],
  [/^(?:probes|external-checks)-/, 'ofChecks'],
  [/^(?:mesh-(?:authority|intermediate|leaf|root)|certificate|tls)/, 'ofCertificate'],
])

/** A watch that fails says nothing about its server. @param {ServerCondition} condition */
export const isOfNotifications = ({ Code }) => Code.startsWith('notifications-')

/** It is about other nodes, and every server reports it. @param {ServerCondition} condition */
export const isOfClients = ({ Code }) => Code === 'health-outdated'

/**
 * @param {Self | undefined} self
 * @param {readonly LocalService[]} services
 * @param {readonly ServerCondition[]} ofServers
 */
export function warningsOf(self, services, ofServers) {
  const node = self?.Config.NodeName ?? ''
  const { tls, conditions = {} } = self?.Stats ?? {}
  const own = Object.entries({ tls: tls?.['warning'] ?? '', ...conditions })
  const hasRefused = services.some(({ SyncError }) => SyncError)
  const all = [
    ...own
      .filter(([code]) => code !== 'catalog-refuses' || !hasRefused)
      .map(([Code, Message]) => ({ Node: node, Code, Message })),
    ...ofServers.filter(({ Node }) => Node !== node || otherDatacenter() !== ''),
  ]
  const shown = all.filter((each) => !isOfClients(each) || each === all.find(isOfClients))
  return h(
    'div.warnings',
    shown.map((condition) => condition.Message && notice(condition)),
    services.map(
      ({ ID, SyncError: reason }) =>
        reason &&
        h('p.notice.warning', { role: 'alert' }, sentence('cannotUpdate', { node, service: ID, reason })),
    ),
  )
}

/** @param {ServerCondition} condition */
function notice(condition) {
  const { Node: name, Code, Message } = condition
  const state = h('span', { lang: 'en' }, Message)
  const [, title = 'ofAgent'] = titles.find(([pattern]) => pattern.test(Code)) ?? []
  return h(
    'div.notice.warning',
    { role: 'alert' },
    h('b', say(title)),
    h('p', isOfClients(condition) ? state : sentence('isNow', { name, state })),
  )
}
