import type { Entry } from '../../command.ts'

/** The commands for a cluster that is secured by a cluster key. */
export const enrolmentCommands: Readonly<Record<string, Entry>> = {
  'invite create': {
    purpose: 'Create an invitation, with which hosts enrol',
    load: async () => (await import('./invite.ts')).create,
  },
  'invite list': {
    purpose: 'List the invitations',
    load: async () => (await import('./invite.ts')).list,
  },
  'invite revoke': {
    purpose: 'Revoke an invitation',
    load: async () => (await import('./invite.ts')).revoke,
  },
  'host list': {
    purpose: 'List the enrolled hosts',
    load: async () => (await import('./host.ts')).list,
  },
  'host remove': {
    purpose: 'Remove an enrolled host, and end its access',
    load: async () => (await import('./host.ts')).remove,
  },
}
