/** A route resource that several services share, as sent to one Envoy. Pure. */
import type { HeldBack } from '../../watch/proxy-state.ts'
import { encodeResource, type EncodedResource } from '../encode.ts'
import type { Versioned } from '../protocol.ts'
import type { Resource } from '../../envoy/resource.ts'
import { HostSearch, withDistinctDomains, type VirtualHost } from './virtual-hosts.ts'

const hostsOf = ({ json }: Resource): readonly VirtualHost[] => json['virtual_hosts'] as VirtualHost[]

export class SharedRoutes {
  #resource: Resource
  #whole: EncodedResource
  /** The virtual hosts of each version that was offered. */
  readonly #contents = new WeakMap<Versioned, readonly VirtualHost[]>()
  #held: Versioned | undefined
  /** Undefined if `held` is from an earlier stream and matches no version that was offered. */
  #heldHosts: readonly VirtualHost[] | undefined = []
  /** Undefined while nothing is rejected. */
  #search: HostSearch | undefined
  #offer: EncodedResource | undefined

  constructor(resource: Resource, whole: EncodedResource) {
    this.#resource = resource
    this.#whole = whole
    this.#contents.set(whole, hostsOf(resource))
  }

  /** Envoy lacks some of the routes. */
  get isRejected(): boolean {
    return this.#search !== undefined
  }

  get heldBack(): HeldBack[] {
    return this.#search?.heldBack(hostsOf(this.#resource)) ?? []
  }

  update(resource: Resource, whole: EncodedResource): void {
    if (whole.version !== this.#whole.version) this.#offer = undefined
    this.#resource = resource
    this.#whole = whole
    this.#contents.set(whole, hostsOf(resource))
  }

  noteHeld(held: Versioned | undefined): void {
    const isWhole = held?.version === this.#whole.version
    if (held === this.#held && !isWhole) return
    this.#held = held
    this.#heldHosts = held ? this.#contents.get(isWhole ? this.#whole : held) : []
    this.#offer = undefined
    if (isWhole) this.#search = undefined
    else if (this.#heldHosts) this.#search?.accept(this.#heldHosts)
  }

  noteRejected(offered: Versioned, message: string): void {
    this.#search ??= new HostSearch(this.#heldHosts)
    if (this.#isSettled()) return
    this.#search.reject(this.#contents.get(offered) ?? [], message)
    this.#offer = undefined
  }

  offer(): EncodedResource {
    return (this.#offer ??= this.#search && !this.#isSettled() ? this.#mix(this.#search) : this.#whole)
  }

  /** An earlier stream already found the best mixture for these routes. Only Envoy still has the last good routes. */
  #isSettled(): boolean {
    return !this.#heldHosts && this.#held?.version.startsWith(`${this.#whole.version}+`) === true
  }

  #mix(search: HostSearch): EncodedResource {
    const wanted = hostsOf(this.#resource)
    const { hosts, isFinal } = search.mixture(wanted)
    if (hosts.length === wanted.length && hosts.every((host, at) => host === wanted[at])) return this.#whole
    const json = { ...this.#resource.json, virtual_hosts: withDistinctDomains(hosts, wanted) }
    const encoded = encodeResource({ ...this.#resource, json })
    const mixed = isFinal ? { ...encoded, version: `${this.#whole.version}+${encoded.version}` } : encoded
    this.#contents.set(mixed, hosts)
    return mixed
  }
}
