/** Numbers of log commands in Consul, which its snapshots use as record types. Declared tables name their own. */
export const types = {
  registration: 0,
  key: 2,
  session: 3,
  tombstone: 5,
  coordinates: 6,
  autopilot: 9,
  intention: 12,
  index: 16,
  configEntry: 22,
  peering: 35,
} as const
