import { isForced } from '../query-string.ts'
import type { ApiReply } from '../../ports/request.ts'
import { failure } from '../../base/failure.ts'
import type { Omission } from '../../archive/consul/index.ts'
import { openArchive } from '../../archive/read-archive.ts'
import { writeArchive, type ArchiveParts } from '../../archive/write-archive.ts'
import { formatLosses } from '../../state/snapshot/losses.ts'
import { namespacesNamed } from '../enterprise.ts'
import type { Call } from '../call.ts'
import { readOptions, refuseForeign } from '../reading/read-options.ts'
import { freshness, type RegistryContext } from '../reading/registry-context.ts'
import { emptyReply } from '../replies.ts'

/** Returns the state of the cluster as an archive. Any server can handle this. */
export async function saveSnapshot(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { registry, log } = context
  const { mode } = readOptions(call, context)
  refuseForeign(call.request, registry.datacenter)
  const forConsul = isForConsul(call.query.first('format'))
  const minor = minorOf(call.query.first('consul-version'), forConsul)
  await registry.readBarrier(mode)
  await call.rights.renew()
  const { index: position, term, content, namespaces = [] } = registry.snapshot()
  if (forConsul && namespaces.length > 0) {
    const reason = `Consul's format cannot hold the namespaces ${namespaces.join(', ')}; save in Proconsul's format through a Proconsul agent, or delete them first`
    throw failure('namespace.unsupported', { reason })
  }
  // Consul continues to count from there. The indexes of our state may be ahead of our log.
  const index = forConsul ? registry.state.applied : position
  const nowMs = registry.nowMs()
  const Servers = registry.raft().servers.map(({ id, address, voter }) => {
    return { Suffrage: voter ? 0 : 1, ID: id, Address: address }
  })
  const id = `${term}-${index}-${nowMs}`
  const meta = { Version: 1, ID: id, Index: index, Term: term, Configuration: { Servers } }
  const headers = { ...freshness(registry, index), 'Content-Type': 'application/x-gzip' }
  if (!forConsul) return { ...emptyReply, headers, stream: writeArchive({ meta, state: content, nowMs }) }
  // Imported when needed, here and below, because client agents load this file but handle no snapshots.
  const { inConsulFormat } = await import('../../archive/consul/index.ts')
  const state = inConsulFormat(registry.state.schema.tables, content, registry.datacenter, minor)
  const notes: ArchiveParts['notes'] = () => {
    const words = formatLosses(state.losses())
    // Consul agents always get this format and cannot pass the warning on to their user.
    if (words) log.warn('a snapshot in Consul format omits data that Consul cannot store', { omitted: words })
    return { Omitted: state.losses(), Needs: state.needs() }
  }
  return { ...emptyReply, headers, stream: writeArchive({ meta, state, nowMs, notes }) }
}

function isForConsul(format = 'proconsul'): boolean {
  if (format === 'consul' || format === 'proconsul') return format === 'consul'
  const reason = `?format must be consul or proconsul; got ${JSON.stringify(format)}`
  throw failure('api.bad-request', { reason })
}

/** Infinity unless the caller names a release 1.x of Consul. */
function minorOf(version: string | undefined, forConsul: boolean): number {
  if (version === undefined) return Infinity
  const [, major, minor] = (/^v?(\d+)\.(\d+)(?:\.\d+)?$/.exec(version) ?? []).map(Number)
  if (forConsul && major !== undefined && major > 1) return Infinity
  if (forConsul && major === 1 && minor !== undefined && minor >= 8) return minor
  const reason = `?consul-version needs format=consul and release 1.8 or later, such as 1.12; got ${JSON.stringify(version)}`
  throw failure('api.bad-request', { reason })
}

/** Responds after the state of the cluster was replaced. The members of the cluster stay the same. */
export async function restoreSnapshot({ registry, log }: RegistryContext, call: Call): Promise<ApiReply> {
  refuseForeign(call.request, registry.datacenter)
  const { stream, body } = call.request
  const { meta, state } = await openArchive(stream ?? [body])
  const { countsInWords, inOurFormat } = await import('../../archive/consul-state.ts')
  const omissions: Omission[] = []
  const omit = (omission: Omission): void => {
    if (omission.data !== undefined) omissions.push({ ...omission, data: undefined })
  }
  const content = inOurFormat(registry.state.schema.tables, state, omit, meta.Index)
  const { index: appliedIndex } = await registry.restore(content, {
    author: call.rights.author,
    force: isForced(call.query),
    named: namespacesNamed(call.request, call.query),
  })
  if (omissions.length > 0) {
    log.warn('restored a Consul snapshot, skipping unsupported records', {
      omitted: countsInWords(omissions),
    })
  }
  return { ...emptyReply, appliedIndex }
}
