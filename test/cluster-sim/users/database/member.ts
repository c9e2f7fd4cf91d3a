/** One member of the database. It talks to one fixed agent, ignores the answers to its heartbeats, and never registers again by itself. */
import { outside } from '../../cluster/config.ts'
import type { Host } from '../../cluster/host.ts'
import { hadNoEffect, type Reply } from '../../cluster/http.ts'
import { secrets } from '../../cluster/tokens.ts'
import type { Undo } from '../../host/world.ts'
import type { Run } from '../../run.ts'
import { removalMs, ttlMs } from '../../truth/check.ts'
import { Fact, type Proposal } from '../../truth/fact.ts'

export const databaseName = 'orders'
export const roles = ['primary', 'standby'] as const
export type Role = (typeof roles)[number]

export class Member {
  readonly id: string
  readonly address: string
  /** Its own agent, or the server that it calls as a cluster service. */
  readonly agent: Host
  readonly hasTtl: boolean
  /** The role tags that the catalog may end up with. */
  readonly tag: Fact<Role>
  role: Role
  /** When its health last may have changed. */
  changedMs = 0
  /** When a change of its tag was last acknowledged. */
  taggedMs = 0
  /** When the cluster was last not quiet. */
  disturbedMs = 0
  /** Changes that are not acknowledged yet. */
  requests = 0
  /** When it last answered a probe, or a heartbeat was accepted. */
  seenMs = 0
  /** Its check may have been critical until its removal. */
  mayBeRemoved = false
  mayHaveBeenRemoved = false
  readonly #run: Run
  #freezes = 0
  /** When the catalog last showed the right tag. */
  #shownMs = 0
  #lastChange = 'it was installed'
  readonly #unanswered: Proposal[] = []
  #queue = Promise.resolve()

  constructor(run: Run, number: number, agent: Host, role: Role) {
    this.#run = run
    this.id = `${databaseName}-${number}`
    this.address = `10.7.0.${number}`
    this.agent = agent
    this.hasTtl = number === 1 || run.settings.check === 'ttl'
    this.role = role
    this.tag = new Fact(run.world, role)
  }

  get isClusterService(): boolean {
    return this.#run.settings.database === 'cluster'
  }

  get isHealthy(): boolean {
    return this.#freezes === 0 && (this.isClusterService || this.agent.machine.isOn)
  }

  /** What has happened since the catalog last showed the right tag. Expected failures tell their faults apart by it. */
  get recentEvents(): string {
    const events = [
      [this.taggedMs, this.#lastChange],
      [this.agent.startedMs, 'its agent restarted'],
      [this.agent.reloadedMs, 'its agent reloaded'],
      [this.disturbedMs, 'the cluster was disturbed'],
    ] as const
    return (
      events.flatMap(([atMs, text]) => (atMs > this.#shownMs ? text : [])).join(', ') || 'nothing happened'
    )
  }

  /** The catalog had its tag at that time. In a quiet cluster, no earlier write is still on its way. */
  noteShown(atMs: number, isQuiet: boolean): void {
    this.#shownMs = atMs - 1_000
    if (this.isHealthy) this.mayBeRemoved = false
    if (!isQuiet) return
    for (const { withdraw } of this.#unanswered.splice(0)) withdraw()
    this.tag.assume([this.role])
  }

  /** In the form of a request, which a configuration file accepts too. */
  definition(role: Role): object {
    const probe = { HTTP: `http://${outside.address}:${outside.databasePort}/${this.id}`, Interval: '5s' }
    const Check = {
      ...(this.hasTtl ? { TTL: `${ttlMs}ms` } : probe),
      ...(this.#run.settings.hasRemovableInstances && { DeregisterCriticalServiceAfter: `${removalMs}ms` }),
    }
    return { Name: databaseName, ...this.#fields(role), Check }
  }

  freeze(): Undo {
    const count = (step: number): void => {
      this.#freezes += step
      this.changedMs = this.#run.world.nowMs
    }
    count(1)
    return () => count(-1)
  }

  async sendHeartbeat(): Promise<void> {
    if (!this.hasTtl || !this.isHealthy) return
    const sentMs = this.#run.world.nowMs
    const line = `PUT /v1/agent/check/pass/service:${this.id}`
    const sending = { token: secrets.programs, headers: { 'x-forwarded-for': this.address } }
    if ((await this.agent.ask(line, sending)).status === 200) this.seenMs = sentMs
  }

  async install(): Promise<void> {
    this.changedMs = Infinity
    if (this.#run.settings.database !== 'file') await this.register(this.role)
    this.changedMs = this.#run.world.nowMs
  }

  /** As Patroni does. */
  register(role: Role): Promise<void> {
    const sending = { body: this.definition(role), token: secrets.programs, timeoutMs: Infinity }
    return this.#change(role, 'it registered', async () => {
      const reply = await this.agent.ask('PUT /v1/agent/service/register', sending)
      // A registration renews a TTL, and after a removal it starts the check as critical.
      if (!this.isHealthy || this.mayBeRemoved) this.changedMs = this.#run.world.nowMs
      return reply
    })
  }

  /** As a failover script does. It looks up the node first. */
  async tagInCatalog(role: Role): Promise<void> {
    let mayBeLost = false
    await this.#change(role, 'a tool changed it', async () => {
      const host = this.#run.cluster.anyHost()
      type Row = Record<'Node' | 'Address' | 'ServiceID', string>
      const rows = await host.get<Row[]>(`/v1/catalog/service/${databaseName}`)
      const row = rows?.find(({ ServiceID }) => ServiceID === this.id)
      if (!row) return undefined
      // The node of a renamed agent is removed as soon as the servers hear its new name.
      const isOldNode = row.Node !== this.agent.name
      mayBeLost = !this.isClusterService && isOldNode
      const Service = { Service: databaseName, ...this.#fields(role) }
      const body = { Node: row.Node, Address: row.Address, SkipNodeUpdate: true, Service }
      return host.ask('PUT /v1/catalog/register', { body })
    })
    if (mayBeLost) this.forgetTag()
  }

  /** The catalog has lost its tag, so it may get any earlier one. */
  forgetTag(): void {
    this.tag.assume(this.tag.since(-Infinity))
  }

  #fields(role: Role): object {
    return { ID: this.id, Address: this.address, Port: 5432, Tags: [role], EnableTagOverride: true }
  }

  /** Changes keep their order, and each is repeated until it is acknowledged. */
  #change(role: Role, text: string, send: () => Promise<Reply | undefined>): Promise<void> {
    const { world } = this.#run
    this.role = role
    this.requests++
    return (this.#queue = this.#queue.then(async () => {
      for (; !this.agent.isRetired; await world.sleep(1_000)) {
        const proposal = this.tag.propose(role)
        const reply = await send()
        if (!reply || hadNoEffect(reply)) proposal.withdraw()
        else if (reply.status !== 200) this.#unanswered.push(proposal)
        if (reply?.status !== 200) continue
        proposal.confirm()
        this.requests--
        const repetition = world.nowMs < this.taggedMs + 3_000 ? ' twice' : ' again'
        this.#lastChange = text + (this.taggedMs > this.#shownMs ? repetition : '')
        this.taggedMs = world.nowMs
        return
      }
    }))
  }
}
