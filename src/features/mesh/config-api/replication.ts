/** How the leaders of other datacenters copy the entries of the primary one: the endpoint, and the loop that follows it. */
import type { Call } from '../../../api/call.ts'
import { read, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { visibleToAll } from '../../../api/reading/visibility.ts'
import { tokenHeader, type Rights } from '../../../api/rights.ts'
import { Cancellation } from '../../../base/cancellation.ts'
import { ReplyError } from '../../../base/reply-error.ts'
import type { Stop } from '../../../base/stop.ts'
import { encodeJson } from '../../../consul-json/encode.ts'
import { createFollow, decodeJson, exponentialBackoff, type Retry } from '../../../follow/follow.ts'
import type { Authorizer } from '../../../ports/access.ts'
import type { AgentTokens } from '../../../ports/agent-tokens.ts'
import type { Registry } from '../../../ports/registry.ts'
import { apiRequest, indexIn, type ApiHandler, type ApiReply } from '../../../ports/request.ts'
import type { Tools } from '../../../ports/tools.ts'
import { foldCase } from '../../../state/topics.ts'
import { changeEntries, gatewayEntriesLevel, type EntryChange } from '../writes/apply.ts'
import {
  entryFromJson,
  entryJson,
  entryKinds,
  entryLabel,
  isEntryKind,
  type ConfigEntry,
} from '../entries/entry.ts'
import { hidingKeys, lacksKey, writesKeys } from '../entries/keys.ts'
import { isApiGatewayKind } from '../entries/kinds/api-gateway.ts'
import { visibleEntries } from '../entries/rights.ts'
import { entryTable } from '../entries/table.ts'

const path = '/v1/internal/config-changes'
/** Of a page and of a log entry. A batch fits into one, so other datacenters apply it in one step too. */
const pageBytes = 8 * 1_048_576
const waitMs = 60_000
/** Changes within this time are copied together. */
const roundMs = 250
const backoff = exponentialBackoff({ min: 1_000, max: 10_000 })

const neverWritten =
  'it has never had an entry, so it may have lost its data; restore it, or write any entry there to replace the copies'

interface Page {
  /** The ID of the cluster that the index belongs to. Release 0.5.0 does not tell it. */
  readonly cluster?: string
  /** The pages have all entries, so others must be deleted. */
  readonly isWhole: boolean
  readonly entries: readonly Readonly<Record<string, unknown>>[]
  /** The labels of deleted entries. */
  readonly removed: readonly string[]
  /** Nothing shows that the datacenter has ever had an entry. */
  readonly isBlank?: true
  /** The value of `?after=` for the next page, if there is one. */
  readonly next?: string
}

/**
 * The entries that changed after `?since=`, and those that were deleted. The caller sees all or gets an error, so a copy
 * never takes a hidden entry for a deleted one.
 */
export function readChanges(context: RegistryContext, call: Call): Promise<ApiReply> {
  const table = context.registry.state.table(entryTable)
  const query = table.all()
  const [since, after] = [Number(call.query.first('since')) || 0, call.query.first('after') ?? '']
  return read(context, call, {
    query,
    form: `changes ${since} ${after}`,
    visible: hidingKeys(visibleToAll, copiesKeys),
    // A token with this permission could give itself all others. The replication token of access control has it.
    permission: ({ value }) =>
      value.length === 0 || seesAll(call.rights) ? undefined : { resource: 'acl', access: 'write', name: '' },
    encode(all) {
      // Indexes may go back when a snapshot is restored.
      // An empty table needs no permission, so it must not name what was deleted.
      const isPartial = all.length > 0 && since > 0 && since <= query.run().index
      const removed = isPartial ? table.removedAfter(since) : undefined
      const wanted = all.filter(
        (entry) => (!removed || entry.modifyIndex > since) && (after === '' || keyOf(entry) > after),
      )
      const [entries = []] = inPieces(wanted)
      const last = entries.length < wanted.length ? entries.at(-1) : undefined
      const page = { isWhole: !removed, entries: entries.map(entryJson), removed: removed ?? [] }
      // A table that was never written has the index of any name that never existed, which grows with reaping.
      const isBlank = all.length === 0 && query.run().index === table.get('').run().index
      const cluster = context.registry.state.metadata('cluster-id')
      return encodeJson({
        ...page,
        ...(cluster && { cluster }),
        ...(isBlank && { isBlank }),
        ...(last && { next: keyOf(last) }),
      } satisfies Page)
    },
  })
}

const seesAll = ({ authorizer }: Rights): boolean =>
  !authorizer || visibleEntries(entryKinds).isOpenTo(authorizer)
const copiesKeys = (authorizer: Authorizer): boolean =>
  writesKeys(authorizer) || authorizer.allowsAllBelow('acl', 'write', '')
const keyOf = (entry: ConfigEntry): string => foldCase(entryLabel(entry))

function* inPieces<T>(items: readonly T[]): Iterable<readonly T[]> {
  let [start, bytes] = [0, 0]
  for (const [at, item] of items.entries()) {
    bytes += JSON.stringify(item).length
    if (bytes < pageBytes && at < items.length - 1) continue
    yield items.slice(start, at + 1)
    start = at + 1
    bytes = 0
  }
}

export interface ReplicationParts {
  readonly registry: Pick<Registry, 'state' | 'inDatacenter' | 'write'>
  readonly tokens: Pick<AgentTokens, 'get'> | undefined
  readonly tools: Pick<Tools, 'clock' | 'log' | 'followMonitor'>
}

/** Runs while this server leads a datacenter that is not the primary one. */
export function replicateEntries(parts: ReplicationParts, primary: string): Stop {
  const { registry, tokens, tools } = parts
  const cancellation = new Cancellation()
  const handler: ApiHandler = (request) => registry.inDatacenter(primary, request)
  const token = (): string => tokens?.get('replication') ?? ''
  /** A restore here replaces the copies. */
  let copied = { index: 0, restores: registry.state.restores }
  let asked = copied
  /** What cannot be copied yet. Only a round with all entries brings it again. */
  let lacking = ''
  let cluster: string | undefined
  const since = (): number => (copied.restores === registry.state.restores ? copied.index : 0)
  const target = (): string => {
    asked = { index: lacking === '' ? since() : 0, restores: registry.state.restores }
    return `${path}?since=${asked.index}`
  }
  const askAfter = async (after: string, isWhole: boolean): Promise<Page> => {
    const request = apiRequest(
      'GET',
      `${path}?since=${isWhole ? 0 : asked.index}&after=${encodeURIComponent(after)}`,
    )
    return pageOf(await handler({ ...request, headers: { [tokenHeader]: token() }, cancellation }))
  }
  const copy = async (reply: ApiReply): Promise<void> => {
    const answer = pageOf(reply)
    // A primary datacenter that has started from a backup uses the same indexes for other changes.
    const first = answer.isWhole || answer.cluster === cluster ? answer : await askAfter('', true)
    const index = indexIn(reply)
    // Deleting the copies would drop every deny while somebody still looks for the backup.
    if (first.isBlank && registry.state.table(entryTable).rows().size > 0) throw new Error(neverWritten)
    const pages = [first]
    for (let { next } = first; next !== undefined; next = pages.at(-1)?.next)
      pages.push(await askAfter(next, first.isWhole))
    const left = await store(registry, { ...first, entries: pages.flatMap(({ entries }) => entries) })
    if (left !== '' && left !== lacking)
      tools.log.warn('some config entries are not copied from the primary datacenter', { reason: left })
    lacking = left
    cluster = first.cluster
    // The next round includes what changed since the first page.
    copied = { ...asked, index }
  }
  const request = {
    subject: 'the config entries of the primary datacenter',
    target,
    token,
    knownIndex: since,
    waitMs,
    intervalMs: roundMs,
    retry: retryOf(parts),
    cancellation,
  }
  void (async () => {
    for await (const _ of createFollow({ ...tools, handler })(request, copy));
  })()
  return () => cancellation.cancel()
}

class OlderPrimary extends Error {}

function pageOf(reply: ApiReply): Page {
  if (reply.status === 404) throw new OlderPrimary('its servers run an older release; upgrade them')
  if (reply.status !== 403) return decodeJson(reply) as Page
  throw new ReplyError(
    reply,
    `${reply.body.toString()}; give acl.tokens.replication acl = "write", or read access to mesh and all services`,
  )
}

function retryOf({ registry, tools: { log } }: ReplicationParts): Retry {
  return {
    delayMs: backoff,
    onFailure(error, { delayMs: retryMs }) {
      const isUnused = error instanceof OlderPrimary && registry.state.table(entryTable).rows().size === 0
      log[isUnused ? 'debug' : 'warn'](
        'config entries are not copied from the primary datacenter, trying again',
        { reason: error.message, retryMs },
      )
    },
  }
}

function whyNotCopied(entry: ConfigEntry, formatLevel: number): string | undefined {
  if (isApiGatewayKind(entry.kind) && formatLevel < gatewayEntriesLevel)
    return `${entryLabel(entry)} needs format level ${gatewayEntriesLevel}; upgrade the servers of this datacenter`
  if (!lacksKey(entry)) return undefined
  return `${entryLabel(entry)} came without its key; give acl.tokens.replication mesh = "write" or acl = "write"`
}

/** Returns why the first entry was left out, or an empty text. Such an entry keeps its copy, and holds up no other. */
async function store(
  registry: ReplicationParts['registry'],
  { isWhole, entries, removed }: Page,
): Promise<string> {
  const rows = registry.state.table(entryTable).rows()
  // Kinds of a newer release have no effect here.
  const given = entries.flatMap((json) =>
    isEntryKind(json['Kind']) ? entryFromJson(json['Kind'], json) : [],
  )
  const reasons = given.map((entry) => whyNotCopied(entry, registry.state.formatLevel))
  const keys = new Set(given.map(keyOf))
  const candidates = isWhole ? rows.all() : new Set(removed.flatMap((label) => rows.get(label) ?? []))
  const changes: readonly EntryChange[] = [
    ...given
      .filter((entry, at) => !reasons[at] && contentOf(entry) !== contentOf(rows.get(entryLabel(entry))))
      .map((put) => ({ put })),
    ...[...candidates]
      .filter((entry) => !keys.has(keyOf(entry)))
      .map(({ kind, name }) => ({ delete: { kind, name } })),
  ]
  for (const piece of inPieces(changes)) {
    const { result } = await registry.write({
      ...changeEntries(piece, Number.MAX_SAFE_INTEGER),
      isReplicated: true,
    })
    if ('refused' in result) throw new Error(result.refused)
  }
  return reasons.find(Boolean) ?? ''
}

/** Without the indexes, which belong to another log. */
function contentOf(entry: ConfigEntry | undefined): string {
  return entry ? JSON.stringify(entryJson({ ...entry, createIndex: 0, modifyIndex: 0 })) : ''
}
