import type { StartAgent } from '../boot/start.ts'
import type { Program, RunningProgram } from './program.ts'

/** The commands' interface to the outside world, apart from the agent's API. */
export interface CliEnvironment {
  /** The program name as typed: `proconsul` or `consul`. */
  readonly program: string
  readonly environment: Readonly<Record<string, string | undefined>>
  /** The arguments that were not UTF-8, by their garbled text, with their bytes if the system reveals them. */
  readonly binaryArguments?: ReadonlyMap<string, Buffer | undefined>
  /** Writes data to stdout, unmodified. */
  print(data: string | Uint8Array): void
  /** Writes a line to stderr. */
  printError(line: string): void
  /** Replaces the status line, which an empty text removes. Undefined unless stderr is a terminal. */
  readonly showStatus?: ((line: string) => void) | undefined
  /** Reads standard input to its end, or until the result is longer than `bytesMax`. */
  readInput(bytesMax?: number): Promise<Buffer>
  /** Calls `take` with each line of standard input, as soon as it is complete. */
  readLines(take: (line: string) => void): void
  /** Whether to print colors. */
  readonly color: boolean
  readonly startAgent: StartAgent
  readonly recovery: Recovery
  startProgram(program: Program): RunningProgram
  /** Resolves at the next Ctrl-C or `kill`. Until this is called, those signals end the process. */
  nextStop(): Promise<'SIGINT' | 'SIGTERM'>
  /** Calls `run` at every Ctrl-C or `kill`, which then never end the process. */
  onStop(run: (name: 'SIGINT' | 'SIGTERM') => void): void
  /** After this call the signal no longer ends the process. */
  onSignal(name: NodeJS.Signals, run: () => void): void
}

/**
 * Reads and changes the data directories of stopped servers. Rejects with an error message if a directory is unusable
 * or in use.
 */
export interface Recovery {
  /** `datacenter`: undefined accepts any. */
  read(dataDir: string, datacenter: string | undefined): Promise<RaftData>
  /** Sets the Raft group for the next start of this directory's agent. */
  write(dataDir: string, servers: readonly Voter[]): Promise<void>
}

export interface Voter {
  readonly id: string
  readonly address: string
  readonly voter: boolean
}

/** The remaining data of a server: the end of its log, and the members of its Raft group. */
export interface RaftData {
  readonly dataDir: string
  readonly id: string
  readonly lastIndex: number
  readonly lastTerm: number
  /** All entries up to this index are known to be committed. */
  readonly commit: number
  readonly servers: readonly Voter[]
}
