/** gRPC libraries accept only IP addresses as endpoints, so the agent resolves instance hostnames. */
import { isIP } from 'node:net'
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { lookupOne } from '../../../net/dial/lookup.ts'
import { pause } from '../../../base/pause.ts'
import type { UpstreamState } from '../watch/proxy-state.ts'

/** Resolves with undefined if it finds no address. */
export type Lookup = (host: string) => Promise<string | undefined>

export const refreshMs = 10_000
/** How long a new host name may delay the other changes of its service. */
export const timeoutMs = 1_000

export const systemLookup: Lookup = (host) => lookupOne(host).catch(() => undefined)

interface Parts {
  readonly lookup: Lookup
  readonly clock: Pick<Clock, 'after'>
}

export interface Resolved {
  readonly upstream: UpstreamState
  /** The host names for which no address was found. They stay in `upstream`. */
  readonly unknown: readonly string[]
}

/** Yields again when an address changes. A name keeps its last address while its lookup fails. */
export async function* withAddresses(
  states: AsyncIterable<UpstreamState>,
  parts: Parts,
): AsyncGenerator<Resolved> {
  const hosts = new Map<string, Host>()
  let state: UpstreamState | undefined
  let end: { readonly error?: unknown } | undefined
  let changed = Promise.withResolvers<void>()
  const wake = (): void => changed.resolve()
  const read = async (): Promise<void> => {
    for await (state of states) wake()
  }
  void read()
    .then(
      () => (end = {}),
      (error: unknown) => (end = { error }),
    )
    .then(wake)
  try {
    for (;;) {
      await changed.promise
      changed = Promise.withResolvers()
      if (end && 'error' in end) throw end.error
      if (end || !state) return
      const current = state
      const names = hostNamesOf(current)
      for (const [name, host] of hosts) if (!names.has(name) && hosts.delete(name)) host.cancellation.cancel()
      for (const name of names) if (!hosts.has(name)) hosts.set(name, followHost(name, parts, wake))
      if ([...hosts.values()].some((host) => host.isAwaited)) continue
      const unknown = [...names].filter((name) => hosts.get(name)?.address === undefined)
      yield { upstream: names.size === 0 ? current : replaced(current, hosts), unknown }
    }
  } finally {
    for (const host of hosts.values()) host.cancellation.cancel()
  }
}

interface Host {
  readonly cancellation: Cancellation
  address: string | undefined
  isAwaited: boolean
}

function followHost(name: string, parts: Parts, wake: () => void): Host {
  const host: Host = { cancellation: new Cancellation(), address: undefined, isAwaited: true }
  const settle = (address = host.address): void => {
    if (host.isAwaited || address !== host.address) wake()
    Object.assign(host, { address, isAwaited: false })
  }
  const repeat = async (): Promise<void> => {
    while (!host.cancellation.cancelled) {
      settle(await parts.lookup(name))
      await pause(parts.clock, refreshMs, host.cancellation)
    }
  }
  host.cancellation.onCancel(parts.clock.after(timeoutMs, () => settle()))
  void repeat()
  return host
}

function hostNamesOf({ targets }: UpstreamState): Set<string> {
  const healthy = [...targets.values()].flatMap(({ endpoints }) => endpoints.filter((each) => each.isHealthy))
  return new Set(
    healthy.map((each) => each.address).filter((address) => address !== '' && isIP(address) === 0),
  )
}

function replaced(upstream: UpstreamState, hosts: ReadonlyMap<string, Host>): UpstreamState {
  const targets = [...upstream.targets].map(([id, target]) => {
    const endpoints = target.endpoints.map((each) => ({
      ...each,
      address: hosts.get(each.address)?.address ?? each.address,
    }))
    return [id, { ...target, endpoints }] as const
  })
  return { ...upstream, targets: new Map(targets) }
}
