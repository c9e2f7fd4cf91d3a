/** A leader with ACLs and the real write path, on a log that commits when the test says so. */
import { Stores } from '../../../src/state/namespaces/stores.ts'
import { receiptKeyOf } from '../../../src/agent/link/index.ts'
import { apiRequest } from '../../../src/ports/request.ts'
import { failure } from '../../../src/base/failure.ts'
import { newestLevel } from '../../../src/domain/format-level.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import type { ClassifiedHandler } from '../../../src/ports/route.ts'
import type { Stamp } from '../../../src/ports/stamp.ts'
import type { RaftStatus } from '../../../src/raft/index.ts'
import { stateMachine } from '../../../src/server/machine.ts'
import { AtMostOnce } from '../../../src/server/receipts/at-most-once.ts'
import { Receipts } from '../../../src/server/receipts/receipts.ts'
import { ServerRegistry } from '../../../src/server/registry.ts'
import { aclWorld, management } from '../../support/acl-world.ts'
import { ask } from '../../support/api-world.ts'

export class Leader {
  readonly world = aclWorld()
  readonly machine
  readonly raft
  /** Replaces parts of Raft's status. */
  status: Partial<RaftStatus> = {}
  term = 1
  /** Proposals wait for `commit`. */
  isSlow = false
  readonly handle: ClassifiedHandler
  readonly #uncommitted: (PromiseWithResolvers<unknown> & { data: Buffer })[] = []
  #committed = Promise.withResolvers<void>()
  #stamps = 0

  /** `wrap` replaces the handlers of the API. */
  constructor(capacity = 1_024, wrap = (api: ClassifiedHandler) => api) {
    const { registry, clock, api } = this.world
    const { state } = registry
    registry.apply({ type: 'raise-format-level', level: newestLevel })
    registry.apply({ type: 'set-metadata', key: 'cluster-id', value: 'ours' })
    const receipts = new Receipts(capacity)
    this.machine = stateMachine(state, receipts)
    const applied = async () => (this.#uncommitted.length > 0 ? this.#committed.promise : undefined)
    const raft = {
      status: () => ({
        role: 'leader',
        term: this.term,
        ready: this.#uncommitted.length === 0,
        applied: registry.index,
        commit: registry.index,
        lastIndex: this.lastIndex,
        ...this.status,
      }),
      onStatus: () => () => {},
      readBarrier: applied,
      waitApplied: async (index: number) => (index > registry.index ? applied() : undefined),
      propose: (data: Buffer) => {
        const proposal = { ...Promise.withResolvers(), data }
        this.#uncommitted.push(proposal)
        if (!this.isSlow) this.commit()
        return proposal.promise
      },
    }
    this.raft = raft
    const parts = {
      group: { raft, levels: { require() {} } },
      tools: { clock, metrics: silentMetrics },
      state,
      stores: new Stores(state),
      network: { datacenters: { here: 'dc1' } },
      resources: {},
      pools: new Promise(() => {}),
    }
    const server = new ServerRegistry(parts as never, { holdMs: 7_000, raftMultiplier: 1, nodeName: 'n1' })
    server.quota.admit = (_, propose) => propose()
    registry.write = server.write.bind(server)
    this.handle = new AtMostOnce(wrap(api), { raft: raft as never, state, receipts }, 7_000).handle
  }

  get lastIndex(): number {
    return this.world.registry.index + this.#uncommitted.length
  }

  commit(): void {
    for (const { data, resolve } of this.#uncommitted.splice(0)) {
      const index = ++this.world.registry.index
      resolve({ index, result: this.machine.apply(index, data) })
    }
    this.machine.flush()
    this.#committed.resolve()
    this.#committed = Promise.withResolvers()
  }

  /** The entries stay in the log. */
  abandon(): void {
    for (const { reject } of this.#uncommitted) reject(failure('raft.outcome-unknown'))
  }

  /** The entries have not reached the log, or another leader has replaced them. */
  drop(error: Error): void {
    for (const { reject } of this.#uncommitted.splice(0)) reject(error)
  }

  /** Stamps a write now. Its attempts can be delivered in any order. */
  stamp(line: string, body: object | string = '', secret = management) {
    const stamp = {
      id: `id-${++this.#stamps}`,
      cluster: 'ours',
      position: this.world.registry.index,
      withdrawn: [],
    }
    const deliver = (changes: Partial<Stamp>, token = secret, target = line) =>
      ask((request) => this.handle({ ...request, stamp: { ...stamp, isRetry: false, ...changes } }), target, {
        body,
        headers: { 'x-consul-token': token },
      })
    const [method = '', path = ''] = line.split(' ')
    const request = { ...apiRequest(method, path), headers: { 'x-consul-token': secret } }
    const key = receiptKeyOf(request, { ...stamp, isRetry: false })
    return { key, deliver, first: () => deliver({}), retry: () => deliver({ isRetry: true }) }
  }

  async fill(count: number): Promise<void> {
    for (let at = 0; at < count; at++) await this.stamp('PUT /v1/kv/other').first()
  }
}
