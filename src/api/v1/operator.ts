/** Endpoints for operators, about the servers of the cluster. */
import type { GroupHealth, RaftView } from '../../ports/operator.ts'
import type { ApiReply } from '../../ports/request.ts'
import { formatDurationMs } from '../../base/duration.ts'
import { badRequest, failure } from '../../base/failure.ts'
import type { AutopilotRecord } from '../../state/records.ts'
import type { Call } from '../call.ts'
import { count, decodeBody, duration, flag, ignored, object, optional, text } from '../../records/decode.ts'
import { encodeJson } from '../../consul-json/encode.ts'
import { refuseForeign } from '../reading/read-options.ts'
import { read, write, type RegistryContext } from '../reading/registry-context.ts'
import { visibleToAll } from '../reading/visibility.ts'
import { emptyReply, jsonReply } from '../replies.ts'

const readSettings = object({
  CleanupDeadServers: optional(flag),
  LastContactThreshold: optional(duration),
  MaxTrailingLogs: optional(count),
  MinQuorum: count,
  ServerStabilizationTime: optional(duration),
  RedundancyZoneTag: text,
  DisableUpgradeMigration: flag,
  UpgradeVersionTag: text,
  CreateIndex: ignored,
  ModifyIndex: ignored,
})

const settingsJson = (record: AutopilotRecord | undefined): Buffer | undefined =>
  record &&
  encodeJson({
    CleanupDeadServers: record.cleanupDeadServers,
    LastContactThreshold: formatDurationMs(record.lastContactThresholdMs),
    MaxTrailingLogs: record.maxTrailingLogs,
    MinQuorum: record.minQuorum,
    ServerStabilizationTime: formatDurationMs(record.serverStabilizationMs),
    RedundancyZoneTag: record.redundancyZoneTag,
    DisableUpgradeMigration: record.disableUpgradeMigration,
    UpgradeVersionTag: record.upgradeVersionTag,
    CreateIndex: record.createIndex,
    ModifyIndex: record.modifyIndex,
  })

export function readAutopilot(context: RegistryContext, call: Call): Promise<ApiReply> {
  const query = context.registry.state.autopilot()
  return read(context, call, { query, form: '', visible: visibleToAll, encode: settingsJson })
}

/** Replaces all settings. Omitted ones get Consul's defaults, whatever they were before. */
export async function writeAutopilot(context: RegistryContext, { query, request }: Call): Promise<ApiReply> {
  refuseForeign(request, context.registry.datacenter)
  const cas = query.first('cas')
  if (cas !== undefined && !/^\d+$/.test(cas)) {
    throw badRequest(
      `Error parsing cas value: strconv.ParseUint: parsing ${JSON.stringify(cas)}: invalid syntax`,
    )
  }
  const body = decodeBody(request.body, readSettings, 'Error parsing autopilot config')
  return write(context, request, {
    type: 'set-autopilot',
    settings: {
      cleanupDeadServers: body.CleanupDeadServers ?? true,
      lastContactThresholdMs: body.LastContactThreshold ?? 200,
      maxTrailingLogs: body.MaxTrailingLogs ?? 250,
      minQuorum: body.MinQuorum,
      serverStabilizationMs: body.ServerStabilizationTime ?? 10_000,
      redundancyZoneTag: body.RedundancyZoneTag,
      disableUpgradeMigration: body.DisableUpgradeMigration,
      upgradeVersionTag: body.UpgradeVersionTag,
    },
    cas: cas === undefined ? undefined : Number(cas),
  })
}

type HealthOfOne = GroupHealth['servers'][number]

/** The fields that both endpoints have in common. */
function serverHealthJson(
  { registry }: RegistryContext,
  server: HealthOfOne,
): Readonly<Record<string, unknown>> {
  const stableSince = new Date(registry.nowMs() - server.stableForMs)
  return {
    ID: server.id,
    Name: server.node,
    Address: server.address,
    Version: server.build,
    LastContact: formatDurationMs(Math.round(server.silentMs)),
    LastTerm: server.lastTerm,
    LastIndex: server.lastIndex,
    Healthy: server.healthy,
    StableSince: stableSince.toISOString().replace(/\.\d+/, ''),
  }
}

/** Monitoring uses the status code: 429 if any server is unhealthy. */
export function readServerHealth(context: RegistryContext, { request }: Call): ApiReply {
  refuseForeign(request, context.registry.datacenter)
  const { healthy, failureTolerance, servers } = context.registry.operator.health()
  const body = {
    Healthy: healthy,
    FailureTolerance: failureTolerance,
    Servers: servers.map((server) => ({
      ...serverHealthJson(context, server),
      SerfStatus: server.status,
      Leader: server.leader,
      Voter: server.voter,
    })),
  }
  return jsonReply(body, healthy ? 200 : 429)
}

export function readAutopilotState(context: RegistryContext, { request }: Call): ApiReply {
  refuseForeign(request, context.registry.datacenter)
  const { healthy, failureTolerance, servers } = context.registry.operator.health()
  const rows = servers.map((server) => [
    server.id,
    {
      ...serverHealthJson(context, server),
      NodeStatus: server.status,
      Status: server.leader ? 'leader' : server.voter ? 'voter' : 'non-voter',
      NodeType: 'voter',
      ReadReplica: false,
      Meta: {},
    },
  ])
  return jsonReply({
    Healthy: healthy,
    FailureTolerance: failureTolerance,
    OptimisticFailureTolerance: failureTolerance,
    Servers: Object.fromEntries(rows),
    Leader: servers.find(({ leader }) => leader)?.id ?? '',
    Voters: servers.filter(({ voter }) => voter).map(({ id }) => id),
  })
}

export async function removePeer({ registry }: RegistryContext, { query, request }: Call): Promise<ApiReply> {
  refuseForeign(request, registry.datacenter)
  const [id, address] = [query.first('id'), query.first('address')]
  if (id && address) throw badRequest('Must specify only one of ?id or ?address')
  if (!id && !address) {
    throw badRequest(
      "Must specify either ?id with the server's ID or ?address with IP:port of peer to remove",
    )
  }
  const server = registry.raft().servers.find((one) => (id ? one.id === id : one.address === address))
  if (!server) {
    const which = id ? `id ${JSON.stringify(id)}` : `address ${JSON.stringify(address)}`
    throw failure('api.failed', { reason: `${which} was not found in the Raft configuration` })
  }
  await registry.operator.removePeer(server.id)
  return emptyReply
}

export async function transferLeader(
  { registry }: RegistryContext,
  { query, request }: Call,
): Promise<ApiReply> {
  refuseForeign(request, registry.datacenter)
  const id = query.first('id') || undefined
  const fault = transferFault(registry.raft().servers, id)
  if (fault) throw failure('api.failed', { reason: fault })
  await registry.operator.transferLeadership(id)
  return jsonReply({ Success: true })
}

/** With Consul's error messages. */
function transferFault(servers: RaftView['servers'], id: string | undefined): string | undefined {
  const chosen = servers.find((server) => server.id === id)
  if (chosen?.leader) return 'cannot transfer leadership to itself'
  if (id !== undefined) return chosen ? undefined : `Could not find address for server id ${id}`
  return servers.some(({ leader, voter }) => voter && !leader) ? undefined : 'cannot find peer'
}
