/** The namespaces of a server, for the few parts that cover all of them. */
import { defaultNamespace } from '../domain/namespace.ts'
import type { Stop } from '../base/stop.ts'
import type { StateReader } from '../state/index.ts'
import type { Registry } from './registry.ts'

export interface Namespaces {
  /** The registry of `default`. */
  readonly root: Registry
  /** All other registries, sorted by name. A name that is deleted and created again gets a new one. */
  others(): ReadonlyMap<string, Registry>
  /** Calls `run` when `others` may have changed. Raft is applying entries then, so `run` must not write. */
  onChange(run: () => void): Stop
  /** Also for `default`, whose limit is the quota of all together. Undefined for an unknown name. */
  usageOf(name: string): NamespaceUsage | undefined
}

export interface NamespaceUsage {
  readonly state: Pick<StateReader, 'sizes' | 'copySessions'>
  readonly usedBytes: number
  /** `Infinity` if there is none. */
  readonly limitBytes: number
}

/** The part of `Namespaces` that readers need. */
export interface OtherNamespaces {
  others(): ReadonlyMap<string, { readonly state: StateReader }>
}

export const noNamespaces: OtherNamespaces = { others: () => new Map() }

/** The state of each namespace, with `default` first. */
export function statesOf(root: StateReader, namespaces: OtherNamespaces): ReadonlyMap<string, StateReader> {
  const others = Array.from(namespaces.others(), ([name, { state }]) => [name, state] as const)
  return new Map([[defaultNamespace, root], ...others])
}
