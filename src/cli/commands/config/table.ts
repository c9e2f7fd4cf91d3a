import type { Entry } from '../../command.ts'

/** The commands below `config`. */
export const configCommands: Readonly<Record<string, Entry>> = {
  'config write': {
    purpose: 'Create or replace config entries atomically',
    load: async () => (await import('./change.ts')).write,
  },
  'config read': {
    purpose: 'Print a config entry',
    load: async () => (await import('./read.ts')).read,
  },
  'config list': {
    purpose: 'List the config entries of a kind',
    load: async () => (await import('./read.ts')).list,
  },
  'config delete': {
    purpose: 'Delete config entries atomically',
    load: async () => (await import('./change.ts')).remove,
  },
}
