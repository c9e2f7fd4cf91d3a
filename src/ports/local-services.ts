/** The services and checks registered with this agent, which is the source of truth for its node. */
import type { Ending } from '../domain/ending.ts'
import type { CheckData, CheckStatus, ServiceData } from '../state/records.ts'
import type { TlsSettings } from './tls.ts'

/** How a check verifies the certificate of its target. */
export interface TlsTerms {
  /** The expected name in the certificate. If empty, that of the address. */
  readonly serverName: string
  readonly skipVerify: boolean
  /** The agent's certificate and CAs, if the configuration allows checks to use them. */
  readonly own?: TlsSettings | undefined
}

/** For checks that the agent runs periodically. */
interface Timing {
  readonly intervalMs: number
  readonly timeoutMs: number
  /** The check connects only to addresses that this accepts, and never through a proxy. */
  readonly guard?: AddressGuard
}

/** Whether a check may connect to an IP address. */
export type AddressGuard = (address: string) => boolean

/** What a check does. Addresses have the form `host:port`, and `tls` is undefined for plain text. */
export type CheckAction =
  | { readonly kind: 'ttl'; readonly ttlMs: number }
  | (Timing & {
      readonly kind: 'http'
      readonly url: string
      readonly method: string
      readonly headers: Readonly<Record<string, readonly string[]>>
      readonly body: string
      readonly followsRedirects: boolean
      /** These statuses pass instead of 2xx. */
      readonly passingStatuses?: readonly number[]
      /** The check only passes if the body of the response contains this text. */
      readonly bodyContains?: string
      readonly tls: TlsTerms
    })
  | (Timing & { readonly kind: 'tcp'; readonly address: string; readonly tls?: TlsTerms | undefined })
  | (Timing & { readonly kind: 'udp'; readonly address: string })
  /** `address` may end in `/service`. */
  | (Timing & { readonly kind: 'grpc'; readonly address: string; readonly tls?: TlsTerms | undefined })
  | (Timing & { readonly kind: 'h2ping'; readonly address: string; readonly tls?: TlsTerms | undefined })
  /** Exit code 0 is passing, 1 warning, anything else critical. */
  | (Timing & { readonly kind: 'script'; readonly args: readonly string[] })
  | (Timing & { readonly kind: 'docker'; readonly container: string; readonly args: readonly string[] })
  | (Timing & { readonly kind: 'os_service'; readonly name: string })
  /**
   * Copies the health of another service. An empty `node` means this
   * agent, and an empty `service` the node itself.
   */
  | { readonly kind: 'alias'; readonly node: string; readonly service: string }

/** How results determine the status in the catalog. */
export interface CheckRules {
  /** Number of consecutive results required. 0 means 1. */
  readonly successBeforePassing: number
  readonly failuresBeforeWarning: number
  readonly failuresBeforeCritical: number
  /** 0 means the maximum that the agent allows. */
  readonly outputBytesMax: number
  /** Deregister the service after it was critical for this long. Undefined means never. */
  readonly deregisterCriticalAfterMs: number | undefined
}

export interface CheckDefinition extends CheckRules {
  /** If empty, it is derived from the name, or `service:<id>` (`service:<id>:<n>` if there are several). */
  readonly id: string
  readonly name: string
  readonly notes: string
  readonly serviceId: string
  /** `critical` unless configured otherwise. */
  readonly status: CheckStatus
  readonly action: CheckAction
  /** Secret of the token for registering the check. Only used in configuration files, as in Consul. */
  readonly token?: string
}

export interface ServiceRegistration {
  readonly service: ServiceData
  readonly checks: readonly CheckDefinition[]
  /** Secret of the token to register it with. As in Consul, it counts only in configuration files and for sidecars. */
  readonly token?: string | undefined
  /** A second service. The agent assigns its port and its checks, unless it has its own. */
  readonly sidecar?: ServiceRegistration | undefined
}

/**
 * If several checks have the same ID, the first applicable result is returned. `renewed` means that only the TTL was restarted, which the
 * catalog need not know.
 */
export const updateOutcomes = ['updated', 'renewed', 'not-ttl', 'unknown'] as const
export type UpdateOutcome = (typeof updateOutcomes)[number]

/** What one run of a check found. */
export type RunResult = Pick<CheckData, 'status' | 'output'>

/** What the mesh has done with the services of an agent. */
export interface ProxyProgress {
  /** By ID: why a proxy lacks its defaults so far. */
  readonly incomplete: ReadonlyMap<string, string>
  /** The port at which a proxy exposes a check, or 0. */
  exposedPort(checkId: string): number
}

/** An instance that was deregistered because its TTL had expired. Both methods resolve when the change is on disk; on an agent, it takes effect at once. */
export interface RestorableInstance {
  /** The instance, and its sidecar if it has one. */
  readonly services: readonly [ServiceData, ...ServiceData[]]
  readonly checkIds: readonly string[]
  /** Where the instance was. Empty if that is this agent's address. */
  readonly address: string
  /** Without a secret, the registration keeps its token. */
  restore(secret: string | undefined): Promise<void>
  forget(): Promise<void>
}

export interface LocalAgent {
  services(): ReadonlyMap<string, ServiceData>
  checks(): ReadonlyMap<string, CheckData>
  /**
   * Calls `run` after every change of a service, but not of its checks.
   * The returned function removes the listener.
   */
  onServicesChanged(run: () => void): () => void
  /**
   * Adds or replaces a service, and adds its checks. Existing checks keep their status.
   * With `replaceChecks`, checks that are not in the list are removed. Like all changes
   * here, it resolves when the change is `settled`.
   */
  registerService(
    service: ServiceData,
    checks: readonly CheckDefinition[],
    replaceChecks: boolean,
    token?: string,
    sidecar?: ServiceRegistration,
  ): Promise<void>
  /** Only an agent has this. */
  readonly table?: ProxyProgress
  /** Only an agent has this. A heartbeat offers its token as a replacement for a registration's rejected token. */
  offerToken?(check: CheckData, secret: string): void
  /** Only an agent has this. Whether it writes the check to the catalog with this token. */
  isTokenOf?(check: CheckData, secret: string): boolean
  /** Finds removed instances by their own ID, or by that of the check whose TTL expired. */
  restorable?(kind: 'service' | 'check', id: string): readonly RestorableInstance[]
  /** Also removes its sidecar. Resolves with false if the service does not exist. The health history shows `ending`. */
  deregisterService(id: string, ending?: Ending): Promise<boolean>
  registerCheck(check: CheckDefinition, token?: string): Promise<void>
  deregisterCheck(id: string): Promise<boolean>
  /** Returns the checks that an update for `id` affects. */
  checksForUpdate(id: string): readonly CheckData[]
  /**
   * Why the catalog rejects registrations, by names such as `service web` and
   * `check web-up`: their tokens lack a permission.
   */
  denials(): ReadonlyMap<string, string>
  /** Sets the status of a TTL check, for all services that registered one with this ID, or just for those listed in `only`. */
  updateCheck(id: string, status: CheckStatus, output: string, only?: readonly string[]): UpdateOutcome
  /**
   * Runs a check ahead of its interval, and resolves when the result is `settled`. Resolves with undefined if the check
   * probes nothing, or is removed or replaced in the meantime.
   */
  runCheck(id: string): Promise<RunResult | undefined>
  /**
   * An undefined `reason` ends maintenance. An undefined `serviceId` means the whole node, for which `token` stands in if the agent's is rejected.
   * Resolves with false if the service does not exist.
   */
  setMaintenance(serviceId: string | undefined, reason: string | undefined, token?: string): Promise<boolean>
  /**
   * Resolves when all changes so far are on disk and in the catalog. If the cluster does not respond, it resolves after a short wait, and
   * the catalog is updated later. Await it after `updateCheck`, before replying.
   */
  settled(): Promise<void>
  /**
   * Call it right after a registration. Resolves when the catalog has accepted or rejected it, however long that takes.
   * Never resolves if the service is removed first, or if this is called again for it.
   */
  listed(serviceId: string): Promise<void>
}

/** What requests about individual services and checks need. It cannot list them, so the cluster can implement it too. */
export interface ServiceOwner extends Omit<LocalAgent, 'services' | 'checks' | 'denials' | 'listed'> {
  services(): Pick<ReadonlyMap<string, ServiceData>, 'get'>
  checks(): Pick<ReadonlyMap<string, CheckData>, 'get'>
}
