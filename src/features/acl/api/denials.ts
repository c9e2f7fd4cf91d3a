/** Endpoints for denials: each server has its own, and the one that is asked merges them. */
import { clientRowsMax, keyOf, mergedRow, retentionMs, type DenialRow } from '../../../access/denial-table.ts'
import { applicationIn, grantCommand, policyNameOf } from '../../../access/grant-command.ts'
import { hiddenName, NameFilter } from '../../../access/name-filter.ts'
import { policiesOf } from '../../../access/token-policies.ts'
import type { Call } from '../../../api/call.ts'
import { emptyReply, jsonReply } from '../../../api/replies.ts'
import { tokenHeaders } from '../../../api/rights.ts'
import { parseDurationMs } from '../../../base/duration.ts'
import { badRequest, failure } from '../../../base/failure.ts'
import { defaultNamespace } from '../../../domain/namespace.ts'
import { isNamespaced } from '../../../ports/access.ts'
import { reporterOf } from '../../../ports/condition-report.ts'
import { denialResults } from '../../../ports/denials.ts'
import { apiRequest, type ApiReply } from '../../../ports/request.ts'
import { foldCase } from '../../../state/topics.ts'
import { readDenialReport } from '../json/bodies.ts'
import { knowsToken, type AclContext } from './context.ts'
import { permissionOf } from './questions.ts'

/** What one server has, as far as the viewer may see it. */
interface Part {
  /** Its ID, because the viewer may not be allowed to read its name. */
  readonly server: string | undefined
  readonly rows: readonly DenialRow[]
  readonly dropped: number
  /** How far back its rows reach. */
  readonly spanMs: number
}

/** A server that hangs must not hold up the view of the others. */
const serversMs = 3_000

export function takeDenialReport({ denials }: AclContext, { request }: Call): ApiReply {
  const reporter = reporterOf(request)
  if (!reporter) throw failure('access.refused', { reason: 'only agents report denials' })
  const { rows, dropped } = readDenialReport(request.body)
  if (rows.length > clientRowsMax) throw badRequest(`a report has at most ${clientRowsMax} denials`)
  for (const row of rows.map(checkedRow)) denials.add(row, { host: reporter.node })
  denials.table.dropped += dropped
  return emptyReply
}

function checkedRow(row: ReturnType<typeof readDenialReport>['rows'][number]): Omit<DenialRow, 'hosts'> {
  const { accessorId, right, count, ageMs, lacksNodes, isAltered } = row
  const result = denialResults.find((each) => each === row.result)
  if (!result || accessorId.length > 256) throw badRequest('a denial needs a result and an accessor ID')
  const asked = right && {
    ...permissionOf({
      Resource: right.resource,
      Access: right.access,
      Segment: right.name,
      Namespace: right.namespace,
    }),
    isBelow: right.isBelow,
  }
  return { accessorId, result, right: asked, count, ageMs, lacksNodes, isAltered }
}

export const readOwnDenials = (context: AclContext, call: Call): ApiReply => jsonReply(partOf(context, call))

/** The filters come after the hiding, or they would tell a viewer whether a guessed host is right. */
function partOf(context: AclContext, { query, rights }: Call): Part {
  const { acl, denials, clock, registry } = context
  const [accessorId, node, since] = ['accessor', 'node', 'since'].map((name) => query.first(name))
  const sinceMs = since ? parseDurationMs(since) : retentionMs
  if (sinceMs === undefined || sinceMs <= 0)
    throw badRequest(`invalid since ${JSON.stringify(since)}; use a duration such as 10m`)
  const names = new NameFilter(rights.authorizer)
  const { table, startMs } = denials
  const rows = table
    .rows()
    .filter((row) => row.ageMs <= sinceMs && (!accessorId || row.accessorId === foldCase(accessorId)))
    .map((row) => names.row(withRegisteredName(context, row)))
    .filter(({ hosts }) => !node || hosts.some((host) => foldCase(host) === foldCase(node)))
  const spanMs = Math.min(clock.nowMs() - startMs, retentionMs)
  const server = registry.raft().servers.find((each) => each.node === acl.nodeName)?.id
  return { server, rows: merged(rows), dropped: table.dropped, spanMs }
}

/** Lookups ignore case, and DNS even loses it. But a rule for `orders` would not reveal the service `Orders`. */
function withRegisteredName({ registry, namespaces }: AclContext, row: DenialRow): DenialRow {
  const { right } = row
  if (row.result !== 'empty' || !right || right.isBelow || right.resource === 'key') return row
  const state = (right.namespace ? namespaces.others().get(right.namespace) : registry)?.state
  const name =
    right.resource === 'node'
      ? state?.node(right.name).run().value?.node.name
      : state?.discovered(right.name).run().value[0]?.service.name
  return name === undefined ? row : { ...row, right: { ...right, name } }
}

function merged(rows: readonly DenialRow[]): readonly DenialRow[] {
  const same = Map.groupBy(rows, (row) => `${row.accessorId} ${keyOf(row)}`)
  return Array.from(same.values(), (each) => each.reduce(mergedRow))
}

export async function listDenials(context: AclContext, call: Call): Promise<ApiReply> {
  const { registry } = context
  const parts = [partOf(context, call), ...(await otherParts(context, call))]
  const names = new NameFilter(call.rights.authorizer)
  const missing = registry.raft().servers.filter(({ id }) => !parts.some(({ server }) => server === id))
  const nowMs = registry.nowMs()
  const rows = merged(parts.flatMap((part) => part.rows)).toSorted((a, b) => a.ageMs - b.ageMs)
  return jsonReply(
    rows.map((row) => rowJson(context, row, nowMs)),
    200,
    {
      'X-Proconsul-Servers-Answered': String(parts.length),
      'X-Proconsul-Servers-Missing': missing
        .map(({ node, address }) => encodeURIComponent(names.host(node === '(unknown)' ? address : node)))
        .join(','),
      'X-Proconsul-Denials-Since': new Date(
        nowMs - Math.min(...parts.map(({ spanMs }) => spanMs)),
      ).toISOString(),
      'X-Proconsul-Denials-Dropped': String(parts.reduce((sum, { dropped }) => sum + dropped, 0)),
    },
  )
}

async function otherParts({ registry, clock }: AclContext, { request }: Call): Promise<readonly Part[]> {
  const asked = { ...apiRequest('GET', `${request.path}/local`), query: request.query }
  const cancelTimer = clock.after(serversMs, () => asked.cancellation.cancel())
  const replies = await registry.fromOtherServers({ ...asked, headers: tokenHeaders(request) })
  cancelTimer()
  return replies.filter(({ status }) => status === 200).map(({ body }) => JSON.parse(body.toString()) as Part)
}

function rowJson(context: AclContext, row: DenialRow, nowMs: number): object {
  const { accessorId, right, isHidden } = row
  const token = context.registry.state.access.one('tokens', accessorId).run().value
  return {
    AccessorID: accessorId,
    Description: token?.person || token?.description || undefined,
    Resource: right?.resource ?? '',
    Access: right?.access ?? '',
    Segment: isHidden ? hiddenName : (right?.name ?? ''),
    Namespace: right?.namespace,
    Prefix: right?.isBelow || undefined,
    Hidden: isHidden || undefined,
    Altered: row.isAltered || undefined,
    Result: row.result,
    Count: row.count,
    LastSeen: new Date(nowMs - row.ageMs).toISOString(),
    Hosts: row.hosts,
    Command: commandFor(context, row),
  }
}

function commandFor(context: AclContext, row: DenialRow): string | undefined {
  const { state, datacenter } = context.registry
  const { accessorId, right } = row
  const token = state.access.one('tokens', accessorId).run().value
  // A reported ID is text of another host, and ends up in a shell.
  const mayExist = token ?? (!knowsToken(context, undefined) && /^[\da-f-]{36}$/.test(accessorId))
  if (!right || !mayExist) return undefined
  const policies = token ? policiesOf(token, { access: state.access, datacenter }) : []
  const applications = policies.flatMap(({ name, record }) => {
    const found = applicationIn(record?.description ?? '')
    const isThere = found && (!isNamespaced(right.resource) || found.namespace === right.namespace)
    return isThere && policyNameOf(found) === name ? [found] : []
  })
  // With several, no application is more likely than another to need the right.
  const application = applications.length === 1 ? applications[0] : undefined
  // The command may be pasted on a host whose agent has another default.
  const otherwise = context.namespaces.others().size > 0 ? defaultNamespace : undefined
  return grantCommand(row, application?.name, application?.namespace ?? right.namespace ?? otherwise)
}
