/** Starts the DNS server of an agent on all configured addresses. */
import type { DnsConfig } from '../config/dns.ts'
import type { Condition } from '../base/condition.ts'
import type { DeclaredName } from './declared-name.ts'
import { openBatch } from './sockets/batch.ts'
import { serveTcp } from './sockets/tcp.ts'
import { UdpHosts } from './sockets/udp-hosts.ts'
import { Responder, type DnsObserver } from './responder.ts'
import { openSource, type SourceParts } from './source.ts'

export interface DnsParts extends SourceParts {
  readonly observer?: DnsObserver | undefined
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

/** Rejects with `agent.cannot-start` if an address is in use. */
export async function startDns(parts: DnsParts, config: DnsConfig, datacenter: string): Promise<RunningDns> {
  const { hosts, port } = config
  if (port === undefined)
    return { reconfigure: () => {}, conditions: () => [], stop: () => Promise.resolve() }
  const endings: (() => void | Promise<void>)[] = []
  const stop = async (): Promise<void> => {
    for (const end of endings.toReversed()) await end()
  }
  const log = parts.log.child({ area: 'dns' })
  const source = (parts.openSource ?? openSource)(parts, config, () => responder.forget())
  endings.push(() => source.stop())
  const responder: Responder = new Responder(
    { ...parts, ...source, log, wallNowMs: Date.now },
    config,
    datacenter,
  )
  const serving = { responder, log, clock: parts.clock, batch: await openBatch(log) }
  try {
    for (const host of hosts) {
      endings.push(await serveTcp(serving, { host, port }))
      const udp = new UdpHosts(serving, { host, port })
      endings.push(() => udp.stop())
      await udp.open()
    }
  } catch (error) {
    await stop()
    throw error
  }
  const reconfigure = (next: DnsConfig): void => {
    source.reconfigure(next)
    responder.reconfigure(next)
  }
  return { stop, reconfigure, conditions: () => source.conditions() }
}
