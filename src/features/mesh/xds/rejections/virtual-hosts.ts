/**
 * The services of an ingress listener share one resource, which Envoy takes or rejects as a whole, and its error does not
 * say which service caused that. So we offer it mixtures of new and accepted virtual hosts until we know. Pure.
 */
import { hash } from 'node:crypto'
import { memoized } from '../../envoy/memo.ts'
import type { HeldBack } from '../../watch/proxy-state.ts'
import type { EnvoyJson } from '../../envoy/resource.ts'

export interface VirtualHost extends EnvoyJson {
  /** The name of its service. */
  readonly name: string
  readonly domains: readonly string[]
}

export interface MergedHosts {
  readonly hosts: readonly VirtualHost[]
  /** It holds back only what Envoy has rejected. */
  readonly isFinal: boolean
}

const digestOf = memoized((host: VirtualHost) => hash('sha256', JSON.stringify(host), 'base64'))

/** It returns 404, and keeps the calls for its domains from a service with a wildcard. */
const withoutRoutes = memoized(({ name, domains }: VirtualHost): VirtualHost => ({ name, domains }))

const byName = (hosts: readonly VirtualHost[]): ReadonlyMap<string, VirtualHost> =>
  new Map(hosts.map((host) => [host.name, host]))

const endDomain = 'end-of-trial.invalid'
/** Envoy checks virtual hosts in their order. It rejects this last one for its repeated domain, if it has passed all others. */
const endOfTrial: VirtualHost = { name: endDomain, domains: [endDomain, endDomain] }

export class HostSearch {
  #accepted: ReadonlyMap<string, VirtualHost> = new Map()
  /**
   * Envoy holds routes from an earlier stream that we do not know. A mixture that it accepts would take working ones away,
   * so all but the last are trials that it must reject.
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
