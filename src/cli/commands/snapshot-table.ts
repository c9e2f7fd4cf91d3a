import type { Entry } from '../command.ts'

/** The commands below `snapshot`. */
export const snapshotCommands: Readonly<Record<string, Entry>> = {
  'snapshot save': {
    purpose: 'Save the state of the cluster to a file',
    load: async () => (await import('./snapshot.ts')).save,
  },
  'snapshot restore': {
    purpose: 'Restore the state of the cluster from a file',
    load: async () => (await import('./snapshot.ts')).restore,
  },
  'snapshot inspect': {
    purpose: 'Summarise a saved snapshot',
    load: async () => (await import('./snapshot-inspect.ts')).inspect,
  },
  'snapshot decode': {
    purpose: 'Print every record of a saved snapshot',
    load: async () => (await import('./snapshot-inspect.ts')).decode,
  },
  'snapshot agent': {
    purpose: 'Take backups at an interval',
    load: async () => (await import('./snapshot-agent.ts')).snapshotAgent,
  },
}
