/** A forwarder whose servers are a function. */
import { Forwarder } from '../../../src/agent/client/forwarder.ts'
import type { AgentLink } from '../../../src/agent/link/index.ts'
import type { ApiReply, ApiRequest } from '../../../src/ports/request.ts'
import type { Belonging } from '../../../src/agent/membership/belonging/belonging.ts'
import { Telemetry } from '../../../src/agent/telemetry/telemetry.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { metricTable } from '../../../src/features/features.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { classified } from '../../support/routes.ts'

export const request: ApiRequest = {
  method: 'GET',
  namespace: 'default',
  path: '/v1/kv/a',
  query: '',
  headers: {},
  body: Buffer.alloc(0),
  cancellation: new Cancellation(),
}
export const done: ApiReply = { status: 200, headers: {}, body: Buffer.from('done') }

interface World {
  /** Their ids; the address of `s1` is `s1:8300`. */
  readonly servers: readonly string[]
  readonly ask: (address: string, request: ApiRequest) => Promise<ApiReply>
  readonly seed?: number
  readonly clock?: ManualClock
  readonly arrivalsFrom?: () => number
  readonly rate?: () => { readonly perSecond: number; readonly burst: number }
}

export function clientAgent({
  servers,
  ask,
  seed = 1,
  clock = new ManualClock(),
  arrivalsFrom = () => 0,
  rate = () => ({ perSecond: Infinity, burst: 0 }),
}: World) {
  const members = servers.map((id) => ({
    id,
    node: id,
    address: `${id}:8300`,
    status: 'alive',
  }))
  const directory = { alive: () => members, byId: (id: string) => members.find((each) => each.id === id) }
  const warnings: string[] = []
  const lost: ((address: string) => void)[] = []
  const connected = new Set<string>()
  const isReady = (address: string): boolean => connected.has(address) || !connected.add(address)
  const connection = { id: 1, isOutdated: false, refusedBy: '' }
  const link: Partial<AgentLink> = {
    request: ask,
    onLost: (run) => void lost.push(run),
    isReady,
    arrivalsFrom,
    connectionId: () => connection.id,
    async reconnectIfAsked(address) {
      // A handshake takes a while.
      await Promise.resolve()
      if (address === connection.refusedBy) lose(address)
      if (connection.isOutdated) Object.assign(connection, { id: connection.id + 1, isOutdated: false })
    },
  }
  const telemetry = new Telemetry(
    { clock, wallNowMs: () => clock.nowMs(), table: metricTable },
    { prefix: 'consul' },
  )
  const { handle } = new Forwarder(
    {
      link: link as AgentLink,
      servers: directory as unknown as Belonging,
      clock,
      random: seededRandom(seed),
      log: { ...silentLogger, warn: (sentence) => warnings.push(sentence) },
      metrics: telemetry,
      elsewhere: ({ query }) => /dc=(\w+)/.exec(query)?.[1],
    },
    {
      holdMs: 7_000,
      rebalanceMs: 100_000,
      raftMultiplier: 1,
      defaultWaitMs: 300_000,
      answerMs: 60_000,
      rate,
    },
  )
  const lose = (address: string): void => lost.forEach((run) => run(address))
  return { handle: classified(handle), clock, warnings, telemetry, lose, members, connection }
}
