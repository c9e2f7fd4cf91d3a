/** Opens the server port for Raft, for requests of our agents and Consul's, and for clients that need a certificate. */
import { Server as GrpcServer } from '@grpc/grpc-js'
import type { Shutdown } from '../base/shutdown.ts'
import { poll } from '../base/poll.ts'
import { stopAll, type Stop } from '../base/stop.ts'
import { LinkService } from '../agent/link/index.ts'
import type { Pools } from '../agent/membership/pools.ts'
import type { Network } from '../agent/network.ts'
import { readClientAuthority } from '../agent/tls/client-authority.ts'
import type { AgentConfig } from '../config/config.ts'
import type { Limits } from '../config/limits.ts'
import type { Methods } from '../consul-rpc/index.ts'
import type { Registry } from '../ports/registry.ts'
import type { ApiHandler } from '../ports/request.ts'
import type { Tools } from '../ports/tools.ts'
import { openAgentPort } from '../rpc/agent-port.ts'
import { linkLimits } from '../agent/link/limits.ts'
import { newcomerMessages, serverOptions } from '../rpc/incoming/server-options.ts'
import { metadataTopic } from '../state/index.ts'
import { onlyOwnReports } from './conditions/own-reports.ts'
import { ConsulAgents } from './consul-agents.ts'
import type { CertificateApi } from './consul-certificates.ts'
import { exactly, serveSubscriptions } from './consul-requests.ts'
import { commitOf, type StampParts } from './receipts/at-most-once.ts'

/** How long a stopping server may take to answer pending writes of other agents. */
const drainMsMax = 2_000
const expiryPollMs = 10_000

interface PortParts {
  readonly config: AgentConfig
  readonly limits: () => Limits
  readonly tools: Pick<Tools, 'clock' | 'log'>
  readonly network: Pick<Network, 'credentials' | 'servers' | 'certificates'>
  /** Raft has added its service already. */
  readonly grpc: GrpcServer
  readonly raft: StampParts['raft']
  readonly registry: Registry
  readonly answer: ApiHandler
  /** The equivalent handler for Consul agents. */
  readonly answerConsul: ApiHandler
  readonly methods: Methods
  readonly certificates: CertificateApi
  readonly pools: Promise<Pools>
}

/** Rejects with `agent.cannot-start`. */
export async function openServerPort(parts: PortParts, shutdown: Shutdown): Promise<void> {
  const { config, limits, grpc, raft, registry, answer, methods, certificates, pools } = parts
  const { clock, log } = parts.tools
  const { credentials, servers } = parts.network
  const forwarded = new LinkService(onlyOwnReports(answer, servers), config.datacenter, linkLimits, () =>
    commitOf({ raft, state: registry.state }),
  )
  forwarded.addTo(grpc)
  shutdown.push(onOutdatedHandshakes(parts, () => forwarded.askToReconnect()))
  const consulParts = { config, limits, credentials, registry, methods, certificates, pools, clock, log }
  const consul = new ConsulAgents(exactly(parts.answerConsul), consulParts)
  shutdown.push(async () => {
    await Promise.all([forwarded.drain(drainMsMax), consul.port.drain(drainMsMax)])
    grpc.forceShutdown()
  })
  shutdown.push(serveSubscriptions(consul.port, answer, log))
  const newcomers = config.tls.autoEncrypt.allowTls ? serveAutoEncrypt(parts) : undefined
  if (newcomers) shutdown.push(() => newcomers.forceShutdown())
  // Raft knows the servers before gossip does, and gossip knows those that have moved.
  const known = () => [...raft.status().configuration.servers, ...servers.all()]
  const close = await openAgentPort(
    { grpc, newcomers, consul: consul.entrance, credentials, log, limits: config.limits, servers: known },
    { host: config.bindHost, port: config.ports.server },
  )
  shutdown.push(close)
}

/** Issues certificates to clients, and accepts them as soon as the CA exists. */
function serveAutoEncrypt({ config, network, registry: { state }, certificates }: PortParts): GrpcServer {
  const trust = (): void => {
    const authority = readClientAuthority(state)
    if (authority) network.credentials.trustClients(authority.certificate)
    else state.watch([metadataTopic], trust)
  }
  trust()
  const grpc = new GrpcServer(serverOptions(newcomerMessages))
  // Anybody may connect, and a client needs one short request.
  const { messageBytesMax: bodyBytesMax, arrivingBytesMax } = newcomerMessages
  const limits = { ...linkLimits, requestsMax: 16, bodyBytesMax, arrivingBytesMax }
  new LinkService(certificates({ provesKey: true }), config.datacenter, limits).addTo(grpc)
  return grpc
}

/** Calls `run` when a new handshake could end differently: certificates or keys have changed, or a certificate has expired. */
function onOutdatedHandshakes(
  { network: { credentials, certificates }, tools }: PortParts,
  run: () => void,
): Stop {
  const hasExpired = (): boolean => Date.now() >= (certificates.expiresMs ?? Infinity)
  let wasExpired = hasExpired()
  const look = async (): Promise<void> => {
    if (hasExpired() && !wasExpired) run()
    wasExpired = hasExpired()
  }
  return stopAll([credentials.onChange(run), poll(tools.clock, expiryPollMs, look)])
}
