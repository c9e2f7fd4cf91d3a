/** Decides which server a client agent uses. Changes the firewall, so call `enterOwnNetwork` first. */
import { execFileSync } from 'node:child_process'
import type { BenchCluster } from './clusters.ts'

/** By the group of the client agent. */
const rules = new Map<number, string>()

const iptables = (action: '-A' | '-D', rule: string): void =>
  void execFileSync('iptables', [action, 'OUTPUT', ...rule.split(' ')])

/** Resets the agent's connections to the other servers. Both products then settle on the remaining one. */
export async function routeClient(cluster: BenchCluster, role: 'leader' | 'follower'): Promise<void> {
  if (cluster.agents.length === cluster.servers.length) return
  const [{ host }, { clientGroup }] = [await cluster[role](), cluster]
  const rule = `-p tcp ! -d ${host} --dport 8300 -m owner --gid-owner ${clientGroup} -j REJECT --reject-with tcp-reset`
  const old = rules.get(clientGroup)
  if (rule === old) return
  if (old) iptables('-D', old)
  iptables('-A', rule)
  rules.set(clientGroup, rule)
}

export function releaseClients(): void {
  for (const rule of rules.values()) iptables('-D', rule)
  rules.clear()
}
