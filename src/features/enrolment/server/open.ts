/** Assembles what a server with a cluster key runs. */
import { publishTag } from '../../../agent/membership/tags.ts'
import type { Network } from '../../../agent/network.ts'
import type { Shutdown } from '../../../base/shutdown.ts'
import { stopAll } from '../../../base/stop.ts'
import { withTimeout } from '../../../base/timeout.ts'
import type { AgentConfig } from '../../../config/config.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import { readRemains } from '../../../server/raft-group/recovery.ts'
import type { ServerPorts } from '../../feature.ts'
import { operatorTokenFile } from '../files.ts'
import { enrolmentRoutes } from '../routes.ts'
import { generationTag, type Secured, type SecuredParts, type OpenOnServer } from '../secured.ts'
import { enrolmentSettings } from '../settings.ts'
import { Entrance } from './entrance.ts'
import { Guests } from './guests.ts'
import * as handlers from './handlers.ts'
import { keepSecrets } from './keeper.ts'
import { openDataRefusal, readKeyRecord } from './key-record.ts'
import { Ledger } from './ledger.ts'
import { listedMembers } from './listed-members.ts'
import { OwnSecrets } from './own-secrets.ts'
import type { Parts } from './parts.ts'
import { askOwnServers } from './reports.ts'
import { followSalts } from './salts.ts'
import { proofTag, ServerKeys } from './server-keys.ts'
import { expiringInvitations, sweep } from './sweeper.ts'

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
  if (!record?.needed.length) await secrets.create()
  shutdown.push(() => secrets.stop())
  tools.log.info(
    `secured by cluster key ${keys.first.fingerprint}; the operator's token is in ${operatorTokenFile(dataDir)}`,
  )
  const guests = new Guests(keys)
  return {
    tls: keys,
    keyrings: { lan: keys.keyrings.lan, wan: config.wan && keys.keyrings.wan },
    guests,
    isServer: keys.isServer,
    tags: { [proofTag]: keys.inUse.clusterKey.serverProof(config.nodeName, agent.nodeId) },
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

function openServer(parts: ServerParts): ReturnType<OpenOnServer> {
  const { config, tools, conditions, registry, namespaces, nodeId, network, keys, secrets, guests } = parts
  const ledger = new Ledger(registry)
  const log = tools.log.child({ area: 'server' })
  const early = { config, nodeId, registry, namespaces, ledger, keys, network, clock: tools.clock, log }
  const opened = Promise.withResolvers<Parts>()
  const founded = Promise.withResolvers<void>()
  let all: Parts
  // This follows the state while the log is replayed, so that gossip and the first requests begin with the right secrets.
  const follow = (): void => {
    keys.follow(ledger.security)
    guests.changes.notify()
    if (ledger.security) founded.resolve()
  }
  guests.ledger = ledger
  ledger.onChange(follow)
  follow()
  secrets.follow(registry, ledger)
  conditions.add(() =>
    registry.isCaughtUp() ? expiringInvitations(ledger.invitations.all(), registry.nowMs()) : [],
  )
  return {
    handlers: (core) =>
      enrolmentRoutes.map((route) => [
        route,
        async (call) => route.handler(handlers)({ ...core, ...(await opened.promise) }, call),
      ]),
    // A new cluster has a leader a moment before it has its tokens. Scripts that wait for that leader would be denied.
    untilFounded: (next) => (request) =>
      ledger.security || request.route.needsNoState
        ? next(request)
        : withTimeout(tools.clock, config.holdMs, founded.promise).then(() => next(request)),
    catalogMembers: (pool) => listedMembers(pool, early),
    whileServer({ pool }) {
      opened.resolve((all = { ...early, pool }))
      const entrance = new Entrance(all)
      guests.entrance = (socket) => void entrance.serve(socket)
      const publish = (): void => {
        publishTag(pool, generationTag, keys.state && String(keys.state.generation))
        publishTag(pool, proofTag, keys.inUse.clusterKey.serverProof(config.nodeName, nodeId))
        // Shows the others this server's certificate from a new key; see `Guests`.
        if (keys.authorities.length > 1) void askOwnServers(all)
      }
      publish()
      return stopAll([keys.changes.add(publish), followSalts(all)])
    },
    whileLeader: (repeat) => stopAll([repeat(keepSecrets(all)), repeat(sweep(all))]),
  }
}
