/** Starts the DNS server of an agent on all configured addresses. */
import type { DnsConfig } from '../config/dns.ts'
import type { Callers } from '../ports/access.ts'
import type { RegistryReader } from '../ports/registry.ts'
import type { ApiHandler } from '../ports/request.ts'
import type { Tools } from '../ports/tools.ts'
import type { Condition } from '../base/condition.ts'
import type { DeclaredName } from './declared-name.ts'
import { openBatch } from './sockets/batch.ts'
import type { DirectoryLayer } from './directory/directory.ts'
import { alwaysFresh, freshnessOf } from './directory/freshness.ts'
import { GuardedDirectory } from './directory/guarded-directory.ts'
import { RemoteDirectory } from './directory/remote-directory.ts'
import { NameRights } from './name-rights.ts'
import { Responder, type DnsObserver, type ResponderParts } from './responder.ts'
import { StateDirectory } from './directory/state-directory.ts'
import { serveTcp } from './sockets/tcp.ts'
import { UdpHosts } from './sockets/udp-hosts.ts'
import { CombinedDirectory } from './directory/combined-directory.ts'

export interface DnsParts extends Tools {
  /** The state of this agent, if it is a server. */
  readonly registry: RegistryReader | undefined
  /** Sends requests to a server. */
  readonly handler: ApiHandler
  /** Only on a client agent. */
  readonly layer?: DirectoryLayer | undefined
  readonly observer?: DnsObserver | undefined
  /** The names that features add. */
  readonly declaredNames: readonly DeclaredName[]
  /** Determines which names may be answered. Undefined while ACLs are disabled. */
  readonly access?: { readonly callers: Callers; readonly secret: () => string } | undefined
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
  const far = new RemoteDirectory(parts, config)
  endings.push(() => far.stop())
  const rights = parts.access && new NameRights({ ...parts, ...parts.access })
  const responder = new Responder(
    { ...parts, ...source(parts, far, rights), log, wallNowMs: Date.now },
    config,
    datacenter,
  )
  rights?.onChange(() => {
    far.forget()
    responder.forget()
  })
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
    far.reconfigure(next)
    responder.reconfigure(next)
  }
  return { stop, reconfigure, conditions: () => rights?.conditions() ?? [] }
}

function source(
  { registry, layer, clock }: DnsParts,
  far: RemoteDirectory,
  rights: NameRights | undefined,
): Pick<ResponderParts, 'directory' | 'freshnessOf' | 'rights'> {
  if (layer) {
    const directory = layer(far, rights && (() => rights.authorizer))
    // The layer knows the permissions from disk, so queries need not wait for a server to resolve them.
    const unawaited = rights && { refresh: (nowMs?: number) => rights.refresh(nowMs), pending: undefined }
    return { directory, freshnessOf: () => alwaysFresh, rights: unawaited }
  }
  if (!registry) return { directory: far, freshnessOf: () => alwaysFresh, rights }
  const all = new StateDirectory(registry.state, clock)
  const near = rights ? new GuardedDirectory(all, () => rights.authorizer) : all
  const isComplete = (): boolean => registry.isCaughtUp() && (rights?.isKnown ?? true)
  return {
    directory: new CombinedDirectory(near, far, isComplete),
    freshnessOf: (settings) => freshnessOf(registry, clock, settings),
    rights,
  }
}
