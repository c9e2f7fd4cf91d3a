/** The parts of the engine's container description that the agent uses. Pure. */
import { compareText } from '../../base/order.ts'

export interface Container {
  readonly id: string
  readonly name: string
  /** From the label `proconsul.namespace`, unchecked. */
  readonly namespace?: string | undefined
  /** Changes with each restart. */
  readonly startedAt: string
  /** The labels that start with `SERVICE_`, without this prefix and in lower case. */
  readonly labels: ReadonlyMap<string, string>
  readonly variables: ReadonlyMap<string, string>
  /** Undefined without a `HEALTHCHECK`. */
  readonly health: string | undefined
  readonly usesHostNetwork: boolean
  /** A one-off container on the host's network. Only a check can tell whether its port is served. */
  readonly needsCheck: boolean
  /** The ID of the container whose network this container uses, usually its own ID. */
  readonly networkOwnerId: string
  /** Sorted by name. Without Swarm's `ingress`. */
  readonly networks: readonly Network[]
  /** Whether this is a Swarm task that publishes its ports through the routing mesh. The engine then shows no bindings. */
  readonly isInRoutingMesh: boolean
  /** Exposed and published ports. */
  readonly ports: readonly Port[]
  readonly stopSignal: number
  readonly stopTimeoutMs: number
}

export interface Network {
  readonly name: string
  /** IPv4 comes first. */
  readonly addresses: readonly string[]
  readonly gateway: string
}

export interface Port {
  readonly number: number
  readonly protocol: string
  /** The host addresses on which the port is published. */
  readonly bindings: readonly { readonly host: string; readonly port: number }[]
}

type Dictionary<T> = Readonly<Record<string, T | null>> | null

export interface NetworkSettings {
  readonly Ports?: Dictionary<readonly { readonly HostIp?: string; readonly HostPort?: string }[]>
  readonly Networks?: Dictionary<
    Partial<Readonly<Record<'IPAddress' | 'GlobalIPv6Address' | 'Gateway' | 'IPv6Gateway', string>>>
  >
}

/** The response to `GET /containers/ID/json`. */
export interface Inspection {
  readonly Id: string
  readonly Name: string
  readonly State: {
    readonly Status: string
    readonly StartedAt: string
    readonly ExitCode?: number
    readonly OOMKilled?: boolean
    readonly Health?: { readonly Status?: string } | null
  }
  readonly Config: {
    readonly Env?: readonly string[] | null
    readonly Labels?: Readonly<Record<string, string>> | null
    readonly ExposedPorts?: Dictionary<object>
    readonly StopSignal?: string | number
    readonly StopTimeout?: number | null
  }
  readonly HostConfig?: { readonly NetworkMode?: string; readonly PortBindings?: NetworkSettings['Ports'] }
  readonly NetworkSettings?: NetworkSettings | null
}

/**
 * Returns undefined if the container defines no service, or is paused, restarting or stopped.
 * `networkOwner` is the container whose network it uses.
 */
export function containerOf(inspection: Inspection, networkOwner = inspection): Container | undefined {
  return withOneOffRule(inspection, runningContainerOf(inspection, networkOwner))
}

/**
 * `docker compose run` copies the labels of a service to a container for a migration or a console, where nothing listens. As an
 * instance, it would get traffic and hide the crash of the real one. Compose publishes its ports only on request.
 */
function withOneOffRule(
  { Config, HostConfig }: Inspection,
  container: Container | undefined,
): Container | undefined {
  if (!container || Config.Labels?.['com.docker.compose.oneoff'] !== 'True') return container
  if (HostConfig?.NetworkMode === 'host') return { ...container, needsCheck: true }
  const publishesPort = Object.values(HostConfig?.PortBindings ?? {}).some((bindings) => bindings?.length)
  return publishesPort ? container : undefined
}

function runningContainerOf(inspection: Inspection, networkOwner = inspection): Container | undefined {
  const { Id, Name, State, Config } = inspection
  const labels = serviceEntries(Object.entries(Config.Labels ?? {}))
  const variables = serviceEntries((Config.Env ?? []).map(splitVariable))
  // Many applications use variables such as SERVICE_PORT for their own purposes.
  const isMeant =
    labels.size > 0 ||
    [...variables.keys()].some((key) => /^(\d+_(tcp_|udp_)?)?(name$|tags$|check_)/.test(key))
  if (State.Status !== 'running' || !isMeant) return undefined
  const usesHostNetwork = networkOwner.HostConfig?.NetworkMode === 'host'
  // A restarted network owner gets a new network, and leaves this container in the old one.
  if (!usesHostNetwork && Date.parse(networkOwner.State.StartedAt) > Date.parse(State.StartedAt))
    return undefined
  const health = State.Health?.Status
  const networks = networksOf(networkOwner.NetworkSettings)
  // Outside of Swarm, `ingress` is a name like any other.
  const isTask = networkOwner.Config.Labels?.['com.docker.swarm.task.id'] !== undefined
  const usable = networks.filter(({ name }) => !isTask || name !== 'ingress')
  return {
    id: Id,
    name: Name.replace(/^\//, ''),
    namespace: Config.Labels?.['proconsul.namespace'] || undefined,
    startedAt: State.StartedAt,
    labels,
    variables,
    health: health && health !== 'none' ? health : undefined,
    usesHostNetwork,
    needsCheck: false,
    networkOwnerId: networkOwner.Id,
    networks: usable,
    isInRoutingMesh: usable.length < networks.length,
    ports: portsOf(inspection, networkOwner),
    stopSignal: stopSignalOf(inspection),
    stopTimeoutMs: (Config.StopTimeout ?? 10) * 1_000,
  }
}

/** Reconstructs the container as it was while running. Its addresses are gone, so it gets the host's address. */
export function remainsOf(inspection: Inspection): Container | undefined {
  const published = Object.entries(inspection.HostConfig?.PortBindings ?? {}).map(([key, bindings]) => [
    key,
    (bindings ?? []).map(({ HostPort }) => ({
      HostPort: Number(HostPort) > 0 ? HostPort : key.split('/')[0],
    })),
  ])
  const remains = runningContainerOf({
    ...inspection,
    State: { ...inspection.State, Status: 'running' },
    HostConfig: { NetworkMode: 'host' },
    NetworkSettings: { Ports: Object.fromEntries(published) },
  })
  return withOneOffRule(inspection, remains)
}

/** For a container that the engine has deleted, as with `--rm`. An event has its labels, but not its ports, so 0 stands for those. */
export function remainsOfLabels(
  id: string,
  name: string,
  labels: Readonly<Record<string, string>>,
): Container | undefined {
  const Labels = Object.fromEntries(Object.entries(labels).map(([key, value]) => [key, String(value)]))
  const State = { Status: 'exited', StartedAt: '' }
  return remainsOf({ Id: id, Name: name, State, Config: { Labels, ExposedPorts: { 0: {} } } })
}

export const stopSignalOf = ({ Config }: Inspection): number =>
  signalNumber(String(Config.StopSignal || 'TERM'))

function splitVariable(text: string): readonly [string, string] {
  const at = text.indexOf('=')
  return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at + 1)]
}

function serviceEntries(entries: readonly (readonly [string, string])[]): ReadonlyMap<string, string> {
  const prefix = 'SERVICE_'
  const own = entries.filter(([key]) => key.startsWith(prefix))
  return new Map(own.map(([key, value]) => [key.slice(prefix.length).toLowerCase(), value]))
}

export function networksOf(settings: NetworkSettings | null | undefined): Network[] {
  return Object.entries(settings?.Networks ?? {})
    .map(([name, network]) => ({
      name,
      addresses: [network?.IPAddress, network?.GlobalIPv6Address].flatMap((address) => address || []),
      gateway: network?.Gateway || network?.IPv6Gateway || '',
    }))
    .filter(({ addresses }) => addresses.length > 0)
    .toSorted((a, b) => compareText(a.name, b.name))
}

function portsOf(inspection: Inspection, networkOwner: Inspection): Port[] {
  const published = networkOwner.NetworkSettings?.Ports ?? {}
  // For `expose:`, Compose 2 writes `80` beside the engine's `80/tcp`. As a second port, it would hide the bindings of the first.
  const spellings = Map.groupBy(Object.keys({ ...inspection.Config.ExposedPorts, ...published }), (key) =>
    key.includes('/') ? key : `${key}/tcp`,
  )
  return [...spellings]
    .map(([name, keys]) => {
      const [number, protocol = 'tcp'] = name.split('/')
      const bindings = keys
        .flatMap((key) => published[key] ?? [])
        .map(({ HostIp = '', HostPort }) => ({
          host: HostIp,
          port: Number(HostPort),
        }))
      return { number: Number(number), protocol, bindings: bindings.filter(({ port }) => port > 0) }
    })
    .toSorted((a, b) => a.number - b.number || compareText(a.protocol, b.protocol))
}

/** Linux's signals from 1 to 31, because the engine may run on a different OS than the agent. */
const signals =
  `HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU URG XCPU XFSZ
  VTALRM PROF WINCH IO PWR SYS`.split(/\s+/)

/** Returns NaN for an unknown name. */
export function signalNumber(text: string): number {
  const name = text.toUpperCase().replace(/^SIG/, '')
  const [, end, offset = '0'] = /^RT(MIN|MAX)([+-]\d+)?$/.exec(name) ?? []
  if (end) return (end === 'MIN' ? 34 : 64) + Number(offset)
  return signals.indexOf(name) + 1 || Number(text)
}
