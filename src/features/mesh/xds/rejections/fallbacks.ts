/**
 * Sits between a stream's configuration and its protocol, and substitutes a resource's `fallback` for
 * as long as the client rejects the resource. Pure.
 */
import type { HeldBack } from '../../watch/proxy-state.ts'
import { protectAlike, versionSuffixOf, type EncodedResource } from '../encode.ts'
import type { Protocol, Snapshot, Versioned } from '../protocol.ts'
import type { Resource, ResourceType } from '../../envoy/resource.ts'
import type { SharedEncoder } from '../shared-encoder.ts'
import { SharedRoutes } from './shared-routes.ts'

type Client = Pick<Protocol, 'heldVersionOf' | 'offerAgain' | 'withdraw' | 'resend' | 'isInDoubt'>

interface Refused extends Versioned {
  readonly type: ResourceType
  /** False if the agent itself could not encode the resource. */
  readonly isEncoded: boolean
  isWithdrawn: boolean
}

const keyOf = ({ type, name }: Pick<Resource, 'type' | 'name'>): string => `${type} ${name}`

export class Fallbacks {
  readonly #client: Client
  readonly #encoder: SharedEncoder
  #wanted: Snapshot | undefined
  /** The resources that have a fallback. */
  #resources: readonly Resource[] = []
  readonly #refused = new Map<string, Refused>()
  #routes = new Map<string, SharedRoutes>()
  #tlsRules = ''
  #isBroken = false

  constructor(client: Client, encoder: SharedEncoder) {
    this.#client = client
    this.#encoder = encoder
  }

  /** Returns why the first resource that cannot be encoded is left out. */
  update(resources: readonly Resource[], isLoading: Snapshot['isLoading']): string | undefined {
    let problem: string | undefined
    for (const [key, { isEncoded }] of this.#refused) if (!isEncoded) this.#refused.delete(key)
    const encoded = this.#encoder.encodeAll(resources, (resource, error) => {
      const { type, name } = resource
      const version = `invalid${versionSuffixOf(resource)}`
      this.#refused.set(keyOf(resource), { type, name, version, isEncoded: false, isWithdrawn: false })
      problem ??= error.message
    })
    this.#wanted = { resources: encoded, isLoading }
    this.#resources = resources.filter(({ fallback }) => fallback)
    this.#isBroken = false
    this.#updateRoutes(encoded.route)
    this.#retrySecretsAfterNewRules()
    return problem
  }

  /** No newer configuration could be built, so any of the access rules may be outdated. */
  closeAll(): void {
    this.#isBroken = true
  }

  /** Returns the names that were not known to be rejected. */
  noteRejected(type: ResourceType, resources: readonly Versioned[], message: string): string[] {
    return resources.flatMap((resource) => {
      const { name, version } = resource
      const routes = type === 'route' ? this.#routes.get(name) : undefined
      if (routes) {
        const isKnown = routes.isRejected
        routes.noteRejected(resource, message)
        return isKnown ? [] : name
      }
      const key = keyOf({ type, name })
      const known = this.#refused.get(key)
      if (known && (known.version === version || !known.isEncoded)) return []
      this.#refused.set(key, { type, name, version, isEncoded: true, isWithdrawn: false })
      return name
    })
  }

  /** A port may have become free, or a file may exist now. */
  retry(): void {
    const all = [...this.#refused.values()].filter(({ type }) => type === 'listener' || type === 'cluster')
    for (const { type, name, isEncoded } of all) if (isEncoded) this.#client.offerAgain(type, name)
    for (const { type, name } of this.files()) this.#client.offerAgain(type, name)
  }

  /** Envoy notices a file that is moved into place, but not one that is overwritten. */
  rereadFiles(except: readonly string[] = []): void {
    for (const { type, name } of this.files()) if (!except.includes(name)) this.#client.resend(type, name)
  }

  /** The secrets that name files. */
  files(): readonly Resource[] {
    return this.#resources.filter(({ fallback }) => fallback?.kind === 'reread')
  }

  /** What the client should have now. Call it after each change of the configuration, and each request. */
  snapshot(): Snapshot | undefined {
    const wanted = this.#wanted
    if (!wanted) return undefined
    this.#forgetHealed(wanted)
    for (const [name, routes] of this.#routes) routes.noteHeld(this.#client.heldVersionOf('route', name))
    const rejected = [...this.#routes.values()].filter(({ isRejected }) => isRejected)
    if (this.#refused.size === 0 && rejected.length === 0 && !this.#isBroken) return wanted
    const resources = { ...wanted.resources }
    const own = (type: ResourceType): Map<string, EncodedResource> => {
      if (resources[type] === wanted.resources[type]) resources[type] = new Map(resources[type])
      return resources[type] as Map<string, EncodedResource>
    }
    const substitutes = [
      ...rejected.map((each) => each.offer()),
      ...this.#denials().map(({ denial }) => denial),
    ]
    for (const each of substitutes) own(each.type).set(each.name, each)
    const withdrawn = this.#withdrawOutdatedRules()
    for (const { type, name } of withdrawn.values()) own(type).delete(name)
    const isLoading: Snapshot['isLoading'] = (type, name) => {
      if (withdrawn.has(keyOf({ type, name }))) return false
      if (resources[type].has(name)) return wanted.isLoading?.(type, name) ?? false
      // Older routes need their clusters.
      const isNeeded = rejected.length > 0 && (type === 'cluster' || type === 'endpoints')
      return isNeeded || this.#refused.has(keyOf({ type, name })) || (wanted.isLoading?.(type, name) ?? false)
    }
    return { resources, isLoading }
  }

  /** Whether the client still lacks this resource because it rejected it. */
  isRejected(type: ResourceType, name: string): boolean {
    if (type === 'route' && this.#routes.get(name)?.isRejected) return true
    return this.#refused.get(keyOf({ type, name }))?.isEncoded ?? false
  }

  /** The services whose calls the client has acknowledged that it refuses. */
  get closed(): string[] {
    if (this.#refused.size === 0 && !this.#isBroken) return []
    const denied = this.#denials()
      .filter(
        ({ denial }) => this.#client.heldVersionOf(denial.type, denial.name)?.version === denial.version,
      )
      .map(({ service }) => service)
    const withdrawn = this.#resources.flatMap((resource) => {
      const { type, name, fallback } = resource
      const refused = this.#refused.get(keyOf(resource))
      if (!refused || this.#client.heldVersionOf(type, name)) return []
      if (fallback?.kind === 'reread') return fallback.services
      if (fallback?.kind !== 'withdraw') return []
      return refused.isWithdrawn || fallback.rules !== '' ? fallback.services : []
    })
    return [...new Set([...denied, ...withdrawn])]
  }

  get heldBack(): HeldBack[] {
    return [...this.#routes.values()].flatMap(({ heldBack }) => heldBack)
  }

  #forgetHealed({ resources }: Snapshot): void {
    for (const [key, { type, name, version, isEncoded }] of this.#refused) {
      const isReplaced = resources[type].get(name)?.version !== version
      // A client may reject a version that it holds, if the files have changed.
      const isInDoubt = this.#client.isInDoubt(type, name) && this.files().some((each) => keyOf(each) === key)
      const isAccepted = !isInDoubt && this.#client.heldVersionOf(type, name)?.version === version
      if (!isEncoded || !(isReplaced || isAccepted)) continue
      this.#refused.delete(key)
      // The same version may return before any other was sent, and must then be rejected again.
      this.#client.offerAgain(type, name)
    }
  }

  #denials(): { readonly service: string; readonly denial: EncodedResource }[] {
    return this.#resources.flatMap((resource) => {
      const { fallback } = resource
      if (fallback?.kind !== 'deny') return []
      const keys = [keyOf(resource), ...fallback.secrets.map((name) => keyOf({ type: 'secret', name }))]
      if (!this.#isBroken && !keys.some((key) => this.#refused.has(key))) return []
      return { service: fallback.service, denial: this.#encoder.encode(fallback.denial) }
    })
  }

  /** Returns the resources that the client must drop, because its versions have different TLS rules. */
  #withdrawOutdatedRules(): Map<string, Refused> {
    const withdrawn = new Map<string, Refused>()
    for (const [key, refused] of this.#refused) {
      const { type, name, version } = refused
      const held = this.#client.heldVersionOf(type, name)
      if (!held || protectAlike(held.version, version)) continue
      refused.isWithdrawn = true
      this.#client.withdraw(type, name)
      withdrawn.set(key, refused)
    }
    return withdrawn
  }

  #updateRoutes(encoded: ReadonlyMap<string, EncodedResource>): void {
    const before = this.#routes
    this.#routes = new Map()
    for (const resource of this.#resources) {
      const whole = resource.fallback?.kind === 'by-host' && encoded.get(resource.name)
      if (!whole) continue
      const routes = before.get(resource.name) ?? new SharedRoutes(resource, whole)
      routes.update(resource, whole)
      this.#routes.set(resource.name, routes)
    }
  }

  /** Envoy checks the TLS settings of a new listener or cluster only when its secrets arrive, and then rejects those. */
  #retrySecretsAfterNewRules(): void {
    const rules = this.#resources.map(({ fallback }) => (fallback?.kind === 'withdraw' ? fallback.rules : ''))
    const joined = [...new Set(rules)].toSorted().join()
    if (joined === this.#tlsRules) return
    this.#tlsRules = joined
    for (const { type, name } of this.#refused.values())
      if (type === 'secret') this.#client.offerAgain(type, name)
  }
}
