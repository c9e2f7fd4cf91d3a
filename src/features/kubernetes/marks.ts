/** The catalog metadata that marks synced objects. It matches Consul's sync, because filters and dashboards rely on it. */

type Meta = Readonly<Record<string, string>> | null | undefined

/** The metadata of the node and of each instance. */
export const sourceMeta = { 'external-source': 'kubernetes' } as const

export const isFromKubernetes = (meta: Meta): boolean => meta?.['external-source'] === 'kubernetes'

/** Each direction has its own lock, because different agents may be configured for each. */
export type Direction = 'register' | 'export'

export const locksFolder = 'proconsul/kubernetes/'

export const lockFolderOf = (node: string): string => `${locksFolder}${node.toLowerCase()}/`

export const lockKeyOf = (node: string, direction: Direction): string => lockFolderOf(node) + direction
