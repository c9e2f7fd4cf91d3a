import type { Metadata } from './catalog.ts'

export interface NamespaceDefinition {
  /** Up to 63 lower-case letters, digits and inner dashes. */
  readonly Name: string
  readonly Description?: string
  readonly Meta?: Metadata
  /** The limit of its size; 0 is a quarter of the cluster's quota. An update without it keeps it. */
  readonly MaxBytes?: number
  /** It cannot be deleted, and the web UI marks it. An update without it keeps it. */
  readonly Production?: boolean
  /** Proconsul accepts only empty lists. */
  readonly ACLs?: {
    readonly PolicyDefaults?: readonly { readonly ID?: string; readonly Name?: string }[]
    readonly RoleDefaults?: readonly { readonly ID?: string; readonly Name?: string }[]
  }
}

export interface Namespace extends NamespaceDefinition {
  readonly CreateIndex: number
  readonly ModifyIndex: number
  /** Only in reads with `operator:read`. */
  readonly Usage?: NamespaceUsage
}

export interface NamespaceUsage {
  readonly Bytes: number
  /** 0 if there is none. */
  readonly LimitBytes: number
  readonly Keys: number
  readonly Services: number
  readonly Instances: number
  readonly Sessions: number
  readonly Nodes: number
  /** Its peerings, and whether the other end takes services from it. Not in the list of all namespaces. */
  readonly Peers?: readonly { readonly Name: string; readonly Takes: boolean }[]
}
