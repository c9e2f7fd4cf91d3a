import type { Entry } from '../command.ts'

/** The commands below `kv`. */
export const kvCommands: Readonly<Record<string, Entry>> = {
  'kv get': {
    purpose: 'Print values or key names',
    load: async () => (await import('./kv-get.ts')).kvGet,
  },
  'kv put': { purpose: 'Write a value', load: async () => (await import('./kv-put.ts')).kvPut },
  'kv delete': {
    purpose: 'Delete keys',
    load: async () => (await import('./kv-delete.ts')).kvDelete,
  },
  'kv history': {
    purpose: 'Print earlier versions of a key, or restore one',
    load: async () => (await import('./kv-history.ts')).kvHistory,
  },
  'kv export': {
    purpose: 'Export keys as JSON',
    load: async () => (await import('./kv-transfer.ts')).kvExport,
  },
  'kv import': {
    purpose: 'Import keys from kv export',
    load: async () => (await import('./kv-transfer.ts')).kvImport,
  },
  'kv diff': {
    purpose: 'Compare files or keys with a prefix',
    load: async () => (await import('./kv-sync.ts')).kvDiff,
  },
  'kv sync': {
    purpose: 'Apply files or keys to a prefix, and verify the change',
    load: async () => (await import('./kv-sync.ts')).kvSync,
  },
  'kv changes': {
    purpose: 'List the changes below a prefix',
    load: async () => (await import('./kv-changes.ts')).kvChanges,
  },
  'kv revert': {
    purpose: 'Undo changes',
    load: async () => (await import('./kv-revert.ts')).kvRevert,
  },
  'kv search': {
    purpose: 'Find text in values',
    load: async () => (await import('./kv-search.ts')).kvSearch,
  },
  'kv list': {
    purpose: 'List keys with a prefix',
    load: async () => (await import('./kv-get.ts')).kvList,
  },
}
