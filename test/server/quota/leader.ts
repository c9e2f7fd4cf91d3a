import { expect } from 'vitest'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'
import { StateQuota, type StateQuotaParts } from '../../../src/server/quota/state-quota.ts'
import type { DiskUse } from '../../../src/agent/telemetry/disk-watch.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import type { PoolMember } from '../../../src/gossip/index.ts'
import type { RaftStatus } from '../../../src/raft/index.ts'
import type { Command } from '../../../src/state/index.ts'
import { aCheck, aPolicy, aService, aToken, Registry } from '../../state/builders.ts'
import { ManualClock } from '../../support/manual-clock.ts'

export const refused = { code: 'limits.state-quota', status: 507 }
export const put = (key: string, bytes: number, fill = 0): Command & { type: 'kv-set' } => {
  return { type: 'kv-set', key, value: Buffer.alloc(bytes, fill), flags: 0, cas: undefined }
}
export const webCheck = aCheck({ serviceId: 'web-1' })

/** The leader `a` of three servers. Its default quota is 4 MiB, and a write is applied in the next turn. */
export class Leader {
  readonly log = new Registry()
  readonly clock = new ManualClock()
  readonly warnings: string[] = []
  readonly disk: { use: DiskUse | undefined; warning: string | undefined } = {
    use: undefined,
    warning: undefined,
  }
  readonly status = { role: 'leader', ready: true, leader: 'a' }
  readonly others: Partial<ServerMember>[] = ['b', 'c'].map((id) => ({ id, node: id, status: 'alive' }))
  stateBytesMax: number | undefined
  tags: PoolMember['tags'] = {}
  quota = this.restart()

  /** `isUpgraded`: the cluster was founded by a release without quotas. */
  constructor({ isUpgraded = false } = {}) {
    this.log.write({ type: 'raise-format-level', level: 3 })
    if (!isUpgraded) this.log.write({ type: 'set-metadata', key: 'quota-floor', value: '0/1' })
    this.log.register({ service: aService(), checks: [aCheck({ id: 'serfHealth' }), webCheck] })
    this.log.createSession()
    this.log.setAccess({ policies: [aPolicy()], tokens: [aToken()] })
  }

  restart(): StateQuota {
    const configuration = { servers: ['a', 'b', 'c'].map((id) => ({ id, voter: true })) }
    const parts: StateQuotaParts = {
      raft: { status: () => ({ ...this.status, configuration }) as unknown as RaftStatus },
      state: this.log.store,
      stores: this.log.store,
      servers: { all: () => [{ id: 'a', node: 'a' }, ...this.others] as ServerMember[], nameOf: (id) => id },
      nodeId: 'a',
      limits: () => this,
      disk: this.disk,
      memoryBytes: 0,
      clock: this.clock,
      log: { ...silentLogger, warn: (message) => void this.warnings.push(message) },
      metrics: silentMetrics,
    }
    return (this.quota = new StateQuota(parts))
  }

  start(): this {
    this.quota.start({
      self: () => this as unknown as PoolMember,
      setTags: (tags) => void (this.tags = tags),
    })
    return this
  }

  write(command: Command): Promise<unknown> {
    return this.quota.admit(command, async () => {
      await Promise.resolve()
      return this.log.write(command)
    })
  }

  /** Writes until the quota refuses. Returns how many writes it accepted. */
  async repeat(command: (at: number) => Command): Promise<number> {
    for (let at = 0; at < 100_000; at++) {
      const error: unknown = await this.write(command(at)).then(
        () => undefined,
        (reason: unknown) => reason,
      )
      if (error === undefined) continue
      expect(error).toMatchObject(refused)
      return at
    }
    throw new Error('the quota never refused')
  }

  /** Until not even an empty key fits. */
  async fill(): Promise<this> {
    await this.repeat((at) => put(`big/${at}`, 100_000))
    await this.repeat((at) => put(`small/${at}`, 0))
    return this
  }

  get usedBytes(): number {
    return this.quota.report().usedBytes
  }

  get codes(): readonly string[] {
    return this.quota.conditions().map(({ code }) => code)
  }
}
