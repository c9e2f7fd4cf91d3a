/** Starts the DNS server of an agent on all configured addresses. */
import type { DnsConfig } from '../config/dns.ts'
import type { Condition } from '../domain/condition.ts'
import { invariant } from '../base/invariant.ts'
import { alsoOnIpv6Loopback } from '../net/ipv6-loopback.ts'
import { listenerRemedy } from '../net/listener-remedy.ts'
import type { Address } from '../base/address.ts'
import type { DeclaredName } from './declared-name.ts'
import { openBatch } from './sockets/batch.ts'
import { serveTcp } from './sockets/tcp.ts'
import { UdpHosts } from './sockets/udp-hosts.ts'
import { Responder, type ResponderParts } from './responder.ts'
import { openSource, type SourceParts } from './source.ts'

export interface DnsParts extends SourceParts, Pick<ResponderParts, 'observer' | 'onRefusal'> {
  /** Further addresses, each for one namespace. */
  readonly listeners?: readonly (Address & { readonly namespace: string })[]
  /** The names that features add. */
  readonly declaredNames: readonly DeclaredName[]
  /** Replaces the source with one for all namespaces. */
  readonly openSource?: typeof openSource
}

export interface RunningDns {
  /** Applies new settings. The addresses stay the same. */
  reconfigure(config: DnsConfig): void
  conditions(): readonly Condition[]
  stop(): Promise<void>
}

interface Place extends Address {
  readonly responder: Responder
  readonly remedy?: string
}

/** Rejects with `agent.cannot-start` if an address is in use. */
export async function startDns(parts: DnsParts, config: DnsConfig, datacenter: string): Promise<RunningDns> {
  const { hosts, port } = config
  const { listeners = [] } = parts
  if (port === undefined && listeners.length === 0)
    return { reconfigure: () => {}, conditions: () => [], stop: () => Promise.resolve() }
  const endings: (() => void | Promise<void>)[] = []
  const stop = async (): Promise<void> => {
    for (const end of endings.toReversed()) await end()
  }
  const log = parts.log.child({ area: 'dns' })
  // The same name means something else at each listener, so each has its own responder and cached answers.
  const responders: Responder[] = []
  const source = (parts.openSource ?? openSource)(parts, config, () =>
    responders.forEach((each) => each.forget()),
  )
  endings.push(() => source.stop())
  parts.metrics.gauge('dns.answers', () => responders.reduce((sum, each) => sum + each.cachedAnswers, 0))
  const batch = await openBatch(log)
  const responderFor = (directory: ResponderParts['directory']): Responder => {
    const { freshnessOf, rights, onMissing } = source
    const responder = new Responder(
      { ...parts, directory, freshnessOf, rights, onMissing, log, wallNowMs: Date.now },
      config,
      datacenter,
    )
    responders.push(responder)
    return responder
  }
  const serve = async ({ responder, remedy, host, port }: Place): Promise<void> => {
    const address = { host, port }
    const serving = { responder, remedy, log, clock: parts.clock, batch }
    endings.push(await serveTcp(serving, address))
    const udp = new UdpHosts(serving, address)
    endings.push(() => udp.stop())
    await udp.open()
  }
  try {
    const ordinary = responderFor(source.directory)
    const places: Place[] =
      port === undefined ? [] : hosts.map((host) => ({ host, port, responder: ordinary }))
    for (const [namespace, own] of Map.groupBy(listeners, (each) => each.namespace)) {
      invariant(source.forListener, 'listeners have a source for all namespaces')
      const responder = responderFor(source.forListener(namespace))
      places.push(...own.map((each) => ({ ...each, responder, remedy: listenerRemedy(each) })))
    }
    for (const place of places) await serve(place)
    await alsoOnIpv6Loopback(places, serve, log)
  } catch (error) {
    await stop()
    throw error
  }
  const reconfigure = (next: DnsConfig): void => {
    source.reconfigure(next)
    for (const responder of responders) responder.reconfigure(next)
  }
  return { stop, reconfigure, conditions: () => source.conditions() }
}
