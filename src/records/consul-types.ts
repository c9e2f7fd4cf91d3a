/** The record types in Consul snapshots that the core converts. Declared tables name their own. */
export const coreConsulTypes = {
  registration: 0,
  key: 2,
  session: 3,
  tombstone: 5,
  coordinates: 6,
  autopilot: 9,
  index: 16,
} as const
