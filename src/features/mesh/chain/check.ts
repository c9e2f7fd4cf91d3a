/** Validation across config entries. It runs inside the log command, so two writes cannot race. Pure. */
import { foldCase } from '../../../state/topics.ts'
import { entryLabel, type ChangedEntry, type ConfigEntry, type Entries } from '../entries/entry.ts'
import type { IngressGateway } from '../entries/kinds/ingress-gateway.ts'
import { isHttpLike, type Chain } from './chain.ts'
import { compileChain } from './compile.ts'
import { toService } from '../entries/references.ts'
import { protocolIn } from './resolve-defaults.ts'
import { ChainError } from './targets.ts'

/** The step limit for all chains that one write touches. Every server is blocked while it compiles them. */
export const checkStepsMax = 500_000

/** Returns why the entries are inconsistent, or undefined. `entries` already includes all changes. */
export function checkEntries(entries: Entries, changed: readonly ChangedEntry[]): string | undefined {
  try {
    for (const change of changed) {
      checkGatewayName(entries, change)
      checkPermissive(entries, change)
    }
    checkChains(entries, changed)
    return undefined
  } catch (error) {
    if (error instanceof ChainError) return error.message
    throw error
  }
}

function checkGatewayName(entries: Entries, { kind, name, before, after }: ChangedEntry): void {
  if (before || !after || (kind !== 'ingress-gateway' && kind !== 'terminating-gateway')) return
  const other = kind === 'ingress-gateway' ? 'terminating-gateway' : 'ingress-gateway'
  if (!entries.get(other, name)) return
  throw new ChainError(
    `cannot create a "${kind}" config entry with name "${name}", a "${other}" config entry with that name already ` +
      `exists; choose another name, or delete ${other}/${name}`,
  )
}

function checkPermissive(entries: Entries, change: ChangedEntry): void {
  const isPermissive = (entry: ConfigEntry | undefined): boolean =>
    entry !== undefined && 'mutualTlsMode' in entry && entry.mutualTlsMode === 'permissive'
  if (!isPermissive(change.after) || isPermissive(change.before)) return
  if (entries.get('mesh', 'mesh')?.allowEnablingPermissiveMutualTls) return
  throw new ChainError(
    `cannot set MutualTLSMode=permissive in ${entryLabel(change)} because AllowEnablingPermissiveMutualTLS=false ` +
      'in the mesh config entry; set it to true there',
  )
}

function checkChains(entries: Entries, changed: readonly ChangedEntry[]): void {
  const chainOf = chainsIn(entries)
  const { services, gateways } = concernedBy(entries, changed)
  for (const service of services) checkIntentions(entries, chainOf(service))
  for (const { after } of changed) {
    if (after?.kind === 'service-intentions' && needsHttp(after))
      checkIntentions(entries, chainOf(after.name))
    if (after?.kind === 'ingress-gateway') checkListeners(after, { chainOf, isWritten: true })
  }
  for (const gateway of gateways) checkListeners(gateway, { chainOf, isWritten: false })
}

/** The parts of a chain that validation needs. */
interface Outline extends Pick<Chain, 'serviceName' | 'protocol'> {
  readonly startsWithResolver: boolean
}

/** Compiles each chain once. No error depends on the datacenter or the trust domain. */
function chainsIn(entries: Entries): (service: string) => Outline {
  const known = new Map<string, Outline>()
  let steps = 0
  const onSteps = (count: number): void => {
    steps += count
    if (steps <= checkStepsMax) return
    throw new ChainError(
      `this write touches ${known.size + 1} or more discovery chains with more than ${checkStepsMax} routes, splits ` +
        'and targets in all; write fewer entries at once, or first simplify the entries that lead to these services',
    )
  }
  const compile = (service: string): Outline => {
    const { protocol, startNode } = compileChain(
      entries,
      { service, datacenter: 'dc1', trustDomain: '' },
      onSteps,
    )
    return { serviceName: service, protocol, startsWithResolver: startNode.startsWith('resolver:') }
  }
  return (service) => known.getOrInsertComputed(service, compile)
}

/** The services whose chains the changes may alter, and the ingress gateways that lead to them. */
function concernedBy(
  entries: Entries,
  changed: readonly ChangedEntry[],
): { readonly services: readonly string[]; readonly gateways: ReadonlySet<IngressGateway> } {
  const services = new Map<string, string>()
  const gateways = new Set<IngressGateway>()
  /** Services that other chains may pass through. No chain passes through another service's router. */
  const passed = new Set<string>()
  const add = ({ kind, name }: Pick<ConfigEntry, 'kind' | 'name'>): void => {
    services.set(foldCase(name), name)
    if (kind !== 'service-router') passed.add(foldCase(name))
  }
  for (const change of changed.filter(shapesChains)) {
    if (change.kind !== 'proxy-defaults') add(change)
    else {
      for (const kind of chainKinds) for (const entry of entries.list(kind)) add(entry)
      for (const entry of entries.list('service-intentions').filter(needsHttp)) add(entry)
      for (const gateway of entries.list('ingress-gateway')) gateways.add(gateway)
    }
  }
  // The set grows while the loop runs.
  for (const service of passed) {
    for (const entry of entries.referring(toService(service)))
      if (entry.kind !== 'ingress-gateway') add(entry)
  }
  for (const service of services.keys()) {
    for (const entry of entries.referring(toService(service)))
      if (entry.kind === 'ingress-gateway') gateways.add(entry)
  }
  return { services: [...services.values()], gateways }
}

const chainKinds = ['service-router', 'service-splitter', 'service-resolver'] as const

function shapesChains({ kind, before, after }: ChangedEntry): boolean {
  return chainKinds.some((each) => each === kind) || effectOfDefaults(before) !== effectOfDefaults(after)
}

/** The parts of a defaults entry that can make a chain invalid. */
function effectOfDefaults(entry: ConfigEntry | undefined): string {
  if (entry?.kind === 'proxy-defaults') return protocolIn(entry.config)
  return entry?.kind === 'service-defaults'
    ? (entry.protocol || 'tcp') + (entry.externalSni && ' external')
    : ''
}

function needsHttp(entry: ConfigEntry | undefined): boolean {
  return (
    entry?.kind === 'service-intentions' && entry.sources.some(({ permissions }) => permissions.length > 0)
  )
}

function checkIntentions(entries: Entries, { serviceName: name, protocol }: Outline): void {
  if (isHttpLike(protocol) || !needsHttp(entries.get('service-intentions', name))) return
  throw new ChainError(
    `service "${name}" has protocol "${protocol}", which is incompatible with L7 intentions permissions; set Protocol ` +
      `in service-defaults/${name} to http, http2 or grpc, or remove the Permissions from service-intentions/${name}`,
  )
}

interface ListenerCheck {
  readonly chainOf: (service: string) => Outline
  /** The write changes the gateway itself. */
  readonly isWritten: boolean
}

/** A service behind a TCP listener may change to HTTP, as long as it has no router or splitter, which TCP would skip. */
function checkListeners(gateway: IngressGateway, { chainOf, isWritten }: ListenerCheck): void {
  for (const { port, protocol: expected, services } of gateway.listeners) {
    for (const { name } of services.filter((service) => service.name !== '*')) {
      const { protocol, startsWithResolver } = chainOf(name)
      if (protocol === expected || (!isWritten && expected === 'tcp' && startsWithResolver)) continue
      throw new ChainError(
        `service "${name}" has protocol "${protocol}", which does not match ` +
          `defined listener protocol "${expected}" on port ${port} of ${entryLabel(gateway)}; give the listener and ` +
          `service-defaults/${name} the same Protocol`,
      )
    }
  }
}
