/** The leader of a secured cluster, without a network. */
import { randomUUID } from 'node:crypto'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { floorLevel } from '../../../src/domain/format-level.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { newClusterKey } from '../../../src/features/enrolment/cluster-key.ts'
import type { Answer, Application } from '../../../src/features/enrolment/exchange.ts'
import { parseInvitation, type Invitation } from '../../../src/features/enrolment/invitation.ts'
import { Entrance } from '../../../src/features/enrolment/server/entrance.ts'
import * as handlers from '../../../src/features/enrolment/server/handlers.ts'
import { keepSecrets } from '../../../src/features/enrolment/server/keeper.ts'
import { Ledger } from '../../../src/features/enrolment/server/ledger.ts'
import type { Parts } from '../../../src/features/enrolment/server/parts.ts'
import { ServerKeys } from '../../../src/features/enrolment/server/server-keys.ts'
import { sweep } from '../../../src/features/enrolment/server/sweeper.ts'
import type { Call } from '../../../src/api/call.ts'
import { QueryString } from '../../../src/api/query-string.ts'
import type { PoolMember } from '../../../src/gossip/index.ts'
import type { RaftView } from '../../../src/ports/operator.ts'
import { apiRequest } from '../../../src/ports/request.ts'
import { LocalRegistry } from '../../support/local-registry.ts'
import { ManualClock } from '../../support/manual-clock.ts'

export const place = { datacenter: 'dc1', domain: 'consul' }
export const hourMs = 3_600_000

export interface Host extends Application {
  readonly key: string
}

export const newHost = (name: string): Host => ({ name, nodeId: randomUUID(), key: randomUUID() })

class Leader extends LocalRegistry {
  readonly clock = new ManualClock()
  leaderId = 's1'

  override nowMs(): number {
    return 1_800_000_000_000 + this.clock.nowMs()
  }

  override newId(): string {
    return randomUUID()
  }

  override raft(): RaftView {
    const server = { id: this.leaderId, node: 's1', address: '10.0.0.1:8300', leader: true, voter: true }
    return { leaderAddress: server.address, servers: [server] } as unknown as RaftView
  }
}

export class World {
  readonly key = newClusterKey()
  readonly registry = new Leader(floorLevel)
  readonly clock = this.registry.clock
  readonly ledger = new Ledger(this.registry)
  readonly keys = new ServerKeys(place, { needed: [], replaced: [] }, [this.key])
  readonly members = new Map<string, PoolMember>()
  readonly others = new Map([['team', new LocalRegistry(floorLevel)]])
  readonly parts = {
    config: { ...place, dns: place, primaryDatacenter: 'dc1', nodeName: 's1' },
    nodeId: 's1',
    registry: this.registry,
    namespaces: { others: () => this.others },
    ledger: this.ledger,
    keys: this.keys,
    network: { datacenters: { others: () => [] } },
    pool: {
      member: (name: string) => this.members.get(name),
      members: () => [...this.members.values()],
      query: async () => {},
      forceLeave: async (name: string) => void this.members.delete(name),
    },
    clock: this.clock,
    log: silentLogger,
  } as unknown as Parts
  readonly #entrance = new Entrance(this.parts)
  readonly #tasks = [keepSecrets(this.parts), sweep(this.parts)]

  static async found(): Promise<World> {
    const world = new World()
    world.ledger.onChange(() => world.keys.follow(world.ledger.security))
    world.registry.apply({ type: 'set-metadata', key: 'cluster-id', value: randomUUID() })
    await world.pass()
    return world
  }

  /** Lets time pass, and then the leader's tasks run once. */
  async pass(ms = 0): Promise<void> {
    this.clock.advance(ms)
    for (const task of this.#tasks) await task.run(new Cancellation())
  }

  async call<T>(name: keyof typeof handlers, target = '', body?: object): Promise<T> {
    const [rest, query = ''] = target.split('?')
    const call = { rest, query: new QueryString(query), request: apiRequest('PUT', '/', body) } as Call
    return JSON.parse(
      String((await { ...handlers }[name](this.parts as handlers.EnrolmentContext, call)).body),
    ) as T
  }

  async invite(terms: object = {}): Promise<Invitation> {
    const { Secret } = await this.call<{ Secret: string }>('createInvitation', '', terms)
    return parseInvitation(Secret) as Invitation
  }

  ask(host: Host, invitation?: Application['invitation']): Promise<Answer> {
    return this.#entrance.answer({ ...host, invitation }, host.key)
  }

  /** Resolves with the host as it renews from now on. */
  async enrol(name: string, invitation: Invitation, status: PoolMember['status'] = 'alive'): Promise<Host> {
    const host = newHost(name)
    const answer = await this.ask(host, invitation)
    if (answer.kind !== 'granted') throw new Error(answer.reason)
    this.show(host, status)
    return { ...host, voucher: answer.grant.voucher }
  }

  show({ name, nodeId }: Host, status: PoolMember['status'], tags: object = {}): void {
    this.members.set(name, {
      name,
      host: '10.0.0.2',
      status,
      tags: { id: nodeId, ...tags },
    } as unknown as PoolMember)
  }

  get tokens(): readonly string[] {
    const all = this.registry.state.access.all('tokens').run().value
    return all.map(({ description }) => description).toSorted()
  }

  get hostTokens(): readonly string[] {
    return this.tokens.filter((description) => description.startsWith('Enrolled host'))
  }
}

export const outcomeOf = (answer: Answer): string =>
  answer.kind === 'granted' ? 'granted' : `${answer.kind}: ${answer.reason}`
