/** The nodes of the datacenter shown, and their status. */
import { otherDatacenter } from '../parts/addresses.ts'
import { Live } from '../parts/live.js'
import { clusterNodes as residents } from './cluster-nodes.ts'

/**
 * @import { Check, Member, Node } from '../answers.d.ts'
 * @import { Page } from '../parts/live.js'
 * @import { Resident } from './causes.js'
 */

/** Most checks pass, so only the failing ones are fetched. */
export const failingChecks = '/v1/health/state/any?filter=Status%20!=%20passing'

/**
 * `failing` contains the failing checks of the whole catalog.
 * @typedef {{ known: boolean, value: readonly Resident[], failing: readonly Check[], sources: readonly Live<unknown>[] }} Residents
 */

/**
 * Combines the nodes in the catalog with their status in gossip, which is faster and needs no leader. An agent only
 * receives the gossip of its own datacenter.
 *
 * @param {Page} page
 * @param {boolean} [isPolled] whether the view needs the connection that would wait for changes of nodes
 * @returns {Readonly<Residents>}
 */
export function residentsOf(page, isPolled = false) {
  /** @type {Live<Node[]>} */
  const nodes = new Live('/v1/catalog/nodes', { ...page, isPolled }, 2_000)
  /** @type {Live<Check[]>} */
  const failing = new Live(failingChecks, page)
  /** @type {Live<Member[]> | undefined} */
  const gossip = otherDatacenter() === '' ? new Live('/v1/agent/members', page) : undefined
  return {
    sources: [nodes, failing],
    get known() {
      return nodes.known && failing.known && (!gossip || gossip.known)
    },
    get value() {
      return residents(nodes.value ?? [], failing.value ?? [], gossip?.value ?? [])
    },
    get failing() {
      return failing.value ?? []
    },
  }
}
