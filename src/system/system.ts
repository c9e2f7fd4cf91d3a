/** The differences between Windows and other systems. Code uses `system`, and tests inject the implementation that they need. */
import type { ChildProcess, SpawnOptions } from 'node:child_process'
import type { NetworkInterfaceInfo } from 'node:os'
import type { IdleAddress } from './idle-addresses.ts'
import { posix } from './posix.ts'
import { windows } from './windows.ts'

export type Environment = Readonly<Record<string, string | undefined>>
export type StopSignal = 'SIGINT' | 'SIGTERM'

/** A program and its arguments. */
export type Argv = readonly [command: string, ...args: string[]]

export interface Programs {
  /** Returns the program that runs a line in the shell. */
  shell(line: string, environment: Environment): Argv
  /** The shell runs a file with this name as a script. */
  readonly scriptName: string
  /** Returns the program that shows a web page to the user, unless the session has no screen. */
  browser(url: string, environment: Environment): Argv | undefined
  /** With `detached`, the program and its descendants form a process group. Throws if it cannot pass the arguments. */
  spawn(argv: Argv, options: SpawnOptions): ChildProcess
  /** Windows cannot signal other processes, so there this terminates the whole process tree. */
  signal(child: ChildProcess, name: NodeJS.Signals, target: 'process' | 'group'): void
}

export interface Files {
  readonly syncsFolders: boolean
  /** Repeats a rename for a moment while another program, such as a virus scanner, has the file open. */
  retryWhileOpen(rename: () => Promise<void>): Promise<void>
  retryWhileOpenSync(rename: () => void): void
  /** Where file modes have no effect, this denies other users access to a directory and its future contents. */
  restrictFolder(path: string): void
  /** Where file modes have no effect, this creates an empty file at `path` that other users cannot read. */
  preparePrivateFile(path: string): void
  /** Returns the directory for per-user application settings. */
  configFolder(environment: Environment, home: string): string
}

export interface Network {
  /** The options that let our wildcard and single-address UDP sockets share a port. Undefined if no option is safe. */
  readonly udpSharing: { readonly reusePort?: true; readonly reuseAddr?: true } | undefined
  /** Returns the interface with the default route, or undefined if that is unknown. */
  defaultRoute(interfaces: NodeJS.Dict<NetworkInterfaceInfo[]>): string | undefined
  flagsOf(name: string, address: NetworkInterfaceInfo): string[]
  /** Only Linux reports it. */
  mtuOf?(name: string): number | undefined
  /** Those of interfaces without a carrier, which Node.js omits. Only Linux reports them. */
  idleAddresses?(): readonly (IdleAddress & { readonly flags: readonly string[] })[]
}

export interface ServiceState {
  readonly status: 'passing' | 'warning' | 'critical'
  readonly text: string
}

export interface ServiceManager {
  /** The name of its program, for messages. */
  readonly name: string
  query(service: string): Argv
  stateIn(output: string, exitCode: number | undefined): ServiceState
}

export interface System {
  readonly programs: Programs
  readonly files: Files
  readonly network: Network
  readonly services: ServiceManager
  /** The signals that ask a process to stop, and what each of them means. */
  readonly stopSignals: Readonly<Partial<Record<NodeJS.Signals, StopSignal>>>
  /** The reason and the remedy for each unsupported feature. */
  readonly unsupported: Readonly<
    Partial<Record<'syslog' | 'unixSockets' | 'completion' | 'httpThreads', string>>
  >
}

export const system: System = process.platform === 'win32' ? windows() : posix
