import type { Entry } from '../../command.ts'

/** The commands below `services` that work through peerings. */
export const sharingCommands: Readonly<Record<string, Entry>> = {
  'services export': {
    purpose: 'Export a service to peers',
    load: async () => (await import('./export.ts')).exportService,
  },
  'services unexport': {
    purpose: 'Stop exporting a service to peers',
    load: async () => (await import('./export.ts')).unexportService,
  },
  'services exported-services': {
    purpose: 'List the exported services and their peers',
    load: async () => (await import('./list-exports.ts')).exportedToAll,
  },
  'services imported-services': {
    purpose: 'List the imported services and their peers',
    load: async () => (await import('./list-imports.ts')).importedFromAll,
  },
  'services share': {
    purpose: 'Make a service resolve in another namespace',
    load: async () => (await import('./share.ts')).share,
  },
}

/** The commands below `peering`. */
export const peeringCommands: Readonly<Record<string, Entry>> = {
  'peering generate-token': {
    purpose: 'Create a token with which a peer can connect',
    load: async () => (await import('./link.ts')).generateToken,
  },
  'peering establish': {
    purpose: 'Connect to a peer with its token',
    load: async () => (await import('./link.ts')).establish,
  },
  'peering list': {
    purpose: 'List the peerings',
    load: async () => (await import('./read.ts')).list,
  },
  'peering read': {
    purpose: 'Print a peering, and why its link fails',
    load: async () => (await import('./read.ts')).read,
  },
  'peering exported-services': {
    purpose: 'List the services that a peer gets',
    load: async () => (await import('./list-exports.ts')).exportedToOne,
  },
  'peering use': {
    purpose: "Answer a plain service name with a peer's instances",
    load: async () => (await import('./use.ts')).use,
  },
  'peering delete': {
    purpose: 'Delete a peering and its imports',
    load: async () => (await import('./link.ts')).remove,
  },
}
