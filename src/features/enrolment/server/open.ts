/** Assembles what a server with a cluster key runs. */
import { publishTag } from '../../../agent/membership/tags.ts'
import type { Network } from '../../../agent/network.ts'
import { bindFeatureRoutes } from '../../../api/routing/route.ts'
import type { Shutdown } from '../../../base/shutdown.ts'
import { stopAll } from '../../../base/stop.ts'
import type { AgentConfig } from '../../../config/config.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import type { GossipPool } from '../../../gossip/index.ts'
import { onChange } from '../../../server/leader/passes.ts'
import type { CatalogMembers } from '../../../server/leader/reconcile.ts'
import { readRemains } from '../../../server/raft-group/recovery.ts'
import type { FeatureOnServer, ServerPorts } from '../../feature.ts'
import { operatorTokenFile } from '../files.ts'
import { enrolmentRoutes } from '../routes.ts'
import { generationTag, type Secured, type SecuredParts } from '../secured.ts'
import { enrolmentSettings } from '../settings.ts'
import { hostTable, securityTable } from '../tables.ts'
import { Entrance } from './entrance.ts'
import { Guests } from './guests.ts'
import * as handlers from './handlers.ts'
import { keepSecrets } from './keeper.ts'
import { openDataRefusal, readKeyRecord } from './key-record.ts'
import { Ledger } from './ledger.ts'
import { listedMembers } from './listed-members.ts'
import { OwnSecrets } from './own-secrets.ts'
import { Reports } from './reports.ts'
import { followSalts } from './salts.ts'
import { ServerKeys } from './server-keys.ts'
import { expiringInvitations, sweep } from './sweeper.ts'

export type OpenOnServer = (ports: ServerPorts, network: Network) => FeatureOnServer

const keysIn = (config: AgentConfig): string[] =>
  settingsOf(config, enrolmentSettings).clusterKeys.map((key) => key.reveal())

/** Rejects with `agent.cannot-start` if the keys do not fit the data. */
export async function openSecured(agent: SecuredParts, shutdown: Shutdown): Promise<Secured> {
  const { config, dataDir, tools } = agent
  const record = readKeyRecord(dataDir)
  const remains = record ? undefined : await readRemains(dataDir, config.datacenter).catch(() => undefined)
  if (remains && remains.lastIndex > 0) throw openDataRefusal(dataDir)
  const place = { datacenter: config.datacenter, domain: config.dns.domain }
  const keys = new ServerKeys(place, record ?? { needed: [], replaced: [] }, keysIn(config))
  const secrets = new OwnSecrets({ keys, dataDir, log: tools.log })
  await secrets.open()
  shutdown.push(() => secrets.stop())
  tools.log.info(
    `secured by cluster key ${keys.first.fingerprint}; the operator's token is in ${operatorTokenFile(dataDir)}`,
  )
  const guests = new Guests(keys)
  return {
    tls: keys,
    keyrings: { lan: keys.keyrings.lan, wan: config.wan && keys.keyrings.wan },
    guests,
    tokens: secrets,
    read: (next) => keys.read(keysIn(next)),
    openServer: (ports, network) =>
      openServer({ ...ports, nodeId: agent.nodeId, network, keys, secrets, guests }),
  }
}

interface ServerParts extends ServerPorts {
  readonly nodeId: string
  readonly network: Network
  readonly keys: ServerKeys
  readonly secrets: OwnSecrets
  readonly guests: Guests
}

function openServer(parts: ServerParts): FeatureOnServer {
  const { config, tools, conditions, registry, nodeId, network, keys, secrets, guests } = parts
  const { clock } = tools
  const { state } = registry
  const log = tools.log.child({ area: 'server' })
  const place = { datacenter: config.datacenter, domain: config.dns.domain }
  const ledger = new Ledger(registry)
  const reports = new Reports({ keys, registry, network, own: { ...place, nodeId, node: config.nodeName } })
  const onHostsChange = (run: () => void): (() => void) =>
    onChange(state, state.table(hostTable).all().topics, run)
  const listed = (pool: CatalogMembers): CatalogMembers =>
    listedMembers(pool, { ledger, onHostsChange, clock })
  const opened = Promise.withResolvers<GossipPool>()
  let lan: GossipPool
  // Both follow the state while the log is replayed, so that gossip and the first requests begin with the right secrets.
  onChange(state, state.table(securityTable).all().topics, () => keys.follow(ledger.security))
  keys.follow(ledger.security)
  secrets.follow(registry, ledger)
  guests.follow(ledger, onHostsChange)
  conditions.add(() =>
    registry.isCaughtUp() ? expiringInvitations(ledger.invitations.all(), registry.nowMs()) : [],
  )
  return {
    handlers: (core) =>
      bindFeatureRoutes(enrolmentRoutes, handlers, {
        ...core,
        ledger,
        keys,
        reports,
        pool: opened.promise,
        place,
      }),
    catalogMembers: listed,
    whileServer({ pool }) {
      opened.resolve((lan = pool))
      const entrance = new Entrance({ registry, ledger, keys, reports, pool, nodeId, clock, log })
      guests.serve((socket) => entrance.serve(socket))
      const publish = (): void => publishTag(pool, generationTag, keys.state && String(keys.state.generation))
      publish()
      return stopAll([
        keys.changes.add(publish),
        followSalts({ config, registry, ledger, keys, reports, network, nodeId, clock }),
      ])
    },
    whileLeader(repeat) {
      const isPrimary = config.primaryDatacenter === config.datacenter
      return stopAll([
        repeat(
          keepSecrets({
            registry,
            ledger,
            keys,
            reports,
            members: () => listed(lan).members(),
            isPrimary,
            clock,
            log,
          }),
        ),
        repeat(sweep({ registry, ledger, pool: lan, clock })),
      ])
    },
  }
}
