/** Settings of the Raft group and of autopilot. */
import { floorLevel, newestLevel } from '../domain/format-level.ts'
import { rule, setting } from './setting.ts'

const raftMultiplier = setting('performance.raft_multiplier', {
  kind: 'number',
  default: 1,
  min: 1,
  max: 10,
  flag: 'raft-multiplier',
  value: 'FACTOR',
  help: 'Multiplies the Raft election timeouts',
  example: '3',
})

export const raftSettings = {
  /** The highest format level that this server supports for the cluster. */
  formatLevel: setting('format_level', {
    kind: 'number',
    default: () => newestLevel,
    defaultMeans: 'the newest',
    max: newestLevel,
    flag: 'format-level',
    value: 'LEVEL',
    help: `Holds the Raft log and snapshots at this format, at least ${floorLevel}, so that servers can return to the previous release`,
    example: String(floorLevel),
    reloads: true,
    convert(level, { problems }, key) {
      // Ignoring the value would raise the level, which cannot be undone.
      if (level < floorLevel)
        problems.push(
          `${key} cannot be ${level}: this release needs level ${floorLevel}. Remove the setting on 0.12.0, reload each ` +
            `server, and upgrade when 'proconsul info' shows format_level = ${floorLevel}`,
        )
      return level
    },
  }),
  raftMultiplier,
  receiptsMax: setting('limits.write_receipts', {
    kind: 'number',
    default: 262_144,
    min: 2,
    max: 16_777_216,
    only: 'servers',
    help: 'How many recent writes a server remembers, so that agents can retry them safely after a failover',
    example: '1048576',
  }),
  holdMs: setting('performance.rpc_hold_timeout', {
    kind: 'duration',
    default: '7s',
    min: 0,
    help: 'How long a request waits for a leader before it fails',
    example: '"3s"',
    debug: 'RPCHoldTimeout',
  }),
  /** The first leader of a cluster writes these values to the log. Later the API changes them. */
  autopilot: {
    cleanupDeadServers: setting('autopilot.cleanup_dead_servers', {
      kind: 'boolean',
      default: true,
      help: 'Remove failed servers as long as the rest keep a quorum',
      debug: 'AutopilotCleanupDeadServers',
    }),
    lastContactThresholdMs: setting('autopilot.last_contact_threshold', {
      kind: 'duration',
      default: '200ms',
      min: 0,
      help: 'A server is unhealthy if it leaves a heartbeat unanswered for this long',
      example: '"500ms"',
      debug: 'AutopilotLastContactThreshold',
    }),
    maxTrailingLogs: setting('autopilot.max_trailing_logs', {
      kind: 'number',
      default: 250,
      min: 0,
      help: 'A server is unhealthy if it lags by more than this many log entries',
      example: '1000',
      debug: 'AutopilotMaxTrailingLogs',
    }),
    minQuorum: setting('autopilot.min_quorum', {
      kind: 'number',
      default: 0,
      min: 0,
      help: 'Never remove failed servers if fewer voters than this would remain',
      example: '3',
      debug: 'AutopilotMinQuorum',
    }),
    serverStabilizationMs: setting('autopilot.server_stabilization_time', {
      kind: 'duration',
      default: '10s',
      min: 0,
      help: 'How long a new server must be healthy before it becomes a voter',
      example: '"30s"',
      debug: 'AutopilotServerStabilizationTime',
    }),
    // Only Consul Enterprise can set these.
    redundancyZoneTag: rule({}, (): string => ''),
    disableUpgradeMigration: rule({}, (): boolean => false),
    upgradeVersionTag: rule({}, (): string => ''),
  },
}
