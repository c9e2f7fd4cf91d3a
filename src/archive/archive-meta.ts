/** The files of an archive: a gzip-compressed tar file, as Consul makes it. Only the format of the state is our own. */
export const files = { meta: 'meta.json', state: 'state.bin', sums: 'SHA256SUMS' } as const

/** `meta.json`, with Consul's names. */
export interface ArchiveMeta {
  readonly Version: number
  readonly ID: string
  /** The archive contains the state after this entry of the Raft log. */
  readonly Index: number
  readonly Term: number
  /** The servers at that time. Restoring does not bring them back. */
  readonly Configuration: {
    readonly Servers: readonly { readonly Suffrage: number; readonly ID: string; readonly Address: string }[]
  }
  /** Size of `state.bin` in bytes. */
  readonly Size: number
  /** Only in Proconsul, for Consul's format: how many records of each kind the archive omits. */
  readonly Omitted?: Readonly<Record<string, number>>
  /** Likewise: the records that Consul 1.8 cannot read, each kind with the minor number of the first release that can. */
  readonly Needs?: Readonly<Record<string, number>>
}
