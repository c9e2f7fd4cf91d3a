/** The gRPC service `AggregatedDiscoveryService`. */
import type { Socket } from 'node:net'
import { Server, status, type ServerDuplexStream } from '@grpc/grpc-js'
import { plainServer } from '../../../net/tls/grpc.ts'
import { isTlsSocket } from '../../../net/tls/sockets.ts'
import { memory, memoryLimitBytes } from '../../../system/memory.ts'
import { tokenHeader } from '../../../api/rights.ts'
import { relay } from '../../../consul-rpc/relay.ts'
import { findIntake, withIntake, type Intake } from '../../../rpc/incoming/intake.ts'
import { ConnectionWarnings } from '../../../rpc/refusals.ts'
import type { AgentBasics, ServingPorts } from '../../feature.ts'
import { systemLookup } from '../grpc/host-names.ts'
import { RefusedChannels } from '../grpc/namespace-guard.ts'
import { grpcSource } from './grpc-source.ts'
import { createMeshWatch } from '../watch/mesh-watch.ts'
import { StreamBudgets, streamLimits, type StreamLimits } from './limits/budgets.ts'
import { addressOfPeer, recordedFor, unrecorded } from './consumers.ts'
import { envoySource } from './envoy-source.ts'
import { WatchCache } from './watch-cache.ts'
import { encodeResponse, methodPath } from './messages.ts'
import type { Dialect, Response } from './protocol.ts'
import { readRequests, requestBytesMax } from './limits/requests.ts'
import { rightsVersion } from './rights-version.ts'
import { SavedChains } from './saved-chains.ts'
import { SharedEncoder } from './shared-encoder.ts'
import type { ProxyStatus } from './status/proxy-status.ts'
import type { Roster } from './status/roster.ts'
import { Stream, type StreamParts } from './stream.ts'

export interface XdsServer {
  take(socket: Socket): void
  streams(): readonly ProxyStatus[]
  stop(): void
}

type Call = ServerDuplexStream<Buffer, Response>

const options = {
  'grpc.max_receive_message_length': requestBytesMax,
  'grpc.max_send_message_length': -1,
  'grpc.keepalive_time_ms': 30_000,
  'grpc.keepalive_timeout_ms': 20_000,
  'grpc.max_connection_idle_ms': 60_000,
  'grpc.enable_channelz': 0,
}

export async function startXds(
  { config, tools, conditions }: AgentBasics,
  ports: ServingPorts,
  roster: Roster,
): Promise<XdsServer> {
  const { api, callers, tokens, xdsObserver } = ports
  const { clock, log } = tools
  const dnsDomains = [config.dns.domain, config.dns.altDomain].flatMap((domain) =>
    domain ? domain.replace(/\.$/, '') : [],
  )
  const savedChains = new SavedChains(config.dataDir, log)
  await savedChains.load()
  const watch = createMeshWatch({
    ...tools,
    handler: unrecorded(api),
    dnsDomains,
    agentAddress: config.advertiseHost,
    derivesUpstreams: true,
    keptChainsOf: (owner) => savedChains.of(owner),
  })
  const defaultToken = (): string => tokens?.get('default') ?? ''
  const knowsRights = async (token: string | undefined): Promise<boolean> => {
    try {
      return !(await callers?.of(token ?? defaultToken()))?.isUnresolved
    } catch {
      // The stream closes itself if the token does not exist.
      return false
    }
  }
  const rightsOf = (token: string | undefined): Promise<string | undefined> =>
    rightsVersion(token ?? defaultToken(), { api: unrecorded(api), callers, clock })
  const watchCache = new WatchCache({ watch, clock, rightsOf })
  const watchOf = recordedFor(
    { ...watch, watchProxy: (request) => watchCache.watchProxy(request) },
    { observer: xdsObserver, defaultToken },
  )
  const refused = new RefusedChannels(clock)
  conditions.add(() => refused.conditions())
  const server = createXdsServer({
    sources: [
      (client) =>
        grpcSource({
          watch: watchOf(client),
          log,
          clock,
          lookup: systemLookup,
          knowsRights,
          portRule: config.portRule,
          onRefusal: (name, rule) => ports.refusals.note(`xds:///${name}`, client.address, rule),
          refused,
        })(client),
      (client) => envoySource({ watch: watchOf(client), api, log, nodeName: config.nodeName })(client),
    ],
    encoder: new SharedEncoder(),
    callers,
    denials: ports.denials,
    defaultToken,
    tools,
    wallNowMs: Date.now,
    roster,
  })
  return {
    ...server,
    stop() {
      watchCache.stop()
      server.stop()
    },
  }
}

export function createXdsServer(
  parts: StreamParts,
  limits: StreamLimits = streamLimits(memoryLimitBytes(), parts.callers !== undefined),
): XdsServer {
  const streams = new Set<Stream>()
  // Envoy retries forever.
  const warnings = new ConnectionWarnings(parts.tools.log, "closed a proxy's stream", 'proxy')
  const shared = {
    parts,
    streams,
    warnings,
    budgets: new StreamBudgets(limits, (bytes) => memory.add('proxies', bytes)),
  }
  const grpc = new Server({
    ...options,
    'grpc.max_concurrent_streams': limits.streamsMax,
    interceptors: [withIntake()],
  })
  for (const dialect of ['delta', 'state-of-the-world'] as const) {
    const handle = (call: Call): void => serve(call, findIntake(call) as Intake, dialect, shared)
    const encode = (response: Response): Buffer => encodeResponse(dialect, response)
    grpc.register(methodPath(dialect), handle, encode, (bytes) => bytes, 'bidi')
  }
  parts.tools.metrics.gauge('xds.server.streams', () => streams.size)
  const injector = grpc.createConnectionInjector(plainServer())
  return {
    take(socket) {
      if (!socket.destroyed) injector.injectConnection(isTlsSocket(socket) ? relay(socket) : socket)
    },
    streams: () => [...streams].flatMap((stream) => stream.status ?? []),
    stop() {
      for (const stream of streams) stream.close()
      grpc.forceShutdown()
    },
  }
}

interface Shared {
  readonly parts: StreamParts
  readonly streams: Set<Stream>
  readonly warnings: ConnectionWarnings
  readonly budgets: StreamBudgets
}

function serve(call: Call, intake: Intake, dialect: Dialect, shared: Shared): void {
  const { parts, streams, warnings, budgets } = shared
  const share = budgets.open((error) => stream.fail(error))
  const stream: Stream = new Stream(
    {
      dialect,
      token: call.metadata.get(tokenHeader)[0]?.toString() || undefined,
      address: addressOfPeer(call.getPeer()),
      isFull: () => call.writableNeedDrain,
      write: (response) => void call.write(response),
      assign: (accessorId) => share.assign(accessorId),
      end(error) {
        close()
        const details = error.message.slice(0, 1_024).toWellFormed()
        warnings.add(stream.status?.node.id.slice(0, 256) ?? '', details)
        intake.end(status[error.status], details)
      },
    },
    parts,
  )
  const close = (): void => {
    streams.delete(stream)
    share.release()
    stream.close()
  }
  streams.add(stream)
  void readRequests({ call, intake, share, stream, nowMs: () => parts.tools.clock.nowMs() })
  call.on('drain', () => stream.flush())
  call.on('cancelled', close).on('close', close)
  call.on('end', () => {
    close()
    call.end()
  })
}
