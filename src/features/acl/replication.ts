/** Copies policies, roles and global tokens from the primary datacenter while this server leads. */
import { Cancellation } from '../../base/cancellation.ts'
import { isFailure } from '../../base/failure.ts'
import { createFollow, decodeJson, exponentialBackoff, type Retry } from '../../follow/follow.ts'
import type { Replication } from '../../ports/acl.ts'
import type { AgentTokens } from '../../ports/agent-tokens.ts'
import type { Registry } from '../../ports/registry.ts'
import { apiRequest, indexIn, type ApiReply, type ApiRequest } from '../../ports/request.ts'
import type { Tools } from '../../ports/tools.ts'
import type { ConfigWithAcl } from './settings.ts'
import type { AccessRecord } from '../../state/index.ts'
import { changeAccess } from './commands.ts'

export interface ReplicatorParts extends Pick<Tools, 'clock' | 'log' | 'followMonitor'> {
  readonly registry: Pick<Registry, 'state' | 'inDatacenter' | 'write' | 'nowMs'>
  readonly tokens: Pick<AgentTokens, 'get'>
}

type Kind = 'policies' | 'roles' | 'tokens'
type Copied = AccessRecord<Kind>

/** Response of the primary datacenter. */
interface Page {
  readonly index: number
  /** The ID of its cluster. Release 0.5.0 does not tell it. */
  readonly cluster?: string
  /** All records are included, so others must be deleted. */
  readonly isWhole: boolean
  readonly records: readonly Copied[]
  /** Ids of deleted records. */
  readonly removed: readonly string[]
  /** Where the next page begins, if there is one. */
  readonly next?: number
}

const recordsPath = '/v1/internal/acl/records/'
/** Maximum time that a request waits for a change. */
const waitMs = 60_000
const backoff = exponentialBackoff({ min: 1_000, max: 10_000 })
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
  /** For each kind, `#basisOf` at that time. */
  readonly #bases: Partial<Record<Kind, string>> = {}
  /** For each kind, the cluster that its index belongs to. */
  readonly #clusters: Partial<Record<Kind, string | undefined>> = {}
  #isRunning = false
  #outcome: Pick<Replication, 'succeededAtMs' | 'failedAtMs' | 'error'> = {
    succeededAtMs: undefined,
    failedAtMs: undefined,
    error: '',
  }

  constructor(
    parts: ReplicatorParts,
    { acl, primaryDatacenter }: Pick<ConfigWithAcl, 'acl' | 'primaryDatacenter'>,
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
    const { clock, followMonitor, registry, tokens } = this.#parts
    let basis = ''
    const since = (): number => (this.#bases[kind] === this.#basisOf(kind) ? this.#indexes[kind] : 0)
    const target = (): string => {
      basis = this.#basisOf(kind)
      return `${recordsPath}${kind}?since=${since()}`
    }
    const token = (): string => tokens.get('replication')
    const retry = this.#retry(kind)
    const subject = `the ${kind} of the primary datacenter`
    const rounds = createFollow({ handler: this.#askPrimary, clock, followMonitor })(
      { subject, target, token, knownIndex: since, waitMs, intervalMs: roundMs, retry, cancellation: end },
      (reply) => this.#copy(kind, pageOf(reply), end),
    )
    for await (const index of rounds) {
      this.#indexes[kind] = index
      this.#bases[kind] = basis
      this.#outcome = { ...this.#outcome, succeededAtMs: registry.nowMs() }
    }
  }

  /** Changes when copies may be lost: a restore replaces them, and an auth method takes all tokens that have its name along. */
  #basisOf(kind: Kind): string {
    const { restores, access } = this.#parts.registry.state
    return `${restores} ${kind === 'tokens' ? access.all('authMethods').run().index : 0}`
  }

  #retry(kind: Kind): Retry {
    const { log, registry } = this.#parts
    return {
      delayMs: (failures, error) =>
        Math.min(backoff(failures), isFailure(error, 'limits.state-quota') ? overQuotaRetryMsMax : Infinity),
      onFailure: ({ message: reason }, { delayMs: retryMs }) => {
        this.#outcome = { ...this.#outcome, failedAtMs: registry.nowMs(), error: `${kind}: ${reason}` }
        log.warn(`${kind} are not copied from the primary datacenter, trying again`, { reason, retryMs })
      },
    }
  }

  /** Copies all pages, and returns the index of the first: the next round includes what changed since then. */
  async #copy(kind: Kind, answer: Page, cancellation: Cancellation): Promise<number> {
    const ask = async (query: string): Promise<Page> => {
      const headers = { 'x-consul-token': this.#parts.tokens.get('replication') }
      const request = { ...apiRequest('GET', `${recordsPath}${kind}?${query}`), headers, cancellation }
      return pageOf(await this.#askPrimary(request))
    }
    // A primary datacenter that has started from a backup uses the same indexes for other changes.
    const first = answer.isWhole || answer.cluster === this.#clusters[kind] ? answer : await ask('since=0')
    const records = new Map(first.records.map((record) => [idOf(record), record]))
    for (let { next } = first; next !== undefined;) {
      const page = await ask(`after=${next}`)
      for (const record of page.records) records.set(idOf(record), record)
      next = page.next
    }
    await this.#write(kind, records, first)
    this.#clusters[kind] = first.cluster
    return first.index
  }

  readonly #askPrimary = (request: ApiRequest): Promise<ApiReply> =>
    this.#parts.registry.inDatacenter(this.#primary, request)

  /** The local copies, without the tokens that exist only here. */
  #copied(kind: Kind): ReadonlyMap<string, Copied> {
    const all: readonly Copied[] = this.#parts.registry.state.access.all(kind).run().value
    const copied = all.filter((record) => !('isLocal' in record && record.isLocal))
    return new Map(copied.map((record) => [idOf(record), record]))
  }

  async #write(kind: Kind, records: ReadonlyMap<string, Copied>, { isWhole, removed }: Page): Promise<void> {
    const { registry } = this.#parts
    if (registry.state.formatLevel < changeAccess.level) {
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

function pageOf(reply: ApiReply): Page {
  return { ...(decodeJson(reply) as Omit<Page, 'index'>), index: indexIn(reply) }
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
  config: Pick<ConfigWithAcl, 'acl' | 'datacenter' | 'primaryDatacenter'>,
): Replicator | undefined {
  const isNeeded = config.acl.enabled && config.primaryDatacenter !== config.datacenter
  return isNeeded ? new Replicator(parts, config) : undefined
}
