/** Reads instances from the responses of an agent. */
import { realStatus } from '../../../domain/protected-status.ts'
import { proxyKind, serviceProxy } from '../../../records/proxy.ts'
import { healthOf, isImported } from '../watch/endpoints.ts'
import type { Instance } from './facts.ts'
import { decodeReport, mayHaveStray } from '../xds/status/host-report.ts'

export interface ServiceJson {
  readonly ID: string
  readonly Service: string
  readonly Kind?: string
  readonly Port: number
  readonly Proxy?: unknown
  readonly Connect?: { readonly Native?: boolean }
  readonly Weights?: { readonly Passing: number; readonly Warning: number } | null
}

/** `GET /v1/agent/services`. */
export type LocalJson = Readonly<Record<string, ServiceJson & { readonly Datacenter: string }>>

interface RowJson {
  readonly Node: { readonly Node: string; readonly Datacenter: string }
  readonly Service: ServiceJson
  readonly Checks:
    | readonly Readonly<Record<'CheckID' | 'Name' | 'Status' | 'Output' | 'Type', string>>[]
    | null
  readonly Protected?: boolean
}

export interface RowContext {
  /** The queried agent's node. If it is unknown, an instance counts as local only if no other instance has its ID. */
  readonly node: string | undefined
  readonly local: LocalJson
  /** Returns the report tag of a live node in this datacenter. */
  readonly reportOf: ((node: string) => string | undefined) | undefined
  /** Only set for another datacenter. */
  readonly datacenter?: string
}

/** Nodes of another datacenter may have the same names. `dc` is empty for this one. */
export const rowContextIn = (here: RowContext, dc = ''): RowContext =>
  dc ? { ...here, reportOf: undefined, datacenter: dc } : here

function instanceOf(row: Omit<RowJson, 'Node'>, node: string, isLocal: boolean): Instance {
  const { Service, Checks } = row
  const { weights, isProtected } = healthOf(row)
  const checks = (Checks ?? []).map(({ CheckID, Name, Status, Output, Type }) => ({
    id: CheckID,
    name: Name,
    status: realStatus({ Status, Output }, isProtected),
    output: Output,
    isAlias: Type === 'alias',
  }))
  const [kind, proxy] = [Service.Kind ?? '', serviceProxy.fromJson(Service.Proxy)]
  const service = kind === proxyKind ? proxy.destinationServiceName : Service.Service
  return {
    node,
    id: Service.ID,
    kind,
    service,
    port: Service.Port,
    proxy,
    checks,
    weights,
    isProtected,
    isLocal,
  }
}

export function instancesOf(json: unknown, { node, local, reportOf, datacenter }: RowContext): Instance[] {
  const rows = ((json as readonly RowJson[] | null) ?? []).filter((row) => !isImported(row))
  const byId = Map.groupBy(rows, ({ Service }) => Service.ID)
  return rows.map((row) => {
    const { Node, Service } = row
    const isThisNode = node === undefined ? byId.get(Service.ID)?.length === 1 : Node.Node === node
    const isLocal = isThisNode && local[Service.ID]?.Datacenter === Node.Datacenter
    const tag = isThisNode && node !== undefined ? undefined : reportOf?.(Node.Node)
    const instance = instanceOf(row, Node.Node, isLocal)
    if (!tag) return datacenter ? { ...instance, datacenter } : instance
    return {
      ...instance,
      report: decodeReport(tag, Service.ID),
      hasStray: mayHaveStray(tag, instance.service),
    }
  })
}

/** Returns the local mesh instances, without their checks. */
export function localInstancesOf({ node = 'this host', local }: RowContext): Instance[] {
  return Object.values(local)
    .filter(({ Kind, Connect }) => Kind || Connect?.Native)
    .map((Service) => instanceOf({ Service, Checks: [] }, node, true))
}
