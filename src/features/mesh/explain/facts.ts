/** The known facts about the path from one service to another, and the findings that an explanation reports. */
import type { Health } from '../../../domain/traffic.ts'
import type { ServiceProxy } from '../../../records/proxy.ts'
import type { BoundGateway } from '../api-gateway/bound.ts'
import type { HeldLeaf, Roots } from '../ca/records.ts'
import type { GatewayService } from '../catalog/gateway-service.ts'
import type { Chain } from '../chain/chain.ts'
import type { EntryOf } from '../entries/entry.ts'
import type { AllowedService } from '../intentions/allowed.ts'
import type { DefaultPolicy, Intention } from '../intentions/intention.ts'
import type { Stream } from '../xds/status/running.ts'
import type { HostReport } from '../xds/status/host-report.ts'

/** A response from the agent, or the reason why there is none. A partial list omits what the token may not read. */
export type Fact<T> =
  | { readonly value: T; readonly isPartial: boolean }
  | { readonly problem: string; readonly isDenied?: boolean; readonly code?: string | undefined }

export const valueOf = <T>(fact: Fact<T> | undefined): T | undefined =>
  fact && 'value' in fact ? fact.value : undefined

export interface Request {
  readonly method: string
  readonly path: string
  /** The query string, without the `?`. */
  readonly query: string
  /** Keyed by lower-case header name. */
  readonly headers: Readonly<Record<string, string>>
}

export interface Question {
  readonly source: string
  readonly destination: string
  /** Without a request, the question is about all calls. */
  readonly request?: Request | undefined
}

export interface Check {
  readonly id: string
  readonly name: string
  readonly status: string
  readonly output: string
  readonly isAlias?: boolean
}

export interface Instance {
  readonly node: string
  readonly id: string
  /** Empty for a plain or a native instance. */
  readonly kind: string
  /** A sidecar's destination service, or else the instance's own name, as registered. */
  readonly service: string
  readonly port: number
  readonly proxy: ServiceProxy
  readonly checks: readonly Check[]
  readonly weights: Health['weights']
  readonly isProtected: boolean
  /** Whether it is registered with the agent that was queried. */
  readonly isLocal: boolean
  /** Only set for another datacenter. */
  readonly datacenter?: string
  /** What the instance's agent reports about it, if that is another agent in this datacenter. */
  readonly report?: HostReport | undefined
  /** Whether that report lists an unregistered Envoy that runs for the instance's service. */
  readonly hasStray?: boolean
  /** Only for a transparent sidecar of the source: the destination, if it is among the services that it may call. */
  readonly allowed?: Fact<AllowedService | undefined>
}

export type Instances = Fact<readonly Instance[]>

export interface CallerFacts {
  /** The proxies and native instances of the source. */
  readonly inMesh: Instances
  /** The instances that have the source's name, which may be gateways. */
  readonly named: Instances
  /** Only set for an API gateway. */
  readonly bound?: Fact<BoundGateway> | undefined
  /** Only set for an ingress gateway. */
  readonly links?: Fact<readonly GatewayService[]> | undefined
  readonly entry?: Fact<EntryOf<'ingress-gateway'> | undefined> | undefined
}

/** How terminating gateways represent a service. */
export interface GatewayFacts {
  /** Keyed by the name of the gateway. */
  readonly links: ReadonlyMap<string, Fact<readonly GatewayService[]>>
  readonly protocol: Fact<string>
}

export interface TargetFacts {
  /** The proxies, native instances and gateways that the target selects. */
  readonly selected: Instances
  /** The instances of the whole service, if a subset selects none. */
  readonly unfiltered?: Instances | undefined
  /** The service's own instances, if nothing is selected or a gateway represents them. */
  readonly plain?: Instances | undefined
  /** All of the service's own instances, if a sidecar has no alias check that reflects their health. */
  readonly applications?: Instances | undefined
  readonly gateways?: GatewayFacts | undefined
  /** Only set for another datacenter. */
  readonly roots?: Fact<Roots> | undefined
  /** No server in the target's datacenter is responding, so the other facts are missing or cached. */
  readonly isSilent?: boolean
  /** The default policy is undefined with Consul agents, which do not report it. */
  readonly intentions: Fact<{
    readonly list: readonly Intention[]
    readonly policy: DefaultPolicy | undefined
  }>
}

export interface MeshGatewayFacts {
  /** The callers' datacenter. */
  readonly datacenter: string
  readonly areModesOn: Fact<boolean>
  /** Keyed by datacenter. A missing key means that it was not read. */
  readonly instances: ReadonlyMap<string, Instances>
}

export interface AgentFacts {
  readonly node: string
  readonly isServer: boolean
  /** The DNS domain. */
  readonly domain: string
  /** The agent setting that decides calls without an intention, if one is set. */
  readonly policySetting: string | undefined
}

export interface Facts {
  readonly question: Question
  readonly nowMs: number
  readonly agent: Fact<AgentFacts>
  readonly caller: CallerFacts
  /** The proxies and native instances that are registered with this agent. */
  readonly local: readonly Instance[]
  /** Keyed by request path, which includes an upstream's overrides. A missing key means that it was not read. */
  readonly chains: ReadonlyMap<string, Fact<Chain>>
  /** Keyed by target ID. A missing key means that it was not read. */
  readonly targets: ReadonlyMap<string, TargetFacts>
  /** Only set if a gateway mode applies to a target in another datacenter. */
  readonly meshGateways?: MeshGatewayFacts | undefined
  readonly roots: Fact<Roots>
  readonly leaves: Fact<readonly HeldLeaf[]>
  readonly streams: Fact<readonly Stream[]>
  /** The other nodes on which an Envoy may run for the source without its registration. */
  readonly strayNodes: readonly string[]
  readonly mesh: Fact<EntryOf<'mesh'> | undefined>
  /** The age of the oldest response that no leader confirmed, or undefined if all were confirmed. */
  readonly unconfirmedMs: number | undefined
}

/** `partly`: some calls fail. `unknown`: undetermined, and may change the verdict. `unchecked`: the verdict assumes it. */
export type Status = 'ok' | 'warning' | 'partly' | 'failed' | 'unknown' | 'unchecked'

/** The topics, in the order in which an explanation lists them. */
export const topics = [
  'caller',
  'route',
  'instances',
  'intention',
  'protocol',
  'limits',
  'certificates',
  'tls',
  'envoy',
  'servers',
  'elsewhere',
] as const

export interface Finding {
  readonly topic: (typeof topics)[number]
  readonly status: Status
  readonly message: string
  readonly remedy?: string | undefined
}

/** Returns a factory for findings about one topic. */
export const about =
  (topic: Finding['topic']) =>
  (status: Status, message: string, remedy?: string): Finding => ({ topic, status, message, remedy })
