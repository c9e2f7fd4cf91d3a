/**
 * The services of an ingress listener share one resource, which Envoy accepts or rejects as a whole, without naming the faulty
 * service. We therefore offer mixtures of new and accepted virtual hosts until the fault is isolated. Pure.
 */
import { hash } from 'node:crypto'
import { memoized } from '../../envoy/memo.ts'
import type { HeldBack } from '../../watch/proxy-state.ts'
import type { EnvoyJson } from '../../envoy/resource.ts'

export interface VirtualHost extends EnvoyJson {
  /** The name of the virtual host's service. */
  readonly name: string
  readonly domains: readonly string[]
}

export interface MergedHosts {
  readonly hosts: readonly VirtualHost[]
  /** The mixture holds back only what Envoy has rejected. */
  readonly isFinal: boolean
}

const digestOf = memoized((host: VirtualHost) => hash('sha256', JSON.stringify(host), 'base64'))

/** A virtual host without routes returns 404, and stops requests for its domains from reaching a wildcard service. */
const withoutRoutes = memoized(({ name, domains }: VirtualHost): VirtualHost => ({ name, domains }))

const byName = (hosts: readonly VirtualHost[]): ReadonlyMap<string, VirtualHost> =>
  new Map(hosts.map((host) => [host.name, host]))

const endDomain = 'end-of-trial.invalid'
/** Envoy validates virtual hosts in order. It rejects this last one for its duplicate domain only if all others passed. */
const endOfTrial: VirtualHost = { name: endDomain, domains: [endDomain, endDomain] }

export class HostSearch {
  #accepted: ReadonlyMap<string, VirtualHost> = new Map()
  /**
   * True while Envoy holds unknown routes from an earlier stream. An accepted mixture would remove
   * working routes, so every mixture except the last is a trial that Envoy must reject.
   */
  #isTrial = true
  /** Envoy's errors, by the digest of the virtual host. */
  #errors = new Map<string, string>()
  /** How many changes the next mixture may have. */
  #changesMax = Infinity

  constructor(accepted: readonly VirtualHost[] | undefined) {
    if (accepted) this.accept(accepted)
  }

  accept(hosts: readonly VirtualHost[]): void {
    this.#accepted = byName(hosts)
    this.#isTrial = false
  }

  reject(offered: readonly VirtualHost[], message: string): void {
    const hosts = offered.filter((host) => host !== endOfTrial)
    if (hosts.length < offered.length && message.includes(endDomain)) {
      this.#accepted = byName(hosts)
      return
    }
    const [first, ...others] = hosts.filter((host) => !this.#isAccepted(host))
    if (first && others.length === 0) this.#errors.set(digestOf(first), message)
    this.#changesMax = others.length === 0 ? Infinity : Math.ceil((others.length + 1) / 2)
  }

  /** What to send next. It equals `wanted` if nothing is held back. */
  mixture(wanted: readonly VirtualHost[]): MergedHosts {
    this.#forgetErrorsBut(wanted)
    let changes = 0
    const hosts = wanted.flatMap((host) => {
      const last = this.#accepted.get(host.name)
      const best = [host, last, withoutRoutes(host)].find((each) => each && !this.#errors.has(digestOf(each)))
      if (!best) return []
      return this.#isAccepted(best) || ++changes <= this.#changesMax ? best : (last ?? [])
    })
    const isFinal = changes <= this.#changesMax
    if (changes === 0) this.#changesMax = Infinity
    return { hosts: this.#isTrial && !isFinal ? [...hosts, endOfTrial] : hosts, isFinal }
  }

  heldBack(wanted: readonly VirtualHost[]): HeldBack[] {
    return wanted.flatMap((host) => {
      const error = this.#errors.get(digestOf(host))
      return error === undefined ? [] : { service: host.name, reason: `Envoy rejected its routes: ${error}` }
    })
  }

  #isAccepted(host: VirtualHost): boolean {
    const last = this.#accepted.get(host.name)
    return last !== undefined && digestOf(last) === digestOf(host)
  }

  #forgetErrorsBut(wanted: readonly VirtualHost[]): void {
    const digests = new Set(
      wanted.flatMap((host) => [host, withoutRoutes(host)]).map((host) => digestOf(host)),
    )
    this.#errors = new Map([...this.#errors].filter(([digest]) => digests.has(digest)))
  }
}

/** An older virtual host may have a domain that another service has got since. */
export function withDistinctDomains(
  hosts: readonly VirtualHost[],
  wanted: readonly VirtualHost[],
): VirtualHost[] {
  const owners = new Map(
    wanted.flatMap(({ name, domains }) => domains.map((each) => [each.toLowerCase(), name])),
  )
  return hosts.flatMap((host) => {
    const domains = host.domains.filter((each) => (owners.get(each.toLowerCase()) ?? host.name) === host.name)
    return domains.length > 0 ? { ...host, domains } : []
  })
}
