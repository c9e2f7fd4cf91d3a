/** Where the agents of a site run: as real processes, or on the simulated host. Timers and sockets need no seam, since that host replaces them. */

export interface Agent {
  readonly host: string
  readonly name: string
  /** Everything it wrote since its first start. */
  readonly output: string
  /** Only of a real process. */
  readonly pid?: number | undefined
  /** Resolves when its HTTP API answers. */
  start(): Promise<void>
  /** Resolves when the process is gone. The default is SIGKILL. */
  kill(signal?: 'SIGKILL' | 'SIGUSR2' | 'SIGTERM'): Promise<unknown>
}

export interface Machines {
  /** The first three parts of their addresses. The run can listen on, and send from, each address of the net. */
  readonly net: string
  /** The command `proconsul`. Undefined where nothing but agents can run, and those without TLS. */
  readonly program: string | undefined
  /** The same path on all of them, for data and for `writeFile`. */
  readonly folder: string
  /** Not yet started. */
  agent(host: string, name: string, flags: readonly string[]): Agent
  /** Before the agents that read it start. */
  writeFile(path: string, text: string): void
}
