/** An instance of a service, ready to connect to. */
import type { HealthEntry, Metadata, Status } from '../records/catalog.ts'

export interface Instance {
  readonly id: string
  readonly service: string
  readonly node: string
  readonly datacenter: string
  /** The peer that it is imported from, if any. */
  readonly peer?: string
  /** An IP address or a host name. */
  readonly address: string
  readonly port: number
  /** Its named ports, if it has any. */
  readonly ports?: Readonly<Record<string, number>>
  /** `address:port`, with an IPv6 address in brackets. */
  readonly host: string
  readonly tags: readonly string[]
  readonly meta: Metadata
  readonly status: Status
  /** The instance stays in use regardless of its status, because most of its service failed simultaneously. */
  readonly isProtected?: true
  /** The instance's share of requests, relative to the other instances. */
  readonly weight: number
  /** The availability zone of the instance or of its node; empty if unknown. */
  readonly zone: string
}

export const isUsable = ({ status, isProtected }: Instance): boolean =>
  status !== 'critical' || isProtected === true

export function instanceOf({ Node, Service, Checks, Protected }: HealthEntry): Instance {
  const status = worstOf(Checks.map((check) => (Protected ? realStatusOf(check) : check.Status)))
  const address = Service.Address || Node.Address
  const meta = Service.Meta ?? {}
  const weights = Service.Weights as HealthEntry['Service']['Weights'] | undefined
  return {
    id: Service.ID,
    service: Service.Service,
    node: Node.Node,
    datacenter: Node.Datacenter,
    ...(Service.PeerName && { peer: Service.PeerName }),
    address,
    port: Service.Port,
    ...(Service.Ports && { ports: Object.fromEntries(Service.Ports.map(({ Name, Port }) => [Name, Port])) }),
    host: hostOf(address, Service.Port),
    tags: Service.Tags ?? [],
    meta,
    status,
    ...(Protected && { isProtected: true }),
    weight: (status === 'warning' && !Protected ? weights?.Warning : weights?.Passing) ?? 1,
    zone: Service.Locality?.Zone || meta['zone'] || Node.Meta?.['zone'] || '',
  }
}

/** Returns the instance with the port of this name as its `port`, or undefined if it has none. */
export function atPort(instance: Instance, name: string): Instance | undefined {
  const { ports = {}, address } = instance
  const port = Object.hasOwn(ports, name) ? ports[name] : undefined
  return port === undefined ? undefined : { ...instance, port, host: hostOf(address, port) }
}

function hostOf(address: string, port: number): string {
  return `${address.includes(':') ? `[${address}]` : address}:${port}`
}

/** `passing` and `protect-status` show a better status for a protected instance, and put the real one in the output. */
function realStatusOf({ Status, Output }: HealthEntry['Checks'][number]): Status {
  const real = /^Protected against mass failure, but (warning|critical)/.exec(Output)?.[1]
  return Status === 'critical' ? Status : ((real as Status | undefined) ?? Status)
}

function worstOf(all: readonly Status[]): Status {
  return (['critical', 'warning'] as const).find((status) => all.includes(status)) ?? 'passing'
}
