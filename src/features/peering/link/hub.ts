/** What the namespaces of a server share: the settings, the port, and the limit on peerings. */
import { publishTag } from '../../../agent/membership/tags.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import { badRequest } from '../../../base/failure.ts'
import { formatAddress, parseAddress, type Address } from '../../../base/address.ts'
import type { Stop } from '../../../base/stop.ts'
import type { GossipPool } from '../../../gossip/index.ts'
import type { Namespaces } from '../../../ports/namespaces.ts'
import { addressesMax, serverNameOf } from '../core/token.ts'
import { defaultPort } from '../settings.ts'
import { roleOf } from '../state/peerings.ts'
import type { AcceptingNamespace, AcceptorPorts, Callee } from './acceptor.ts'
import { Listener } from './listener.ts'
import { countPeerings } from './pairs.ts'
import type { PeeringStore } from './store.ts'

/** A server has each of these gossip tags only if its value is not the default. */
const tags = { port: 'peering_port', host: 'peering_host', wanHost: 'peering_wan' } as const
export const peeringsMax = 256

export interface ServedNamespace extends AcceptingNamespace {
  readonly peerings: Pick<PeeringStore, 'all' | 'get' | 'change' | 'watch' | 'exportsOf'>
}

interface HubParts {
  readonly isEnabled: boolean
  /** Where it listens. */
  readonly address: Address
  /** Set if it listens on one address of its own, instead of that of Raft. */
  readonly ownHost: string | undefined
  /** Undefined if that is the address of Raft too. */
  readonly wanHost: string | undefined
  readonly namespaces: Pick<Namespaces, 'root' | 'others'>
  readonly clock: Clock
  readonly refusals: AcceptorPorts['refusals']
}

export class Hub implements AcceptorPorts {
  readonly isEnabled: boolean
  /** Where it listens. */
  readonly host: string
  /** -1 if this server accepts no peers. */
  readonly port: number
  readonly refusals: AcceptorPorts['refusals']
  readonly #namespaces: HubParts['namespaces']
  readonly #listener: Listener
  readonly #ownTags: Readonly<Record<string, string | undefined>>
  readonly #served = new Set<ServedNamespace>()
  #pool: GossipPool | undefined
  #creating = 0

  constructor({ isEnabled, address, ownHost, wanHost, namespaces, clock, refusals }: HubParts) {
    this.isEnabled = isEnabled
    this.host = address.host
    this.port = address.port
    this.#ownTags = {
      [tags.port]: address.port === defaultPort ? undefined : String(address.port),
      [tags.host]: ownHost,
      [tags.wanHost]: wanHost,
    }
    this.refusals = refusals
    this.#namespaces = namespaces
    this.#listener = new Listener({
      address,
      clock,
      loadHandler: async () => {
        const { acceptPeer } = await import('./acceptor.ts')
        return (socket, onAdmitted) => acceptPeer(socket, this, onAdmitted)
      },
    })
  }

  /** The set follows `add`. */
  get served(): ReadonlySet<ServedNamespace> {
    return this.#served
  }

  conditions(): readonly Condition[] {
    return this.#listener.conditions()
  }

  /** Accepts the peers of a namespace, until the returned function is called. */
  add(namespace: ServedNamespace, pool: GossipPool): Stop {
    this.#pool = pool
    for (const [tag, value] of Object.entries(this.#ownTags)) if (value) publishTag(pool, tag, value)
    let unwatch: Stop
    const follow = (): void => {
      unwatch = namespace.peerings.watch(follow)
      this.#reviewPort()
    }
    this.#served.add(namespace)
    follow()
    return () => {
      unwatch()
      this.#served.delete(namespace)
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

  calleeOf(serverName: string): Callee | undefined {
    return this.#callees().find(({ peering }) => serverNameOf(peering.id) === serverName)
  }

  /** Where peers reach the servers of this datacenter. A peer may wait for each in turn, so the WAN addresses come last. */
  addresses(): readonly string[] {
    const { servers } = this.#namespaces.root.raft()
    const lan = servers.flatMap((server) => this.#addressesOf(server))
    const wan = servers.flatMap(({ node }) => this.#addressAt(node, this.#tagOf(node, tags.wanHost)))
    return [...new Set([...lan, ...wan])].slice(0, addressesMax)
  }

  get serverCount(): number {
    return this.#namespaces.root.raft().servers.length
  }

  /** Empty while there is no leader. */
  leaderAddresses(): readonly string[] {
    const { servers } = this.#namespaces.root.raft()
    return servers.filter(({ leader }) => leader).flatMap((server) => this.#addressesOf(server))
  }

  #addressesOf({ node, address }: { readonly node: string; readonly address: string }): readonly string[] {
    return this.#addressAt(node, this.#tagOf(node, tags.host) ?? parseAddress(address, 0)?.host)
  }

  #addressAt(node: string, host: string | undefined): readonly string[] {
    const port = Number(this.#tagOf(node, tags.port) ?? defaultPort)
    return host && port > 0 ? [formatAddress({ host, port })] : []
  }

  #tagOf(node: string, tag: string): string | undefined {
    return this.#pool?.member(node)?.tags[tag]
  }

  *#callees(): Generator<Callee> {
    for (const namespace of this.#served)
      for (const peering of namespace.peerings.all()) {
        const role = roleOf(peering)
        if (role.kind === 'acceptor') yield { namespace, peering, identity: role.identity }
      }
  }

  #reviewPort(): void {
    const isNeeded = this.isEnabled && this.port > 0 && !this.#callees().next().done
    if (isNeeded) this.#listener.open()
    else this.#listener.close()
  }
}
