/** The settings of Consul's autopilot. The last three only have a meaning in Consul Enterprise. */
import { field, record, stamps, type ObjectOf, type Stamped } from './record.ts'
import { flag, milliseconds, number, text, type Type } from './types.ts'

/** Users may set durations of any size. */
const duration: Type<number> = { ...milliseconds, accepts: number.accepts }

const autopilotFields = {
  cleanupDeadServers: field('CleanupDeadServers', flag),
  lastContactThresholdMs: field('LastContactThreshold', duration),
  maxTrailingLogs: field('MaxTrailingLogs', number),
  /** Number of voters that must remain when dead servers are removed. */
  minQuorum: field('MinQuorum', number),
  serverStabilizationMs: field('ServerStabilizationTime', duration),
  redundancyZoneTag: field('RedundancyZoneTag', text),
  disableUpgradeMigration: field('DisableUpgradeMigration', flag),
  upgradeVersionTag: field('UpgradeVersionTag', text),
}

export interface AutopilotData extends ObjectOf<typeof autopilotFields> {}
export interface AutopilotRecord extends AutopilotData, Stamped {}

export const autopilot = record({ ...autopilotFields, ...stamps })
