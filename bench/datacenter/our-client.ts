/** A client agent without its listeners and its gossip. The sync, the reports, the forwarder and the link are the product's. */
import { openCredentials, openKeyrings } from '../../src/agent/link/credentials.ts'
import { LocalServices } from '../../src/agent/local/local-services.ts'
import { reportCoordinate } from '../../src/agent/membership/coordinate-reports.ts'
import { systemClock as clock } from '../../src/agent/system-clock.ts'
import { ConditionReporter } from '../../src/agent/telemetry/condition-reporter.ts'
import { Certificates } from '../../src/agent/tls/certificates.ts'
import { failure } from '../../src/base/failure.ts'
import { silentLogger as log } from '../../src/base/logger.ts'
import { silentMetrics as metrics } from '../../src/base/metrics.ts'
import { poll } from '../../src/base/poll.ts'
import { seededRandom } from '../../src/base/random.ts'
import { stopAll, type Stop } from '../../src/base/stop.ts'
import { withTimeout } from '../../src/base/timeout.ts'
import type { AgentConfig } from '../../src/config/config.ts'
import { loadConfig } from '../../src/config/load.ts'
import type { Subject } from '../../src/features/cache/protocol.ts'
import { schema } from '../../src/features/features.ts'
import type { GossipPool } from '../../src/gossip/index.ts'
import { inventoryPath, ticketPath } from '../../src/ports/agent-sync.ts'
import { replyOf, type ApiHandler, boundTo } from '../../src/ports/request.ts'
import type { OutgoingCredentials } from '../../src/rpc/credentials.ts'
import { identityOf, serviceCount, servicesOf } from '../identity.ts'
import { SimulatedHost } from '../simulated-host.ts'
import { forwarding, knownServer, simulatedLink, type SimulatedLink } from '../simulated-link.ts'
import {
  homeOf,
  instancesPerHost,
  processSecretOf,
  sharedToken,
  type Client,
  type ClientSetup,
} from './orders.ts'

const cachedServices = 2
/** One host in this many has a condition. */
const conditionEvery = 50
const random = seededRandom(1)
const tools = { clock, random, log, metrics, wallNowMs: Date.now }

const waitingForTurn: (() => void)[] = []

/**
 * One client begins its requests per turn, which keeps this process responsive. A stall would make all clients take their servers for silent.
 * The newest goes first, because the oldest are about to time out.
 */
function ownTurn(): Promise<void> {
  const release = (): void => {
    waitingForTurn.pop()?.()
    if (waitingForTurn.length > 0) setImmediate(release)
  }
  if (waitingForTurn.length === 0) setImmediate(release)
  return new Promise((resume) => void waitingForTurn.push(resume))
}

interface Shared {
  readonly setup: ClientSetup
  readonly configs: readonly AgentConfig[]
  readonly credentials: OutgoingCredentials
  readonly onConfirmed: (number: number) => void
}

/** Returns the function that starts a client. */
export async function ourClients(
  setup: ClientSetup,
  onConfirmed: Shared['onConfirmed'],
): Promise<(number: number) => Client> {
  const configs = Array.from({ length: serviceCount }, (_, number) => configOf(number, setup))
  const config = configs[0] as AgentConfig
  const [keyrings, tls] = [await openKeyrings(config, log), new Certificates(config.tls, tools).internalRpc]
  const credentialsOf = async (number: number): Promise<OutgoingCredentials> => {
    const own = await openCredentials({ config, nodeId: identityOf(number).id, keyrings, tls, log })
    const known = new Map(setup.servers.map(({ id, host }) => [`${host}:8300`, { id, accepts: own.accepts }]))
    own.follow({ serverAt: ({ address }) => known.get(address) })
    return own
  }
  // A server accepts a host's conditions only with that host's certificate. The hosts without any borrow one.
  const credentials = await Promise.all(
    Array.from({ length: Math.ceil(setup.size / conditionEvery) }, (_, at) =>
      credentialsOf(at * conditionEvery),
    ),
  )
  return (number) =>
    startClient(number, {
      setup,
      configs,
      credentials: credentials[Math.floor(number / conditionEvery)] as OutgoingCredentials,
      onConfirmed,
    })
}

function configOf(number: number, { security }: ClientSetup): AgentConfig {
  const services = servicesOf(number, instancesPerHost).map(
    (name) =>
      `-hcl=service { name = "${name}" port = 8080 tags = ["v1"] meta { team = "a" } check { ttl = "24h" status = "passing" } }`,
  )
  const flags = ['-dev', ...services, ...(security ? [`-encrypt=${security.key}`] : [])]
  const { config, problems } = loadConfig(flags, { name: 'bench', addresses: [] }, schema)
  if (!config) throw new Error(problems.join('; '))
  return config
}

function startClient(number: number, shared: Shared): Client {
  const { servers, security } = shared.setup
  const token = security && (security.tokens === 'own' ? identityOf(number).id : sharedToken)
  const all = servers.map(({ id, host }) => knownServer(id, host))
  let [alive, serverAppears] = [all, Promise.withResolvers<void>()]
  let answeredAtMs = -Infinity
  const link = simulatedLink(() => alive, random, shared.credentials)
  const ask: ApiHandler = async (request) => {
    // The forwarder would poll for as long, which one process cannot do for thousands of agents.
    if (alive.length === 0) await withTimeout(clock, forwarding.holdMs, serverAppears.promise)
    if (alive.length === 0) return replyOf(failure('agent.no-servers'))
    if (clock.nowMs() > answeredAtMs + 1_000) await ownTurn()
    if (request.cancellation.cancelled) return replyOf(failure('api.cancelled'))
    const reply = await link.ask(
      token ? { ...request, headers: { ...request.headers, 'x-consul-token': token } } : request,
    )
    if (reply.status === 200) answeredAtMs = clock.nowMs()
    return reply
  }
  const sync = startSync(number, ask, shared)
  return {
    knowServers(hosts) {
      const hasGrown = hosts.length > alive.length
      alive = all.filter(({ host }) => hosts.includes(host))
      if (!hasGrown) return
      serverAppears.resolve()
      serverAppears = Promise.withResolvers()
      sync.noteNewLeader()
    },
    ...sync,
    stop: stopAll([
      link.close,
      sync.stop,
      startReports(number, ask, shared.setup),
      startCaches(number, { ...link, ask }, shared.setup),
    ]),
  }
}

function startSync(
  number: number,
  ask: ApiHandler,
  { setup, configs, onConfirmed }: Shared,
): Omit<Client, 'knowServers'> {
  let [isRequested, isReturning] = [false, false]
  const catalog: ApiHandler = async (request) => {
    const reply = await ask(request)
    if (request.path === ticketPath) isReturning = reply.body.includes('"failed"')
    if (request.path === inventoryPath && reply.status === 200 && isReturning && isRequested)
      onConfirmed(number)
    return reply
  }
  const { name: nodeName, id: nodeId, address } = identityOf(number)
  const taggedAddresses = { lan: address, wan: address, lan_ipv4: address, wan_ipv4: address }
  const own = { nodeName, nodeId, address, taggedAddresses, processSecret: processSecretOf(number) }
  const config = configs[number % serviceCount] as AgentConfig
  const home = homeOf(number, setup.namespaces)
  const open = (
    namespace: string | undefined,
    handler: ApiHandler,
    definitions: AgentConfig['definitions'],
  ): LocalServices =>
    new LocalServices(
      {
        ...tools,
        catalog: boundTo(namespace, handler),
        isOutsideDefault: namespace !== undefined,
        clusterSize: () => setup.size,
      },
      { ...config, ...own, definitions },
      { files: undefined, registered: undefined },
    )
  const locals = new Map([[home ?? '', open(home, catalog, config.definitions)]])
  if (home) locals.set('', open(undefined, ask, { services: [], checks: [] }))
  locals.forEach((local) => local.start())
  return {
    noteNewLeader: () => locals.forEach((local) => local.syncSoon({ isPrecaution: true })),
    syncOnRequest(namespace) {
      isRequested ||= namespace === (home ?? '')
      locals.get(namespace)?.syncOnRequest()
    },
    stop: () => locals.forEach((local) => void local.stop()),
  }
}

function startReports(number: number, ask: ApiHandler, { size }: ClientSetup): Stop {
  const { name, id } = identityOf(number)
  const coordinate = {
    vec: Array.from({ length: 8 }, () => random.next() / 5_000),
    error: 0.2,
    adjustment: 0,
    height: 1e-5,
  }
  const pool = {
    members: () => ({ length: size }),
    self: () => ({ name }),
    coordinate: () => coordinate,
  } as unknown as GossipPool
  const reporter = new ConditionReporter({ self: { id, node: name }, ask, clock })
  const report = async (): Promise<void> =>
    reporter.update([{ code: 'catalog-refuses', message: 'the catalog rejects a token' }])
  return stopAll([
    reportCoordinate({ ...tools, pool, catalog: ask }),
    number % conditionEvery === 0 ? poll(clock, 2_000, report) : undefined,
  ])
}

/** Like a real agent, a host follows the overrides of its node in each of its namespaces, with a stream for each. */
function startCaches(number: number, link: SimulatedLink, { namespaces, security }: ClientSetup): Stop {
  const overrides: Subject = `reply:/v1/catalog/overrides?node=${identityOf(number).name}`
  // The tenth host after this one has the same namespace, so its services have instances there.
  const followed = security ? servicesOf(number + 10, cachedServices) : []
  const subjects = [overrides, ...followed.map((name): Subject => `service:${name}`)]
  const home = homeOf(number, namespaces)
  const caches = [
    new SimulatedHost(subjects, { ...link, ask: boundTo(home, link.ask) }, random),
    ...(home ? [new SimulatedHost([overrides], link, random)] : []),
  ]
  const ticker = setInterval(() => caches.forEach((cache) => cache.tick()), 1_000)
  for (const cache of caches) cache.start()
  return stopAll([...caches.map((cache) => () => cache.stop()), () => clearInterval(ticker)])
}
