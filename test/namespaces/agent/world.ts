/** An agent's parts for namespaces, with servers that only tell which namespaces exist. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { emptyReply, jsonReply } from '../../../src/api/replies.ts'
import { codeOf } from '../../../src/base/error-code.ts'
import { failure } from '../../../src/base/failure.ts'
import { Listeners } from '../../../src/base/listeners.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { Shutdown } from '../../../src/base/shutdown.ts'
import { NamespaceProbe } from '../../../src/namespaces/agent/probe.ts'
import { pathIn } from '../../../src/namespaces/agent/folders.ts'
import { FormerDefault } from '../../../src/namespaces/agent/former-default.ts'
import { localAgentIn } from '../../../src/namespaces/agent/first-use.ts'
import { LocalNamespaces } from '../../../src/namespaces/agent/local-namespaces.ts'
import { Refusals } from '../../../src/namespaces/agent/refusals.ts'
import { NamespaceRequests } from '../../../src/namespaces/agent/requests.ts'
import { Views } from '../../../src/namespaces/agent/views.ts'
import { withNamespaceHeader } from '../../../src/namespaces/api/rules.ts'
import { replyOf, type ApiHandler, type ApiReply } from '../../../src/ports/request.ts'
import { configOf } from '../../features/docker/world.ts'
import { aService } from '../../state/builders.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'
import { requestOf } from '../request.ts'

const noLeader = async () => replyOf(failure('raft.no-leader'))
const ignore = () => () => {}

export function newDataDir() {
  const dataDir = mkdtempSync(join(tmpdir(), 'namespaces-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  return dataDir
}

/** A server that has not received the state yet. */
export class EmptyServer {
  readonly #stores = new Map<string, object>()
  readonly #changes = new Listeners()
  hasClusterServices = true
  readBarrier = (): Promise<void> => Promise.reject(failure('raft.no-leader'))
  isCaughtUp = () => this.#stores.size > 0
  others = () => this.#stores
  onChange = (run: () => void) => this.#changes.add(run)

  receive(name: string) {
    this.#stores.set(name, {})
    this.#changes.notify()
  }
}

interface Options {
  readonly dataDir?: string
  readonly server?: EmptyServer
  readonly reply?: ApiReply
  /** Answers the requests of the syncs. */
  readonly catalogIn?: (namespace: string) => ApiHandler
}

export async function agentWorld(
  hcl = '',
  { dataDir, server, reply, catalogIn = () => noLeader }: Options = {},
) {
  const config = { ...configOf(hcl), dataDir, server: server !== undefined, coordinates: false }
  const [clock, shutdown, warnings] = [new ManualClock(), new Shutdown(), [] as unknown[]]
  const log = { ...silentLogger, warn: (_: string, fields?: object) => void warnings.push(fields) }
  const tools = { clock, log, metrics: silentMetrics, random: seededRandom(1) }
  const servers = { areUp: true, names: new Set(['dev', 'beta', 'prod']) }
  const probe = new NamespaceProbe(async ({ namespace: name }) => {
    if (!servers.areUp) return noLeader()
    return servers.names.has(name)
      ? withNamespaceHeader(name, emptyReply)
      : replyOf(failure('namespace.unknown', { name }))
  })
  const queries = new Listeners<[{ payload: Buffer }]>()
  const openScope = (namespace: string) => ({
    namespace,
    tools,
    conditions: { add() {} },
    shutdown: new Shutdown(),
  })
  onTestFinished(() => shutdown.run())
  const locals = await LocalNamespaces.load(
    {
      config,
      tools,
      openScope,
      nodeId: 'id',
      processSecret: 'secret',
      certificates: {} as never,
      moves: { add: () => () => {} },
      pool: {
        members: () => [],
        size: () => 0,
        onEvent: ignore,
        onUserEvent: ignore,
        onQuery: (_: string, run: () => void) => queries.add(run),
      } as never,
      catalog: catalogIn('default'),
      catalogIn,
      tokens: undefined,
      server: undefined,
    },
    shutdown,
  )
  locals.start(shutdown)
  const formerDefault = new FormerDefault({ locals, file: pathIn(config, 'default.json'), log })
  await formerDefault.load()
  const open = async ({ namespace }: { namespace: string }) => {
    const answer = server?.others().has(namespace) === false ? `${namespace} without its store` : namespace
    return { handler: async () => reply ?? jsonReply(answer) }
  }
  const views = new Views<Awaited<ReturnType<typeof open>>>({
    config,
    tools,
    locals,
    probe,
    served: server as never,
    openScope,
  })
  shutdown.push(() => views.stop())
  await views.start(open)
  const handle = new NamespaceRequests({
    config,
    tools,
    views,
    locals,
    probe,
    formerDefault,
    refusals: new Refusals(tools),
    uncached: async () => jsonReply('uncached'),
    clusterServicesIn: server?.hasClusterServices ? server : undefined,
  }).select(async () => jsonReply('default'))
  /** A change waits a while for the catalog, which never accepts it here. */
  async function pastTheSync(change: Promise<void>) {
    while (await Promise.race([change, settle().then(() => true)])) clock.advance(100)
  }
  return {
    clock,
    servers,
    warnings,
    locals,
    views,
    formerDefault,
    stop: () => shutdown.run(),
    requestSync: (name: string) => queries.notify({ payload: Buffer.from(name) }),
    register: (name: string) =>
      pastTheSync(
        localAgentIn(locals, name).registerService(aService({ id: 'web', name: 'web' }), [], false, ''),
      ),
    reload: (next: string) => pastTheSync(locals.reconfigure({ ...configOf(next), dataDir })),
    async delete(name: string) {
      servers.names.delete(name)
      await probe.check(name)
    },
    /** Who answers the request, or the code of its error. */
    async outcome(line: string) {
      const reply = await handle(requestOf(line))
      return codeOf(reply) ?? JSON.parse(reply.body.toString())
    },
  }
}
