import type { DnsConfig } from '../../src/config/dns.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { silentMetrics, type Metrics } from '../../src/domain/metrics.ts'
import { seededRandom } from '../../src/base/random.ts'
import type { DeclaredName } from '../../src/dns/declared-name.ts'
import type { Directory } from '../../src/dns/directory/directory.ts'
import { alwaysFresh, type Freshness } from '../../src/dns/directory/freshness.ts'
import { RemoteDirectory } from '../../src/dns/directory/remote-directory.ts'
import type { NameRights } from '../../src/dns/name-rights.ts'
import { Responder } from '../../src/dns/responder.ts'
import { StateDirectory } from '../../src/dns/directory/state-directory.ts'
import { CombinedDirectory } from '../../src/dns/directory/combined-directory.ts'
import { features } from '../../src/features/features.ts'
import { ask, registryWorld, type RegistryWorld } from '../support/api-world.ts'
import { decodeReply, encodeQuestion, type Question, type Reply } from '../support/dns-client.ts'

export const usualConfig: DnsConfig = {
  port: 8600,
  hosts: [],
  domain: 'consul',
  altDomain: undefined,
  nodeTtl: 0,
  serviceTtl: {},
  soa: { refresh: 1, retry: 2, expire: 3, minTtl: 4 },
  onlyPassing: false,
  aRecordLimit: 0,
  udpAnswerLimit: 3,
  enableTruncate: false,
  disableCompression: false,
  additionalMeta: true,
  allowStale: true,
  maxStaleMs: Number.POSITIVE_INFINITY,
  translateWanAddrs: false,
  recursors: [],
  recursorStrategy: 'sequential',
  // Tests of timeouts override this. Others must not depend on the speed of the machine.
  recursorTimeoutMs: 60_000,
}

export interface DnsWorld extends RegistryWorld {
  readonly responder: Responder
  readonly directory: Directory
  /** Registers through the API. Throws if that is refused. */
  register(body: object): Promise<void>
  /** Sends a query that must be answered immediately. */
  ask(question: Question): Reply
}

interface Sources {
  readonly world?: RegistryWorld
  readonly directory?: Directory
  readonly declaredNames?: readonly DeclaredName[]
  readonly freshness?: Freshness
  readonly metrics?: Metrics
  readonly rights?: NameRights
  readonly onRefusal?: (name: string) => void
}

/** Answers DNS queries from the state of a server, or from another directory, without sockets. */
export function dnsWorld(config: Partial<DnsConfig> = {}, sources: Sources = {}): DnsWorld {
  const { world = registryWorld(), freshness = alwaysFresh, metrics = silentMetrics, rights } = sources
  const { declaredNames = features.flatMap(({ dnsNames }) => dnsNames ?? []) } = sources
  const parts = { declaredNames, clock: world.clock, wallNowMs: () => 7_000, random: seededRandom(1) }
  const settings = { ...usualConfig, ...config }
  const far = new RemoteDirectory(
    { handler: world.api, clock: world.clock, metrics: silentMetrics },
    settings,
  )
  const near = new StateDirectory(world.registry.state, world.clock)
  const { directory = new CombinedDirectory(near, far, () => true) } = sources
  const responder = new Responder(
    {
      ...parts,
      directory,
      freshnessOf: () => freshness,
      metrics,
      log: silentLogger,
      rights,
      onRefusal: sources.onRefusal,
    },
    settings,
    'dc1',
  )
  return {
    ...world,
    responder,
    directory,
    async register(body) {
      const { status, text } = await ask(world.api, 'PUT /v1/catalog/register', { body })
      if (status !== 200) throw new Error(text)
    },
    ask(question) {
      const reply = responder.answer(encodeQuestion(question), question.tcp ?? false)
      if (!(reply instanceof Buffer))
        throw new Error(`${question.name} was not answered immediately, but with ${reply}`)
      return decodeReply(reply)
    },
  }
}

export function addressesIn({ answers }: Reply): string[] {
  return answers.map(({ data }) => data).toSorted()
}
