/** Numbers of log commands in Consul, which its snapshots use as record types. */
export const types = {
  registration: 0,
  key: 2,
  session: 3,
  tombstone: 5,
  coordinates: 6,
  preparedQuery: 7,
  autopilot: 9,
  intention: 12,
  index: 16,
  token: 17,
  policy: 19,
  configEntry: 22,
  role: 23,
  bindingRule: 25,
  authMethod: 27,
  peering: 35,
} as const

/** The index that marks the first management token. Without it, anybody could create another. */
export const bootstrapIndex = 'acl-token-bootstrap'
