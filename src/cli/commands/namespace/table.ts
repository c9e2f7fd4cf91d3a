import type { Entry } from '../../command.ts'

/** The commands below `namespace`. */
export const namespaceCommands: Readonly<Record<string, Entry>> = {
  'namespace create': {
    purpose: 'Create a namespace',
    load: async () => (await import('./change.ts')).create,
  },
  'namespace update': {
    purpose: 'Change a namespace',
    load: async () => (await import('./change.ts')).update,
  },
  'namespace write': {
    purpose: 'Create or replace a namespace from a file',
    load: async () => (await import('./change.ts')).write,
  },
  'namespace read': {
    purpose: 'Print a namespace and its usage',
    load: async () => (await import('./read.ts')).read,
  },
  'namespace list': {
    purpose: 'List the namespaces and their usage',
    load: async () => (await import('./read.ts')).list,
  },
  'namespace delete': {
    purpose: 'Delete a namespace',
    load: async () => (await import('./change.ts')).remove,
  },
}
