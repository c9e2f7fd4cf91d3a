/** The connection of a simulated client agent to its servers, with the product's link and forwarder. */
import { Forwarder } from '../src/agent/client/forwarder.ts'
import { AgentLink } from '../src/agent/link/index.ts'
import type { ServerMember } from '../src/agent/membership/tags.ts'
import { systemClock as clock } from '../src/agent/system-clock.ts'
import { silentLogger as log } from '../src/base/logger.ts'
import { silentMetrics as metrics } from '../src/domain/metrics.ts'
import type { Random } from '../src/base/random.ts'
import type { ApiHandler } from '../src/ports/request.ts'
import { plainText } from '../src/rpc/credentials.ts'
import { classified } from '../test/support/routes.ts'

/** The defaults of a client agent. */
const forwarding = {
  holdMs: 7_000,
  rebalanceMs: 120_000,
  raftMultiplier: 1,
  defaultWaitMs: 300_000,
  answerMs: 60_000,
  rate: () => ({ perSecond: Infinity, burst: 0 }),
}

export interface SimulatedLink {
  readonly ask: ApiHandler
  readonly close: () => void
}

export const knownServer = (id: string, host: string): ServerMember =>
  ({ id, node: host, host, address: `${host}:8300`, status: 'alive' }) as ServerMember

export function simulatedLink(alive: () => readonly ServerMember[], random: Random): SimulatedLink {
  const link = new AgentLink({ log, datacenter: 'dc1', credentials: plainText })
  const servers = {
    alive,
    byId: (id: string) => alive().find((server) => server.id === id),
    clusterId: undefined,
  }
  const parts = { link, servers, clock, random, log, metrics, elsewhere: () => undefined }
  return { ask: classified(new Forwarder(parts, forwarding).handle), close: () => link.close() }
}
