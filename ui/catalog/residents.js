/** Joins the nodes of the catalog with their status in gossip. Pure. */
import { alive, failed, left } from './causes.js'

/**
 * @import { Check, Member, Node } from '../answers.d.ts'
 * @import { Resident } from './causes.js'
 */

/**
 * @param {readonly Node[]} nodes
 * @param {readonly Check[]} failing
 * @param {readonly Member[]} members
 * @returns {readonly Resident[]}
 */
export function residents(nodes, failing, members) {
  const gossiped = new Map(members.map((member) => [member.Name, member]))
  const own = Map.groupBy(
    failing.filter(({ ServiceID }) => ServiceID === ''),
    ({ Node }) => Node,
  )
  const registered = nodes.map((node) => {
    const checks = own.get(node.Node) ?? []
    const isGone = checks.some(isGossip)
    const member = gossiped.get(node.Node)
    gossiped.delete(node.Node)
    return {
      id: member?.Tags['id'] ?? node.ID,
      name: node.Node,
      address: node.Address,
      meta: node.Meta ?? {},
      tags: member?.Tags ?? {},
      state: member?.Status ?? (isGone ? failed : alive),
      checks: checks.filter((check) => !isGossip(check)),
    }
  })
  const newcomers = [...gossiped.values()].map(({ Name, Addr, Status, Tags }) => ({
    id: Tags['id'] ?? '',
    name: Name,
    address: Addr,
    meta: {},
    tags: Tags,
    state: Status,
    checks: [],
  }))
  return [...registered, ...newcomers].filter(({ state }) => state !== left)
}

/** Whether this is the gossip check, which `state` already reflects. @param {Check} check */
const isGossip = ({ CheckID }) => CheckID === 'serfHealth'
