/** What the namespaces of a server share: the settings, the port, and the limit on peerings. */
import { publishTag } from '../../../agent/membership/tags.ts'
import { badRequest } from '../../../base/failure.ts'
import { formatAddress, parseAddress } from '../../../base/net/address.ts'
import type { Stop } from '../../../base/stop.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import type { GossipPool } from '../../../gossip/index.ts'
import type { Namespaces } from '../../../ports/namespaces.ts'
import type { ServerPorts } from '../../feature.ts'
import { serverNameOf } from '../core/token.ts'
import { defaultPort, peeringSettings } from '../settings.ts'
import { isAcceptor, peeringTable, type Peering } from '../state/peerings.ts'
import { measurePeerings } from './gauges.ts'
import type { Links } from './links.ts'
import { Listener } from './listener.ts'
import { countPeerings } from './pairs.ts'

/** Only a server with another port than the default has this gossip tag. */
const portTag = 'peering_port'
const peeringsMax = 256

export interface Acceptor {
  readonly links: Links
  readonly peering: Peering
}

export class Hub {
  readonly isEnabled: boolean
  /** -1 if this server accepts no peers. */
  readonly port: number
  readonly #namespaces: Namespaces
  readonly #listener: Listener
  readonly #links = new Set<Links>()
  #pool: GossipPool | undefined
  #creating = 0

  /** The ports are those of `default`. */
  constructor({ config, namespaces, conditions, tools }: ServerPorts) {
    const { isEnabled, port } = settingsOf(config, peeringSettings)
    this.isEnabled = isEnabled
    this.port = port
    this.#namespaces = namespaces
    this.#listener = new Listener({ address: { host: config.bindHost, port }, clock: tools.clock, hub: this })
    conditions.add(() => this.#listener.conditions())
    measurePeerings(tools.metrics, this.#links)
  }

  /** Accepts the peers of a namespace, until the returned function is called. */
  add(links: Links, pool: GossipPool): Stop {
    const { state } = links.ports.registry
    this.#pool = pool
    if (this.port !== defaultPort) publishTag(pool, portTag, String(this.port))
    let unwatch: Stop
    const follow = (): void => {
      unwatch = state.watch(state.table(peeringTable).all().topics, follow)
      this.#reviewPort()
    }
    this.#links.add(links)
    follow()
    return () => {
      unwatch()
      this.#links.delete(links)
      this.#reviewPort()
    }
  }

  /** In all namespaces. */
  count(): number {
    return countPeerings(this.#namespaces)
  }

  /** Counts a peering while `create` runs, so that concurrent requests cannot pass the limit together. */
  async withinLimit<T>(create: () => Promise<T>): Promise<T> {
    if (this.count() + this.#creating >= peeringsMax)
      throw badRequest(
        `a datacenter has at most ${peeringsMax} peerings, in all namespaces; delete one first`,
      )
    this.#creating++
    try {
      return await create()
    } finally {
      this.#creating--
    }
  }

  acceptorOf(serverName: string): Acceptor | undefined {
    return this.#acceptors().find(({ peering }) => serverNameOf(peering.id) === serverName)
  }

  /** Where peers reach the servers of this datacenter, or only the leader. */
  addresses({ isLeader } = { isLeader: false }): readonly string[] {
    const { servers } = this.#namespaces.root.raft()
    return servers.flatMap(({ node, address, leader }) => {
      if (isLeader && !leader) return []
      const port = Number(this.#pool?.member(node)?.tags[portTag] ?? defaultPort)
      const host = parseAddress(address, 0)?.host
      return host && port > 0 ? formatAddress({ host, port }) : []
    })
  }

  *#acceptors(): Generator<Acceptor> {
    for (const links of this.#links)
      for (const peering of links.all()) if (isAcceptor(peering)) yield { links, peering }
  }

  #reviewPort(): void {
    if (this.isEnabled && this.port > 0 && !this.#acceptors().next().done) this.#listener.open()
    else this.#listener.close()
  }
}
