import { floorLevel } from '../../../src/domain/format-level.ts'
import { expect } from 'vitest'
import { SyncRequestPacer } from '../../../src/agent/membership/sync-request-pacer.ts'
import { processTag, processTagOf } from '../../../src/agent/membership/sync-requests.ts'
import { Listeners } from '../../../src/base/listeners.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { MemberEvent, PoolMember } from '../../../src/gossip/index.ts'
import { CatalogReconciler } from '../../../src/server/leader/reconcile.ts'
import { StartRounds } from '../../../src/server/leader/start-rounds.ts'
import { SyncTickets } from '../../../src/server/leader/sync-tickets.ts'
import { WriteBudget } from '../../../src/server/leader/write-budget.ts'
import type { Command } from '../../../src/state/index.ts'
import { aCheck, aNode, anAutopilot, aService, Registry } from '../../state/builders.ts'
import { soleLeader } from '../../support/local-registry.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'
import { FakePool, serverMember } from '../fake-pool.ts'

export const node = aNode({ id: 'id', name: 'a', address: 'a-host' })
export const currentTags = { proconsul: '0.7.0', [processTag]: processTagOf('secret') }

/** A leader, and node `a`. Its agent has registered `db` and `web`, and somebody else `foreign`. */
export class SyncWorld {
  readonly log = new Registry()
  readonly commands: Command[] = []
  readonly pool: FakePool
  readonly member: PoolMember
  readonly tickets: SyncTickets
  term = 1
  mayWriteNode = false
  readonly raft = soleLeader(() => this.term)
  readonly clock = new ManualClock()
  readonly startRounds = new StartRounds(this.clock)
  readonly #reconciler: CatalogReconciler
  #isWoken = false
  #ids = 0

  constructor(status: 'passing' | 'critical', tags: PoolMember['tags'] = currentTags) {
    const { log } = this
    this.member = { ...serverMember('a', 'dc1'), tags: { role: 'node', id: 'id', ...tags } }
    this.pool = new FakePool(serverMember('s', 'dc1'), this.member)
    log.write({ type: 'raise-format-level', level: floorLevel })
    for (const key of ['cluster-id', 'mesh-root'] as const)
      log.write({ type: 'set-metadata', key, value: 'x' })
    const mark = { byAgent: 'set-tags' } as const
    for (const id of ['db', 'web'])
      log.register({ node, service: aService({ id, name: id }), checks: [], ...mark })
    const checks = [aCheck({ id: 'serfHealth', status })]
    log.register({ node, service: aService({ id: 'foreign', name: 'foreign' }), checks })
    const write = async (command: Command) => {
      this.commands.push(command)
      return { result: log.write(command), index: log.index }
    }
    const [registry, { pool }] = [{ state: log.store, write, newId: () => String(++this.#ids) }, this.pool]
    this.tickets = new SyncTickets(
      { raft: this.raft, registry, member: (name) => pool.member(name), startRounds: this.startRounds },
      0,
    )
    this.#reconciler = new CatalogReconciler({
      raft: { status: () => expect.unreachable() },
      registry: {
        ...registry,
        namespace: 'default',
        foreignChanges: new Listeners(),
        agentSync: this.tickets,
        startRounds: this.startRounds,
      },
      autopilot: { settings: anAutopilot() },
      pool,
      writeBudget: new WriteBudget(this.clock),
      syncRequestPacer: new SyncRequestPacer(this.clock),
      clock: this.clock,
      log: silentLogger,
    })
    this.#reconciler.start(() => (this.#isWoken = true))
  }

  /** Gossip reports an event, and the leader's task follows it. */
  async hear(kind: MemberEvent['kind'], member: PoolMember) {
    const unfollow = this.pool.pool.onEvent((event) => {
      this.#isWoken = this.#reconciler.onMember(event) || this.#isWoken
    })
    this.pool.tell(kind, member)
    unfollow()
    await this.wait(0)
  }

  /** Runs the passes that are requested in this time, but no full ones. */
  async wait(ms: number) {
    this.clock.advance(ms)
    await settle()
    if (!this.#isWoken) return
    this.#isWoken = false
    await this.#reconciler.run({ isFull: false, isStarting: () => false, isStopped: () => false })
    await settle()
  }

  /** Empty if the leader issues none. */
  async ticket({ nodeId = this.member.tags['id'] ?? '', processSecret = 'secret', isStart = false } = {}) {
    const issued = await this.tickets.issueTicket(
      { node: 'a', nodeId, processSecret, isStart },
      () => this.mayWriteNode,
    )
    return issued?.ticket ?? ''
  }

  async inventory(
    serviceIds: string[],
    { hasLostData = false, ticket = '', unconfirmedIds = [] as string[] } = {},
  ) {
    const inventory = { serviceIds, checkIds: [], unconfirmedIds, hasLostData }
    return this.tickets.takeInventory(
      'a',
      ticket || (await this.ticket()),
      inventory,
      () => this.mayWriteNode,
    )
  }

  /** The instances that get traffic after so many seconds. */
  async offeredAfter(seconds: number) {
    for (let second = 0; second < seconds; second++) {
      await this.#reconciler.run({ isFull: true, isStarting: () => false, isStopped: () => false })
      await settle()
      this.clock.advance(1_000)
    }
    return ['db', 'foreign', 'web'].filter((name) => {
      const instances = this.log.store.instances(name).run().value
      return instances.some(({ checks }) => checks.every(({ status }) => status === 'passing'))
    })
  }
}
