/** A database with two members, whose roles are tags. Once a change has had time to spread, HTTP and DNS must show it. */
import { createServer } from 'node:http'
import { outside } from '../../cluster/config.ts'
import { lookUp } from '../../cluster/dns.ts'
import type { Host } from '../../cluster/host.ts'
import { secrets } from '../../cluster/tokens.ts'
import type { Run } from '../../run.ts'
import { heartbeatMs, removalMs, ttlMs } from '../../truth/check.ts'
import { propagationMs, quietPropagationMs } from '../../truth/disruptions.ts'
import { countJudgement } from '../../truth/judgements.ts'
import type { PromiseName } from '../../truth/promises.ts'
import { databaseName, Member, roles, type Role } from './member.ts'

interface Row {
  readonly Service: { readonly ID: string; readonly Tags: readonly Role[] }
  readonly Checks: readonly { readonly Status: string }[]
}

const settledMs = ttlMs + propagationMs

export const nameOfRole = (role: Role): string => `${role}.${databaseName}.service.consul`

export class Database {
  /** None unless the plan has a database. */
  readonly members: Member[] = []
  readonly #run: Run

  constructor(run: Run) {
    this.#run = run
  }

  get hasTool(): boolean {
    const { database, rolesSetBy } = this.#run.settings
    return database === 'file' || rolesSetBy === 'tool'
  }

  /** Call it before the client agents start. */
  install(clients: readonly Host[]): void {
    const { settings, cluster, world } = this.#run
    if (settings.database === 'none') return
    for (const [at, role] of roles.entries()) {
      const agent = (settings.database === 'cluster' ? cluster.servers.at(-at) : clients[at]) as Host
      const member = new Member(this.#run, at + 1, agent, role)
      this.members.push(member)
      if (settings.database === 'file')
        agent.config['service'] = { ...member.definition(role), token: secrets.programs }
    }
    createServer((request, response) => {
      const member = this.members.find(({ id }) => request.url === `/${id}`)
      if (member?.isHealthy) member.seenMs = world.nowMs
      response.writeHead(member?.isHealthy ? 200 : 503).end()
    }).listen(outside.databasePort, outside.address)
    this.#run.every(heartbeatMs, () => this.members.forEach((member) => void member.sendHeartbeat()))
  }

  async start(): Promise<void> {
    for (const member of this.members) await member.install()
    this.#run.every(1_000, () => this.members.forEach((member) => this.#follow(member)))
    this.#run.every(3_000, () => void this.#judge(this.#run.cluster.anyHost()))
  }

  /** A tool first makes all members standbys, and promotes one after `gapMs`. */
  async switchOver(gapMs: number): Promise<void> {
    const successor = this.members.find(({ role }) => role === 'standby')
    const setRole = (member: Member, role: Role): Promise<void> =>
      this.hasTool ? member.tagInCatalog(role) : member.register(role)
    const demoted = this.members.filter((member) => this.hasTool || member !== successor)
    for (const member of demoted) void setRole(member, 'standby')
    await this.#run.world.sleep(gapMs)
    if (successor) void setRole(successor, 'primary')
  }

  /** The operator does that for an agent that has lost its registrations. */
  registerAgain(agent: Host): void {
    for (const member of this.members)
      if (member.agent === agent && !member.isClusterService) void member.install()
  }

  /** The earlier state has earlier tags, and may lack a cluster service that was removed at that time. */
  afterRewind(): void {
    for (const member of this.members) {
      member.forgetTag()
      if (member.isClusterService && member.mayHaveBeenRemoved) void member.install()
    }
  }

  #follow(member: Member): void {
    const { settings, world, disruptions, backups } = this.#run
    member.mayBeRemoved ||= settings.hasRemovableInstances && world.nowMs > member.seenMs + removalMs - 2_000
    if (!disruptions.isQuiet(0)) member.disturbedMs = world.nowMs
    member.mayHaveBeenRemoved ||= member.mayBeRemoved
    // Only the catalog is sure to have a tag that a tool has set.
    const mayVanish =
      member.mayBeRemoved ||
      (!member.isClusterService && disruptions.mayShow(member.agent).includes('absent'))
    if (backups.mayRewind || (this.hasTool && mayVanish)) member.forgetTag()
  }

  #isSettled(
    { requests, changedMs, agent, isClusterService, isHealthy, hasTtl }: Member,
    askedMs: number,
  ): boolean {
    const { world, disruptions, cluster } = this.#run
    // A new leader restarts the TTLs of cluster services.
    const sinceMs = isClusterService && !isHealthy ? Math.max(changedMs, cluster.electedMs) : changedMs
    const forMs = settledMs + world.nowMs - askedMs
    const needsAgent = !isClusterService || hasTtl
    const isReached = needsAgent
      ? disruptions.isConnected(agent, forMs)
      : disruptions.hasQuorum('east', forMs)
    // A tool keeps waiting for a member that is absent.
    return (requests === 0 || this.hasTool) && sinceMs < askedMs - settledMs && isReached
  }

  async #judge(host: Host): Promise<void> {
    const { world, disruptions } = this.#run
    const askedMs = world.nowMs
    if (!this.members.some((member) => this.#isSettled(member, askedMs))) return
    const [rows, primaries] = await Promise.all([
      host.get<Row[]>(`/v1/health/service/${databaseName}`),
      disruptions.isQuiet(settledMs) ? lookUp(world, host, nameOfRole('primary')) : undefined,
    ])
    for (const member of this.members) {
      if (!rows || !this.#isSettled(member, askedMs)) continue
      const row = rows.find(({ Service }) => Service.ID === member.id)
      const [promise, text] =
        inHealth(member, row) ?? (row && this.#inTags(member, row, askedMs, primaries?.addresses)) ?? []
      if (promise)
        this.#run.fail(promise, `at ${host.name}, ${member.id} of ${member.agent.name} ${text}`, [
          member.agent,
        ])
    }
  }

  #inTags(member: Member, row: Row, askedMs: number, primaries: readonly string[] | undefined): Difference {
    const { disruptions, judgements } = this.#run
    const spreadMs = disruptions.isQuiet(propagationMs) ? quietPropagationMs : propagationMs
    if (member.requests > 0 || member.taggedMs > askedMs - spreadMs) return undefined
    const [tag, possible] = [row.Service.Tags.join() as Role, member.tag.now]
    countJudgement(judgements.tags, possible.length > 1)
    if (!possible.includes(tag))
      return [
        'latest-tags',
        `has the tag ${tag} instead of ${possible.join(' or ')}, after ${member.recentEvents}`,
      ]
    const isOffered = primaries?.includes(member.address)
    if (primaries && !possible.some((role) => isOffered === (member.isHealthy && role === 'primary')))
      return ['fresh', `is wrongly ${isOffered ? 'in' : 'missing from'} ${nameOfRole('primary')}`]
    if (tag === member.role) member.noteShown(askedMs, disruptions.isQuiet(settledMs))
    return undefined
  }
}

type Difference = readonly [promise: PromiseName, text: string] | undefined

function inHealth({ isHealthy, hasTtl, mayBeRemoved }: Member, row: Row | undefined): Difference {
  if (!row && !mayBeRemoved) return ['listed', 'is absent']
  if (!row)
    return isHealthy && hasTtl
      ? ['heartbeat-restores', 'sends heartbeats again, but stays removed']
      : undefined
  if (row.Checks.every(({ Status }) => Status !== 'critical') === isHealthy) return undefined
  return isHealthy ? ['offered', 'is healthy, but fails'] : ['withheld', 'is dead, but passes']
}
