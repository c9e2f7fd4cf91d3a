/** Copies policies, roles and global tokens from the primary datacenter while this server leads. */
import { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import { isFailure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import { pause } from '../../base/pause.ts'
import type { Replication } from '../../ports/acl.ts'
import type { AgentTokens } from '../../ports/agent-tokens.ts'
import type { Registry } from '../../ports/registry.ts'
import { apiRequest } from '../../ports/request.ts'
import { levelOf, type AccessRecord } from '../../state/index.ts'
import type { AgentConfig } from '../../config/config.ts'

export interface ReplicatorParts {
  readonly registry: Pick<Registry, 'state' | 'inDatacenter' | 'write' | 'nowMs'>
  readonly tokens: Pick<AgentTokens, 'get'>
  readonly clock: Clock
  readonly log: Logger
}

type Kind = 'policies' | 'roles' | 'tokens'
type Copied = AccessRecord<Kind>

/** Response of the primary datacenter. */
interface Page {
  readonly index: number
  /** All records are included, so others must be deleted. */
  readonly isWhole: boolean
  readonly records: readonly Copied[]
  /** Ids of deleted records. */
  readonly removed: readonly string[]
  /** Where the next page begins, if there is one. */
  readonly next?: number
}

/** Maximum time that a request waits for a change. */
const waitMs = 60_000
/** Delay after a failure. It doubles with each further one. */
const retryMsMin = 1_000
const retryMsMax = 60_000
/** While new records exceed the quota, each attempt still copies the revocations. */
const overQuotaRetryMsMax = 4_000
/** Changes within this time are copied together. */
const roundMs = 1_000
/** Approximate size of a log entry. */
const pieceBytes = 128 * 1024

export class Replicator {
  readonly #parts: ReplicatorParts
  readonly #primary: string
  readonly #kinds: readonly Kind[]
  /** For each kind, the index of the primary datacenter up to which it was copied. */
  readonly #indexes: Record<Kind, number> = { policies: 0, roles: 0, tokens: 0 }
  /** For each kind, the number of restored snapshots at that time. They replace the copies. */
  readonly #restores: Partial<Record<Kind, number>> = {}
  #isRunning = false
  #outcome: Pick<Replication, 'succeededAtMs' | 'failedAtMs' | 'error'> = {
    succeededAtMs: undefined,
    failedAtMs: undefined,
    error: '',
  }

  constructor(
    parts: ReplicatorParts,
    { acl, primaryDatacenter }: Pick<AgentConfig, 'acl' | 'primaryDatacenter'>,
  ) {
    this.#parts = parts
    this.#primary = primaryDatacenter
    this.#kinds = acl.replicatesTokens ? ['policies', 'roles', 'tokens'] : ['policies', 'roles']
  }

  status(): Replication {
    const { policies, roles, tokens } = this.#indexes
    return {
      isRunning: this.#isRunning,
      source: this.#primary,
      kind: this.#kinds.includes('tokens') ? 'tokens' : 'policies',
      policiesIndex: policies,
      rolesIndex: roles,
      tokensIndex: tokens,
      ...this.#outcome,
    }
  }

  /** To be called when this server becomes the leader. Call the returned function when it no longer is. */
  start(): () => void {
    const end = new Cancellation()
    this.#isRunning = true
    for (const kind of this.#kinds) {
      // The previous leader may not have copied everything.
      this.#indexes[kind] = 0
      void this.#follow(kind, end)
    }
    return () => {
      this.#isRunning = false
      end.cancel()
    }
  }

  async #follow(kind: Kind, end: Cancellation): Promise<void> {
    const { clock, log, registry, tokens } = this.#parts
    let retryMs = retryMsMin
    while (!end.cancelled) {
      const secret = tokens.get('replication')
      try {
        await this.#copy(kind, end)
        this.#outcome = { ...this.#outcome, succeededAtMs: registry.nowMs() }
        retryMs = retryMsMin
        await pause(clock, roundMs, end)
      } catch (error) {
        if (end.cancelled) return
        const reason = error instanceof Error ? error.message : String(error)
        if (isFailure(error, 'limits.state-quota')) retryMs = Math.min(retryMs, overQuotaRetryMsMax)
        this.#outcome = { ...this.#outcome, failedAtMs: registry.nowMs(), error: `${kind}: ${reason}` }
        log.warn(`${kind} are not copied from the primary datacenter, trying again`, { reason, retryMs })
        // A new token is tried without delay.
        const isUnchanged = (): boolean => !end.cancelled && secret === tokens.get('replication')
        for (let ms = 0; ms < retryMs && isUnchanged(); ms += retryMsMin) await pause(clock, retryMsMin, end)
        retryMs = Math.min(2 * retryMs, retryMsMax)
      }
    }
  }

  /** Resolves when the next change has been copied, or if there is none for a while. */
  async #copy(kind: Kind, end: Cancellation): Promise<void> {
    const { restores } = this.#parts.registry.state
    const since = this.#restores[kind] === restores ? this.#indexes[kind] : 0
    const first = await this.#fetch(kind, `since=${since}&index=${since}&wait=${waitMs}ms`, end)
    const records = new Map(first.records.map((record) => [idOf(record), record]))
    for (let { next } = first; next !== undefined;) {
      const page = await this.#fetch(kind, `after=${next}`, end)
      for (const record of page.records) records.set(idOf(record), record)
      next = page.next
    }
    await this.#write(kind, records, first)
    // The next round includes what changed since the first page.
    this.#indexes[kind] = first.index
    this.#restores[kind] = restores
  }

  async #fetch(kind: Kind, query: string, end: Cancellation): Promise<Page> {
    const { registry, tokens } = this.#parts
    const reply = await registry.inDatacenter(this.#primary, {
      ...apiRequest('GET', `/v1/internal/acl/records/${kind}?${query}`),
      headers: { 'x-consul-token': tokens.get('replication') },
      cancellation: end,
    })
    const text = reply.body.toString()
    if (reply.status !== 200) throw new Error(text)
    return { ...(JSON.parse(text) as Omit<Page, 'index'>), index: Number(reply.headers['X-Consul-Index']) }
  }

  /** The local copies, without the tokens that exist only here. */
  #copied(kind: Kind): ReadonlyMap<string, Copied> {
    const all: readonly Copied[] = this.#parts.registry.state.access.all(kind).run().value
    const copied = all.filter((record) => !('isLocal' in record && record.isLocal))
    return new Map(copied.map((record) => [idOf(record), record]))
  }

  async #write(kind: Kind, records: ReadonlyMap<string, Copied>, { isWhole, removed }: Page): Promise<void> {
    const { registry } = this.#parts
    if (registry.state.formatLevel < levelOf('change-access')) {
      throw new Error('some servers here must be upgraded first')
    }
    const known = this.#copied(kind)
    const gone = (isWhole ? [...known.keys()] : removed).filter((id) => known.has(id) && !records.has(id))
    const changed = [...records].filter(([id, record]) => contentOf(record) !== contentOf(known.get(id)))
    // Removals are first, because new records may reuse the names.
    const removals = inPieces(gone, (id) => id.length).map((ids) => ({ set: {}, remove: { [kind]: ids } }))
    // Updates may revoke permissions, so they must not wait behind new records for which there is no room.
    const groups = [changed.filter(([id]) => known.has(id)), changed.filter(([id]) => !known.has(id))]
    const pieces = groups.flatMap((group) => inPieces(group, ([, record]) => contentOf(record).length))
    const changes = pieces.map((piece) => ({
      set: { [kind]: piece.map(([, record]) => dataOf(record)) },
      remove: {},
    }))
    for (const change of [...removals, ...changes]) {
      const { result } = await registry.write({ type: 'change-access', ...change })
      if ('refused' in result) throw new Error(result.refused)
    }
  }
}

/** Splits items so that each piece fits into one log entry. */
function inPieces<T>(items: readonly T[], bytesOf: (item: T) => number): readonly (readonly T[])[] {
  const pieces: T[][] = []
  let bytes = Infinity
  for (const item of items) {
    if (bytes > pieceBytes) {
      pieces.push([])
      bytes = 0
    }
    pieces.at(-1)?.push(item)
    bytes += bytesOf(item)
  }
  return pieces
}

const idOf = (record: Copied): string => ('accessorId' in record ? record.accessorId : record.id)

/** Omits the indexes, which belong to another log. */
function dataOf({ createIndex: _created, modifyIndex: _modified, ...data }: Copied): object {
  return data
}

const contentOf = (record: Copied | undefined): string => (record ? JSON.stringify(dataOf(record)) : '')

/** Undefined in the primary datacenter, or if access control is disabled. */
export function replicatorOf(
  parts: ReplicatorParts,
  config: Pick<AgentConfig, 'acl' | 'datacenter' | 'primaryDatacenter'>,
): Replicator | undefined {
  const isNeeded = config.acl.enabled && config.primaryDatacenter !== config.datacenter
  return isNeeded ? new Replicator(parts, config) : undefined
}
