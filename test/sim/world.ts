import { type Random, seededRandom } from '../../src/base/random.ts'
import type { Server } from '../../src/raft/core/types.ts'
import type { RaftServer } from '../../src/raft/driver/types.ts'
import { EventHeap } from './event-heap.ts'
import { History } from './history.ts'
import { Host } from './host.ts'
import { Network } from './network.ts'
import { OldCopies } from './old-copies.ts'
import { Releases } from './releases.ts'
import { Administrator } from './administrator.ts'
import { FaultInjector } from './fault-injector.ts'
import { drawScenario, type Scenario } from './scenario.ts'
import { Witness } from './witness.ts'

interface Request {
  readonly host: Host
  readonly server: RaftServer
  readonly atMs: number
}

/** All parts of one simulation. The seed determines everything that happens. */
export class World {
  readonly heap = new EventHeap()
  readonly random: Random
  scenario: Scenario
  /** Servers that form the cluster. The others are empty until a leader adds them. */
  readonly founders: readonly Server[]
  readonly history: History
  readonly witness: Witness
  readonly network: Network
  readonly hosts: readonly Host[]
  readonly faultInjector: FaultInjector
  readonly administrator: Administrator
  readonly releases: Releases
  readonly oldCopies: OldCopies
  /** Hosts whose server lost its data and is not replaced in the cluster yet. */
  readonly replaced = new Set<Host>()
  /** Hosts left broken after the repair. The others must make progress without them. */
  readonly broken = new Set<Host>()
  readonly unanswered = new Set<Request>()
  /** The first violation. Later ones are ignored. */
  violation: string | undefined

  constructor(seed: number, scenario: Partial<Scenario> = {}) {
    this.random = seededRandom(seed)
    this.scenario = { ...drawScenario(this.random), ...scenario }
    this.history = new History((what) => this.oldCopies.isForked || this.refute(what))
    this.witness = new Witness((what) => this.oldCopies.isForked || this.refute(what))
    this.network = new Network(this)
    const places = ['a', 'b', 'c', 'd', 'e'].slice(0, this.scenario.servers)
    this.hosts = places.map((place) => new Host(place, this))
    this.founders = this.servers.slice(0, this.scenario.founders)
    this.network.connect(this.hosts)
    this.faultInjector = new FaultInjector(this)
    this.administrator = new Administrator(this)
    this.releases = new Releases(this)
    this.oldCopies = new OldCopies(this)
  }

  /** All current servers, whether or not they are members. */
  get servers(): readonly Server[] {
    return this.hosts.map(({ id }) => ({ id, address: `${id}:8300`, voter: true }))
  }

  readonly refute = (what: string): void => {
    this.violation ??= what
  }
}
