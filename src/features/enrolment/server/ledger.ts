/** Reads the records of a secured cluster, and lets the leader change them one decision at a time. */
import pLimit from 'p-limit'
import { failure } from '../../../base/failure.ts'
import type { Stop } from '../../../base/stop.ts'
import { onChange } from '../../../server/leader/passes.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { RowReader } from '../../../state/schema/rows.ts'
import { foldCase } from '../../../state/topics.ts'
import { hostTable, invitationTable, securityTable } from '../tables.ts'
import type { Change, HostRow, Hosts, InvitationRow, Security } from '../tables.ts'

export class Ledger {
  readonly #registry: Pick<Registry, 'state' | 'write' | 'readBarrier'>
  readonly #changes = pLimit(1)

  constructor(registry: Pick<Registry, 'state' | 'write' | 'readBarrier'>) {
    this.#registry = registry
  }

  /** Undefined until the cluster is founded, and this server has heard of it. */
  get security(): Security | undefined {
    return this.#registry.state.table(securityTable).rows().get('')
  }

  get founded(): Security {
    if (this.security) return this.security
    throw failure('api.busy', { reason: 'the cluster is still being founded' })
  }

  get invitations(): RowReader<InvitationRow, never, never> {
    return this.#registry.state.table(invitationTable).rows()
  }

  /** Includes the removed ones, except in `find`. */
  get hosts(): Hosts {
    return this.#registry.state.table(hostTable).rows()
  }

  hostNamed(name: string): HostRow | undefined {
    return this.hosts.find('name', foldCase(name))
  }

  /** Calls `run` after each change. All of them renew the row of the cluster key. */
  onChange(run: () => void): Stop {
    const { state } = this.#registry
    return onChange(state, state.table(securityTable).all().topics, run)
  }

  /** `decide` sees every earlier change. Resolves with the log index, unless it has decided to change nothing. */
  change(decide: () => Change | undefined): Promise<number | undefined> {
    return this.#changes(() => this.#write(decide))
  }

  async #write(decide: () => Change | undefined): Promise<number | undefined> {
    await this.#registry.readBarrier('default')
    const change = decide()
    if (!change) return undefined
    const revision = this.security?.modifyIndex ?? 0
    const { index, result } = await this.#registry.write({ type: 'change-enrolment', revision, ...change })
    if ('refused' in result) throw failure('api.failed', { reason: result.refused })
    if (!result.done)
      throw failure('api.busy', { reason: 'an earlier change of hosts or invitations has just taken effect' })
    return index
  }
}
