/** The configuration file of an agent. */
import type { Settings } from '../settings.ts'
import type { Cluster } from './cluster.ts'
import type { Host } from './host.ts'
import { secrets } from './tokens.ts'

/** A machine that no fault touches. It has the receiver of the watch, and the endpoints that checks probe. */
export const outside = { address: '10.9.0.1', receiverPort: 9093, healthPort: 8080, databasePort: 8008 }

/** In the catalog without an agent, so that no fault ends its sessions. */
export const externalNode = { Node: 'outside', Address: outside.address }

/** They follow the servers when those are replaced. */
export const joinNames = ['first', 'second', 'third'].map((name) => `${name}.servers.example`)
export const westJoinName = 'west.servers.example'

export const [watchForMs, tokenTtlMs] = [5_000, 5_000]

export function configOf(host: Host, { settings, heldLevel }: Cluster): object {
  const limitsReceipts = host.isServer && settings.writeReceipts !== 'default'
  return {
    node_name: host.name,
    datacenter: host.datacenter,
    data_dir: '/data',
    bind_addr: host.address,
    client_addr: host.address,
    retry_interval: '5s',
    limits: {
      http_max_conns_per_client: -1,
      ...(limitsReceipts && { write_receipts: settings.writeReceipts }),
    },
    performance: { raft_multiplier: settings.raftMultiplier },
    ...(host.datacenter === 'east' && { retry_join: joinNames }),
    ...(settings.namespace && { default_namespace: settings.namespace }),
    ...(settings.forgetsQuickly && { reconnect_timeout: '20s' }),
    ...(settings.hasAccessControl && accessControl(host)),
    ...(host.isServer && server(host, settings)),
    ...(host.isServer &&
      host.datacenter === 'east' &&
      heldLevel !== undefined && { format_level: heldLevel }),
    ...host.config,
  }
}

function server({ datacenter }: Host, settings: Settings): object {
  const watch = {
    type: 'health_changes',
    filter: 'Status == critical',
    for: `${watchForMs}ms`,
    conditions: true,
    token: secrets.management,
    http_handler_config: { path: `http://${outside.address}:${outside.receiverPort}/` },
  }
  return {
    server: true,
    leave_on_terminate: settings.leavesOnTerminate,
    ...(settings.database === 'cluster' && {
      cluster_services: { enabled: true, allowed_cidrs: ['10.7.0.0/24', `${outside.address}/32`] },
    }),
    ...(!settings.hasSecondDatacenter && { ports: { serf_wan: -1 } }),
    ...(datacenter === 'east'
      ? { watches: [watch] }
      : { retry_join_wan: joinNames, retry_interval_wan: '5s' }),
  }
}

function accessControl({ isServer, datacenter, tokens }: Host): object {
  const ofServers =
    datacenter === 'east' ? { initial_management: secrets.management } : { replication: secrets.management }
  return {
    primary_datacenter: 'east',
    acl: {
      enabled: true,
      default_policy: 'deny',
      token_ttl: `${tokenTtlMs}ms`,
      enable_token_replication: datacenter === 'west',
      tokens: { agent_recovery: secrets.recovery, ...(isServer && ofServers), ...tokens },
    },
  }
}
