/** What the benchmark tells the process that simulates the clients. */
export interface ClientSetup {
  readonly size: number
  readonly isConsul: boolean
  readonly servers: readonly { readonly id: string; readonly host: string }[]
  /** With these, the clients also use TLS and keep a cache. */
  readonly secrets: { readonly key: string; readonly token: string } | undefined
}

export type Order =
  | { readonly kind: 'start' | 'stop' | 'sync'; readonly number: number }
  | { readonly kind: 'servers'; readonly alive: readonly string[] }
  | { readonly kind: 'new-leader' }

export interface Client {
  /** Gossip has told the client which servers are alive. */
  knowServers(hosts: readonly string[]): void
  noteNewLeader(): void
  syncOnRequest(): void
  stop(): void
}

export const instancesPerHost = 3
export const processSecretOf = (number: number): string => `process-${number}`
