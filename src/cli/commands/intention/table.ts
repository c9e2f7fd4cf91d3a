import type { Entry } from '../../command.ts'

/** The commands below `intention`. */
export const intentionCommands: Readonly<Record<string, Entry>> = {
  'intention create': {
    purpose: 'Allow or deny calls from one service to another',
    load: async () => (await import('./write.ts')).create,
  },
  'intention check': {
    purpose: 'Check whether one service may connect to another',
    load: async () => (await import('./read.ts')).check,
  },
  'intention get': { purpose: 'Print an intention', load: async () => (await import('./read.ts')).get },
  'intention list': { purpose: 'List intentions', load: async () => (await import('./read.ts')).list },
  'intention match': {
    purpose: 'List the intentions that match a service',
    load: async () => (await import('./read.ts')).match,
  },
  'intention delete': {
    purpose: 'Delete an intention',
    load: async () => (await import('./write.ts')).remove,
  },
}
