import type { AutopilotData } from '../state/records.ts'
import type { Choices } from './choices.ts'

const numbers = [
  'autopilot.last_contact_threshold',
  'autopilot.max_trailing_logs',
  'autopilot.min_quorum',
  'autopilot.server_stabilization_time',
] as const

/** The defaults are Consul's. With less frequent heartbeats, the contact threshold is longer. */
export function settleAutopilot(choices: Choices, raftMultiplier: number): AutopilotData {
  for (const key of numbers) {
    const value = choices.get(key) ?? 0
    if (value < 0) choices.problems.push(`${key} cannot be ${value}. Must be greater than or equal to zero`)
  }
  return {
    cleanupDeadServers: choices.get('autopilot.cleanup_dead_servers') ?? true,
    lastContactThresholdMs: choices.get('autopilot.last_contact_threshold') ?? 200 * raftMultiplier,
    maxTrailingLogs: choices.get('autopilot.max_trailing_logs') ?? 250,
    minQuorum: choices.get('autopilot.min_quorum') ?? 0,
    serverStabilizationMs: choices.get('autopilot.server_stabilization_time') ?? 10_000,
    redundancyZoneTag: '',
    disableUpgradeMigration: false,
    upgradeVersionTag: '',
  }
}
