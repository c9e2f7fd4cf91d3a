import type { Entry } from '../command.ts'

/** The commands below `operator`. */
export const operatorCommands: Readonly<Record<string, Entry>> = {
  'operator raft list-peers': {
    purpose: 'List the servers in the Raft group',
    load: async () => (await import('./list-peers.ts')).listPeers,
  },
  'operator raft remove-peer': {
    purpose: 'Remove a failed server from the Raft group',
    load: async () => (await import('./raft-peers.ts')).removePeer,
  },
  'operator raft transfer-leader': {
    purpose: 'Transfer leadership to another server',
    load: async () => (await import('./raft-peers.ts')).transferLeader,
  },
  'operator raft recover': {
    purpose: 'Recover after a permanent loss of most servers',
    load: async () => (await import('./recover.ts')).recover,
  },
  'operator adopt': {
    purpose: 'Accept the client agents of a replaced cluster',
    load: async () => (await import('./adopt.ts')).adopt,
  },
  'operator autopilot get-config': {
    purpose: 'Print the autopilot configuration',
    load: async () => (await import('./autopilot.ts')).getConfig,
  },
  'operator autopilot set-config': {
    purpose: 'Change the autopilot configuration',
    load: async () => (await import('./autopilot.ts')).setConfig,
  },
  'operator autopilot state': {
    purpose: 'Print the health of each server and the failure tolerance',
    load: async () => (await import('./autopilot.ts')).state,
  },
  'operator usage instances': {
    purpose: 'Count nodes, services and instances',
    load: async () => (await import('./usage.ts')).usageInstances,
  },
}
