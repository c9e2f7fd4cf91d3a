/** What the LAN pool admits: nothing of another cluster. Consul's agents and new ones have no cluster, and pass. */
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import type { ClusterRules, Meeting, PoolMember } from '../../../gossip/index.ts'
import type { ServerDirectory } from '../server-directory.ts'
import { clusterOf, serverOf, shortId } from '../tags.ts'
import { copyRefused, type Belonging } from './belonging.ts'
import { WaitingAgents } from './waiting-agents.ts'

interface GateParts {
  readonly belonging: Pick<
    Belonging,
    'clusterId' | 'hasData' | 'hasServers' | 'isOpen' | 'copy' | 'cues' | 'meet' | 'refuseOutsider'
  >
  readonly directory: Pick<ServerDirectory, 'refused' | 'alive'>
  readonly clock: Clock
}

export class Gates implements ClusterRules {
  readonly #parts: GateParts
  readonly #waiting: WaitingAgents

  constructor(parts: GateParts) {
    this.#parts = parts
    this.#waiting = new WaitingAgents(parts.clock)
  }

  markOf(tags: PoolMember['tags']): string {
    return clusterOf({ tags }) ?? ''
  }

  wallMs(): number {
    return Date.now()
  }

  admits(mark: string): boolean {
    return mark === '' || mark === shortId(this.#parts.belonging.clusterId ?? '')
  }

  refuseMember(member: PoolMember): string | undefined {
    const { clusterId, copy, cues } = this.#parts.belonging
    const outside = this.#parts.belonging.refuseOutsider(member)
    if (outside) return outside
    const mark = clusterOf(member) ?? ''
    if (this.admits(mark)) return copy && serverOf(member)?.address === copy ? copyRefused(copy) : undefined
    // The pool that this agent has joined has just founded its cluster.
    if (clusterId === undefined) cues.notify()
    return this.#refusal(`Member '${member.name}'`, mark)
  }

  onStranger(): boolean {
    const { clusterId, hasData, hasServers, isOpen, cues } = this.#parts.belonging
    if (!hasServers) cues.notify()
    // A server asks in order to report the other cluster, and an agent without servers in case it is adopted.
    return clusterId === undefined ? isOpen : hasData || !hasServers
  }

  meet(meeting: Meeting): void {
    this.#parts.belonging.meet(meeting)
  }

  onOwnState({ host }: Meeting['from']): void {
    this.#waiting.forget(host)
  }

  refuseState({ from, mark, members, isAnswer, isJoin }: Meeting): string | undefined {
    const { belonging, directory } = this.#parts
    const { clusterId, hasData, hasServers } = belonging
    // Another datacenter is no rival, and no place to move to.
    const outside = members.map((member) => belonging.refuseOutsider(member))
    if (outside.length > 0 && !outside.includes(undefined)) return outside[0]
    const servers = members
      .flatMap((member) => serverOf(member) ?? [])
      .filter(({ cluster }) => cluster !== '')
    const strangers = servers.filter(({ cluster }) => cluster !== clusterId)
    for (const server of strangers) directory.refused.notify(server)
    // A state without a mark is refused only if all its servers are of another cluster.
    const theirs = mark || (strangers.length === servers.length ? shortId(strangers[0]?.cluster ?? '') : '')
    // New servers may find each other through a client agent of the lost cluster.
    const isMeetingPoint = isAnswer && clusterId === undefined && servers.length === 0
    if (this.admits(theirs) || isMeetingPoint) return undefined
    if (!isAnswer && !hasServers) belonging.cues.notify()
    if (!isAnswer && isJoin && hasData && servers.length === 0) this.#waiting.note(theirs, from.host)
    const remedy = isAnswer && hasServers ? `; ${this.#remedy(theirs, members)}` : ''
    return this.#refusal('That agent', theirs) + remedy
  }

  conditions(): readonly Condition[] {
    return this.#waiting.conditions(this.#parts.belonging.clusterId ?? '', this.#adopted())
  }

  #adopted(): string[] {
    return this.#parts.directory.alive().flatMap(({ adopts = [] }) => adopts)
  }

  #remedy(theirs: string, members: Meeting['members']): string {
    if (!this.#parts.belonging.hasData) return 'to move this agent there, run "proconsul join -move ADDRESS"'
    if (members.some((member) => member.status === 'alive' && serverOf(member)))
      return 'a server never changes its cluster; see "Two clusters" in docs/recovery.md'
    return this.#adopted().includes(theirs)
      ? 'it is adopted, and has now been asked to move here; check "proconsul members" in a moment'
      : `it has lost its servers, so to move it here, run "proconsul operator adopt ${theirs}", and join it again`
  }

  #refusal(who: string, mark: string): string {
    const own = this.#parts.belonging.clusterId
    return `${who} belongs to cluster ${mark}, and this agent to ${own ? shortId(own) : 'none yet'}`
  }
}
