/** Joins the nodes of the catalog with their status in gossip. Pure. */
import { alive, failed, left } from './causes.ts'
import type { Check, Member, Node } from '../../sdk/src/gen/api.ts'

export interface ClusterNode {
  /** Of its agent; empty if it has no agent. */
  readonly id: string
  readonly name: string
  readonly address: string
  readonly meta: Readonly<Record<string, string>>
  /** Of its agent in gossip. */
  readonly tags: Readonly<Record<string, string>>
  /** The status number of serf. */
  readonly state: number
  /** Failing checks of the node itself, except that of gossip. */
  readonly checks: readonly Check[]
}

export function clusterNodes(
  nodes: readonly Node[],
  failing: readonly Check[],
  members: readonly Member[],
): readonly ClusterNode[] {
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

/** Whether this is the gossip check, which `state` already reflects. */
const isGossip = ({ CheckID }: Check): boolean => CheckID === 'serfHealth'
