/** What a scenario sees of the simulated machines, their disks and the network. */

/** Ends a fault. Faults of one kind may overlap; each ends on its own. */
export type Undo = () => void

export type Release = 'current' | '0.12.0'

/** The only release that runs beside the current one. */
export const lastRelease = '0.12.0' satisfies Release
export const lastReleaseLevel = 11

export type Signal = 'SIGKILL' | 'SIGTERM' | 'SIGINT' | 'SIGHUP' | 'SIGUSR2'

export interface Exit {
  /** Undefined if a signal or a power loss ended the process. */
  readonly code: number | undefined
  /** The stack of an exception that nothing caught. */
  readonly crash: string | undefined
}

export interface AgentProcess {
  readonly exited: Promise<Exit>
  signal(signal: Signal): void
  /** As SIGSTOP does. */
  pause(): Undo
}

export interface Disk {
  /** Each operation takes about that much longer. */
  slowDown(delayMs: number): Undo
  /** Another program takes all free space. What would need more fails with ENOSPC. */
  fill(): Undo
  /** Creates the folders too, and is durable at once. */
  write(path: string, content: string | Uint8Array): void
  exists(path: string): boolean
  /** Removes a file, or a folder with its contents. */
  remove(path: string): void
}

export interface Machine {
  /** Nothing answers at the old address after a change. Change it only while the machine is off. */
  address: string
  readonly isOn: boolean
  readonly disk: Disk
  /** Added to the wall clock. */
  clockOffsetMs: number
  /** How long the resolver takes for a name. As in libuv, only some lookups of a process run at once. */
  lookupMs: number
  /** Runs `proconsul agent FLAGS`. `onOutput` gets each line of its log. */
  startAgent(flags: readonly string[], release: Release, onOutput: (line: string) => void): AgentProcess
  /**
   * Its processes end without closing their connections, and writes that were not synced may be lost. Connections of the scenario
   * from or at its address fail at the scenario's end; the scenario's listeners are unreachable until it is on again.
   */
  powerOff(): void
  powerOn(): void
}

export interface Network {
  /** One way, between two machines. A packet takes up to twice as long. */
  latencyMs: number
  /** Drops all packets in one direction. */
  cut(from: Machine, to: Machine): Undo
  /** Drops the TCP packets between this machine and that port of all others, as a firewall does. */
  blockPort(from: Machine, port: number): Undo
  /** Drops packets of over 1,400 bytes that other machines send to this one, as a wrong MTU does. A connection stalls at the first. */
  dropLargePackets(to: Machine): Undo
  /** Puts these machines behind one link with this rate in each direction. Their TCP connections take turns on it. */
  limitBandwidth(machines: readonly Machine[], bitsPerSecond: number): Undo
  /** Drops a share of the datagrams between machines. */
  dropDatagrams(share: number): Undo
  /** What the resolvers answer. Other names do not exist. */
  readonly addressByName: Map<string, string>
}

/**
 * The scenario is one process that never dies. It uses `node:http` as usual: `localAddress` says on which machine a connection
 * starts, and `listen(port, address)` on which one a server runs. Global timers, `Date` and `Math.random` are simulated.
 */
export interface World {
  /** Since the start of the run. */
  readonly nowMs: number
  readonly network: Network
  /** A new machine that is on, with an empty disk. It may take the address of one that is off. */
  addMachine(address: string): Machine
  sleep(ms: number): Promise<void>
  /** Sends a datagram from a machine. Resolves with the answer, or with undefined after `timeoutMs`. */
  exchange(
    from: Machine,
    to: { host: string; port: number },
    bytes: Uint8Array,
    timeoutMs: number,
  ): Promise<Buffer | undefined>
}

/** A change to one file of `src/`. `find` occurs exactly once in it. */
export interface SourceEdit {
  readonly file: string
  readonly find: string
  readonly replace: string
}

/** Where the bundled agents are. Plain data, so that it can be sent to another process. */
export type Bundles = Readonly<Partial<Record<Release, string>>>

export interface Simulation {
  readonly seed: number
  readonly bundles: Bundles
  /** The run fails with `BusyLoop` if one simulated second has more events. */
  readonly eventsPerSecondMax?: number
  /** Evaluates the modules anew for each agent. That is slow, and must not change the hash. */
  readonly isolatesModules?: boolean
  /** Gets all that enters the hash. The first difference between two runs shows a leak. */
  readonly onTrace?: (entry: TraceEntry) => void
}

export type TraceKind = 'tcp' | 'udp' | 'disk' | 'log'

export type Connection = Readonly<Record<'from' | 'to', { readonly host: string; readonly port: number }>>

export interface TraceEntry {
  readonly atMs: number
  readonly process: string | undefined
  readonly kind: TraceKind
  readonly data: string | Uint8Array
  /** Only for `tcp`. */
  readonly connection: Connection | undefined
  /** Of the run so far. */
  readonly hash: number
}

export interface Result<T> {
  /** An error of the scenario, `BusyLoop`, or `NotSimulated` if any process used what the host does not simulate. */
  readonly outcome: { readonly value: T } | { readonly error: Error }
  /** Covers the time and owner of each event, and every packet, write and log line. */
  readonly hash: string
  readonly simulatedMs: number
  readonly events: number
}
