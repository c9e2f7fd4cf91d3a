/** What the benchmark tells the process that simulates the clients. */
export interface ClientSetup {
  readonly size: number
  readonly isConsul: boolean
  /** Each host has its instances in one of these, if there are any. */
  readonly namespaces: readonly string[]
  readonly servers: readonly { readonly id: string; readonly host: string }[]
  /** With these, the clients also use TLS and keep a cache. */
  readonly secrets: { readonly key: string; readonly token: string } | undefined
}

export type Order =
  | { readonly kind: 'start' | 'stop'; readonly number: number }
  | { readonly kind: 'sync'; readonly number: number; readonly namespace: string }
  | { readonly kind: 'servers'; readonly alive: readonly string[] }
  | { readonly kind: 'new-leader' }

export interface Client {
  /** Gossip has told the client which servers are alive. */
  knowServers(hosts: readonly string[]): void
  noteNewLeader(): void
  /** The namespace is empty for `default`. */
  syncOnRequest(namespace: string): void
  stop(): void
}

export const instancesPerHost = 3
export const processSecretOf = (number: number): string => `process-${number}`
