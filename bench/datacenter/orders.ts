/** What the benchmark tells the process that simulates the clients. */
export interface Security {
  /** The gossip key, from which agents derive their TLS certificates. */
  readonly key: string
  /** `own`: each host has a token with its node identity, whose secret is its node ID. */
  readonly tokens: 'shared' | 'own'
  /** The tokens may read the nodes with this prefix. */
  readonly nodePrefix: string
}

export interface ClientSetup {
  readonly size: number
  readonly isConsul: boolean
  /** Each host has its instances in one of these, if there are any. */
  readonly namespaces: readonly string[]
  readonly servers: readonly { readonly id: string; readonly host: string }[]
  /** With it, each host also follows two services. */
  readonly security: Security | undefined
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
export const sharedToken = '66666666-7777-8888-9999-000000000000'
/** The namespace of a host's instances; undefined for `default`. */
export const homeOf = (number: number, namespaces: readonly string[]): string | undefined =>
  namespaces[number % namespaces.length]
export const processSecretOf = (number: number): string => `process-${number}`
