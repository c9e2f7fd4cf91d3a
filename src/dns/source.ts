/** Where DNS finds the records of one namespace: in the state, in the cache, or at a server. */
import type { DnsConfig } from '../config/dns.ts'
import type { Callers } from '../ports/access.ts'
import { emptyLookup, type DenialRecorder } from '../ports/denials.ts'
import type { RegistryReader } from '../ports/registry.ts'
import type { ApiHandler } from '../ports/request.ts'
import type { Tools } from '../ports/tools.ts'
import type { Condition } from '../domain/condition.ts'
import type { DirectoryLayer } from './directory/directory.ts'
import { alwaysFresh, freshnessOf } from './directory/freshness.ts'
import { GuardedDirectory } from './directory/guarded-directory.ts'
import { RemoteDirectory } from './directory/remote-directory.ts'
import { NameRights } from './name-rights.ts'
import { StateDirectory } from './directory/state-directory.ts'
import { CombinedDirectory } from './directory/combined-directory.ts'
import type { ResponderParts } from './responder.ts'

export interface SourceParts extends Tools {
  /** The state of this agent, if it is a server. */
  readonly registry: RegistryReader | undefined
  /** Sends requests to a server. */
  readonly handler: ApiHandler
  /** Only on a client agent. */
  readonly layer?: DirectoryLayer | undefined
  /** Determines which names may be answered. Undefined while ACLs are disabled. */
  readonly access?:
    | {
        readonly callers: Callers
        readonly secret: () => string
        readonly denials?: DenialRecorder | undefined
      }
    | undefined
}

export interface Source extends Pick<ResponderParts, 'directory' | 'freshnessOf' | 'rights' | 'onMissing'> {
  /** The directory for the listener of a namespace. */
  forListener?(namespace: string): ResponderParts['directory']
  reconfigure(config: DnsConfig): void
  conditions(): readonly Condition[]
  stop(): void
}

/** After `onRightsChange`, no earlier answer may be used. */
export function openSource(parts: SourceParts, config: DnsConfig, onRightsChange: () => void): Source {
  const far = new RemoteDirectory(parts, config)
  const rights = parts.access && new NameRights({ ...parts, ...parts.access })
  rights?.onChange(() => {
    far.forget()
    onRightsChange()
  })
  return {
    ...directoryOf(parts, far, rights),
    onMissing({ label, name, namespace }) {
      if (!rights?.caller || (label !== 'service' && label !== 'node')) return
      const denial = emptyLookup(rights.caller, label, name, namespace)
      if (denial) parts.access?.denials?.note(denial, { secret: parts.access.secret() })
    },
    reconfigure: (next) => far.reconfigure(next),
    conditions: () => rights?.conditions() ?? [],
    stop: () => far.stop(),
  }
}

function directoryOf(
  { registry, layer, clock }: SourceParts,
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
