import { testNamespace } from './test-namespace.ts'
import { namespaceRoutes } from '../../src/namespaces/api/routes.ts'
import * as namespaceHandlers from '../../src/namespaces/api/handlers.ts'
import { SharedGraphs } from '../../src/features/consumers/shared-graphs.ts'
import { boundTo, type ApiHandler, type ApiReply, type ApiRequest } from '../../src/ports/request.ts'
import { type ClassifiedHandler, needsLeader } from '../../src/ports/route.ts'
import type { RegistryContext } from '../../src/api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../src/api/routing/route.ts'
import { failure } from '../../src/base/failure.ts'
import * as consumerHandlers from '../../src/features/consumers/handlers.ts'
import { Inbox } from '../../src/features/consumers/inbox.ts'
import { RecentReaders } from '../../src/features/consumers/recent-readers.ts'
import { consumerRoutes } from '../../src/features/consumers/routes.ts'
import { createRegistryApi } from '../../src/api/index.ts'
import type { AclSettings } from '../../src/ports/acl.ts'
import type { AccessControl } from '../../src/api/rights.ts'
import type { ApiConfig } from '../../src/config/config.ts'
import { Cancellation } from '../../src/base/cancellation.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { StateDirectory } from '../../src/dns/index.ts'
import { Denials } from '../../src/features/acl/denials/recorder.ts'
import { aclHandlers } from '../../src/features/acl/handlers.ts'
import { historyHandlers } from '../../src/features/history/server.ts'
import { meshCatalogHandlers } from '../../src/features/mesh/catalog/server.ts'
import { caHandlers } from '../../src/features/mesh/ca/server.ts'
import { Vaults } from '../../src/features/mesh/ca/vaults.ts'
import { chainHandlers } from '../../src/features/mesh/chain/server.ts'
import { intentionHandlers } from '../../src/features/mesh/intentions/server.ts'
import { entryHandlers } from '../../src/features/mesh/config-api/server.ts'
import { exportHandlers } from '../../src/features/peering/server.ts'
import { meshGatewayHandlers } from '../../src/features/mesh/mesh-gateways/server.ts'
import { notificationHandlers } from '../../src/features/notifications/server.ts'
import { webUiHandlers } from '../../src/features/web-ui/server.ts'
import { withoutKey } from '../../src/features/enrolment/server.ts'
import { adoptionHandlers } from '../../src/features/adoptions/server.ts'
import { overrideHandlers } from '../../src/features/overrides/server.ts'
import * as peeringHandlers from '../../src/features/peering/api/handlers.ts'
import type { Hub } from '../../src/features/peering/link/hub.ts'
import { PeeringStore } from '../../src/features/peering/link/store.ts'
import { peerReadHandlers } from '../../src/features/peering/reads/handlers.ts'
import { peeringRoutes } from '../../src/features/peering/routes.ts'
import { queryHandlers } from '../../src/features/queries/api.ts'
import { seededRandom } from '../../src/base/random.ts'
import { LocalRegistry } from './local-registry.ts'
import { ManualClock } from './manual-clock.ts'
import { classified, classify, routes } from './routes.ts'
import { apiConfig } from './api-config.ts'

interface Asked {
  readonly body?: string | Buffer | object
  readonly accept?: string
  /** Lower-case names. */
  readonly headers?: Readonly<Record<string, string>>
  readonly cancellation?: Cancellation
}

interface Answered extends ApiReply {
  readonly text: string
  /** The parsed body; undefined unless it is JSON. */
  readonly json: unknown
}

/** `ask(handler, 'PUT /v1/kv/a?flags=1', { body: 'x' })` */
export async function ask(handler: ClassifiedHandler, line: string, asked: Asked = {}): Promise<Answered> {
  const { body = '', accept, headers: others, cancellation = new Cancellation() } = asked
  const [method = '', target = ''] = line.split(' ')
  const [path = '', query = ''] = target.split('?')
  const bytes = Buffer.isBuffer(body)
    ? body
    : Buffer.from(typeof body === 'string' ? body : JSON.stringify(body))
  const headers = { ...others, ...(accept !== undefined && { accept }) }
  const reply = await handler(
    classify({ method, namespace: 'default', path, query, headers, body: bytes, cancellation }),
  )
  const text = reply.body.toString()
  return {
    ...reply,
    text,
    json: reply.headers['Content-Type'] === 'application/json' ? JSON.parse(text) : undefined,
  }
}

/** True if a follower passes the request on to the leader. */
export function isForLeader(request: ApiRequest): boolean {
  return needsLeader(classify(request))
}

/** The routes check permissions, and then answer as a server does before its gossip pool is open. */
function consumersWithoutPool(clock: ManualClock, { namespaces }: LocalRegistry): Handlers<RegistryContext> {
  const cluster = (): never => {
    throw failure('link.busy', { reason: 'this server is still starting' })
  }
  const parts = {
    namespaces,
    place: 'primary' as const,
    inbox: new Inbox(clock),
    recent: new RecentReaders(clock),
    failingGraphs: new SharedGraphs(clock),
    recorder: undefined,
    cluster,
    authorizerOf: () => undefined,
  }
  return (core) => bindFeatureRoutes(consumerRoutes, consumerHandlers, { ...core, ...parts })
}

/** The routes check permissions, and then answer as a server with `peering.enabled = false` does. */
const peeringWithoutLinks: Handlers<RegistryContext> = (core) => {
  const hub = { isEnabled: false, count: () => 0 } as unknown as Hub
  const peerings = new PeeringStore({ registry: core.registry, place: 'primary' })
  const [links, diagnosis] = [{ linkOf: () => undefined }, { causeOf: () => undefined }]
  return bindFeatureRoutes(peeringRoutes, peeringHandlers, { ...core, peerings, links, diagnosis, hub })
}

export interface RegistryWorld {
  readonly registry: LocalRegistry
  /** Stands still. */
  readonly clock: ManualClock
  readonly api: ApiHandler
}

/** The API of the replicated registry on one server, without sockets. Values have at most 1 000 bytes. */
export function registryWorld(
  { answerBytesMax, level, ...settings }: Partial<ApiConfig & { answerBytesMax: number; level: number }> = {},
  access?: AccessControl,
  acl?: AclSettings,
): RegistryWorld {
  const registry = new LocalRegistry(level)
  const clock = new ManualClock()
  const names = new StateDirectory(registry.state, clock)
  const parts = {
    registry,
    namespaces: registry.namespaces,
    clock,
    random: seededRandom(1),
    log: silentLogger,
    metrics: silentMetrics,
    addressOwnerAt: (address: string) => names.addressOwner(address).run().value,
    access,
    routes,
    features: [
      queryHandlers,
      (core: RegistryContext) =>
        bindFeatureRoutes(namespaceRoutes, namespaceHandlers, {
          ...core,
          namespaces: registry.namespaces,
          members: () => [],
          takersOf: () => [],
          peersOf: () => [],
        }),
      overrideHandlers,
      adoptionHandlers,
      withoutKey,
      peerReadHandlers(registry.namespaces),
      peeringWithoutLinks,
      historyHandlers,
      notificationHandlers(() => undefined),
      webUiHandlers,
      caHandlers(
        {
          isEnabled: true,
          primaryDatacenter: 'dc1',
          domain: 'consul',
          problem: () => undefined,
          vaults: new Vaults({ clock, wallNowMs: Date.now, credentialDirs: [], initialConfig: {} }),
          ableToSign: async (_, next) => next,
        },
        silentMetrics,
      ),
      chainHandlers,
      intentionHandlers(),
      meshCatalogHandlers,
      meshGatewayHandlers,
      entryHandlers(),
      exportHandlers('dc1'),
      consumersWithoutPool(clock, registry),
      ...(acl
        ? [
            aclHandlers(
              acl,
              access?.denials instanceof Denials ? access.denials : new Denials('n1', 10, clock),
            ),
          ]
        : []),
    ],
    defaultPolicy: acl?.defaultPolicy ?? 'allow',
    ...(answerBytesMax !== undefined && { answerBytesMax }),
  }
  const own = createRegistryApi(parts, { ...apiConfig, ...settings })
  const api = classified(testNamespace === undefined ? own : inside(testNamespace, own))
  return { registry, clock, api }
}

/** Sends each request into the namespace, and removes its name from the answers, so that a test can expect what it does in `default`. */
function inside(home: string, api: ClassifiedHandler): ClassifiedHandler {
  const field = new RegExp(`"Namespace":"${home}",|,"Namespace":"${home}"`, 'g')
  const known = new WeakMap<Buffer, Buffer>()
  const plain = (bytes: Buffer) => {
    if (!known.has(bytes) && bytes.includes('"Namespace"'))
      known.set(bytes, Buffer.from(bytes.toString().replace(field, '')))
    return known.get(bytes) ?? bytes
  }
  const selected = boundTo(home, api)
  return async (request) => {
    const { headers, body, stream, ...rest } = await selected(request)
    const pieces = async function* () {
      for await (const piece of stream ?? []) yield plain(piece)
    }
    return {
      ...rest,
      headers,
      body: plain(body),
      ...(stream && { stream: { [Symbol.asyncIterator]: pieces } }),
    }
  }
}
