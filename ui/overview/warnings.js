/** The conditions of the datacenter, and those of the agent that serves the page. */
import { groupConditions, withEarlierOfClients } from '../catalog/condition-groups.js'
import { conditionNotice, conditionsPath } from '../catalog/condition-notices.js'
import { otherDatacenter } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { sentence } from '../parts/language.js'
import { Live } from '../parts/live.js'

/**
 * @import { ConditionRow, LocalService, Self } from '../answers.d.ts'
 * @import { ConditionGroup } from '../catalog/condition-groups.js'
 * @import { Page } from '../parts/live.js'
 */

export class Warnings {
  /** @type {Live<Self>} */
  own
  /** @type {Live<ConditionRow[]>} */
  reported
  /** @type {Live<Record<string, LocalService>>} */
  #local
  /** @type {readonly ConditionRow[]} */
  #rows = []

  /** @param {Page} page */
  constructor(page) {
    this.own = new Live('/v1/agent/self', page)
    this.reported = new Live(conditionsPath, page, 2_000)
    this.#local = new Live('/v1/agent/services', page, 5_000)
  }

  #listed() {
    const { value = [], isIncomplete } = this.reported
    this.#rows = isIncomplete ? withEarlierOfClients(value, this.#rows) : value
    return this.#rows
  }

  get #all() {
    const listed = this.#listed()
    return groupConditions([...listed, ...ownConditions(this.own.value, listed)])
  }

  /** The conditions of the agent that serves the page do not apply to another datacenter. */
  get ofDatacenter() {
    return otherDatacenter() === '' ? this.#all : groupConditions(this.#listed())
  }

  draw() {
    return warningsOf(this.#all, this.own.value, Object.values(this.#local.value ?? {}))
  }
}

/**
 * The agent's conditions that the servers do not list yet: a report takes 30 s, and needs a leader.
 *
 * @param {Self | undefined} self
 * @param {readonly ConditionRow[]} listed
 * @returns {readonly ConditionRow[]}
 */
function ownConditions(self, listed) {
  if (!self) return []
  const { NodeName: node, Server: isServer } = self.Config
  const isListed = (/** @type {string} */ code) =>
    listed.some(({ Code, Node, Nodes = [Node] }) => Code === code && Nodes.includes(node))
  const { tls, conditions = {} } = self.Stats
  const Role = isServer ? 'server' : 'client'
  return Object.entries({ tls: tls?.['warning'] ?? '', ...conditions })
    .filter(([code, message]) => message !== '' && !isListed(code))
    .map(([Code, Message]) => ({ Node: node, Code, Message, Role }))
}

/** @param {readonly ConditionGroup[]} groups @param {Self | undefined} self @param {readonly LocalService[]} services of this agent */
function warningsOf(groups, self, services) {
  const node = self?.Config.NodeName ?? ''
  const refused = services.filter(({ SyncError }) => SyncError)
  const isRepeated = (/** @type {ConditionGroup} */ { code, nodes }) =>
    code === 'catalog-refuses' && refused.length > 0 && nodes.every((each) => each === node)
  return h(
    'div.warnings',
    groups.filter((group) => !isRepeated(group)).map(conditionNotice),
    refused.map(({ ID, SyncError: reason }) =>
      h('p.notice.warning', { role: 'alert' }, sentence('cannotUpdate', { node, service: ID, reason })),
    ),
  )
}
