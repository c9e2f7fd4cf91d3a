import type { AutopilotState } from '../../../sdk/src/gen/api.ts'
import { formatDurationMs } from '../../base/duration.ts'
import { compareText } from '../../base/order.ts'
import { exactText } from '../../formats/exact-json.ts'
import { clusterFlags } from '../agent-api.ts'
import { pairLines } from '../columns.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

export const getConfig = agentCommand({
  purpose: 'Prints the autopilot configuration: how the leader manages the servers.',
  usage: '[flags]',
  examples: [['Print it', '']],
  flags: clusterFlags,
  errorPrefix: 'Error querying Autopilot configuration',
  async run({ api, cli }) {
    const settings = await api.call('GET /v1/operator/autopilot/configuration')
    const shown = [
      ['CleanupDeadServers', settings.CleanupDeadServers],
      ['LastContactThreshold', settings.LastContactThreshold],
      ['MaxTrailingLogs', settings.MaxTrailingLogs],
      ['MinQuorum', settings.MinQuorum],
      ['ServerStabilizationTime', settings.ServerStabilizationTime],
      ['RedundancyZoneTag', JSON.stringify(settings.RedundancyZoneTag)],
      ['DisableUpgradeMigration', settings.DisableUpgradeMigration],
      ['UpgradeVersionTag', JSON.stringify(settings.UpgradeVersionTag)],
    ]
    cli.print(shown.map(([name, value]) => `${name} = ${value}\n`).join(''))
  },
})

export const setConfig = agentCommand({
  purpose: 'Changes the autopilot configuration. Omitted settings keep their values.',
  usage: '[flags]',
  examples: [
    ['Never remove failed servers below a total of three', '-min-quorum=3'],
    ['Promote new servers to voters sooner', '-server-stabilization-time=2s'],
  ],
  flags: {
    'cleanup-dead-servers': {
      kind: 'boolean',
      help: 'Remove failed servers as long as the rest keep a quorum',
    },
    'last-contact-threshold': {
      kind: 'duration',
      value: 'TIME',
      help: 'A server is unhealthy after this time without contact with the leader',
    },
    'max-trailing-logs': {
      kind: 'number',
      value: 'COUNT',
      help: 'A server is unhealthy if it lags by more than this many log entries',
    },
    'min-quorum': {
      kind: 'number',
      value: 'COUNT',
      help: 'Never remove failed servers if fewer voters than this would remain',
    },
    'server-stabilization-time': {
      kind: 'duration',
      value: 'TIME',
      help: 'How long a new server must be healthy before it becomes a voter',
    },
    'redundancy-zone-tag': { kind: 'text', value: 'TAG', help: 'No effect; accepted for compatibility' },
    'disable-upgrade-migration': { kind: 'boolean', help: 'No effect; accepted for compatibility' },
    'upgrade-version-tag': { kind: 'text', value: 'TAG', help: 'No effect; accepted for compatibility' },
    datacenter: clusterFlags.datacenter,
  },
  errorPrefix: 'Error setting Autopilot configuration',
  async run({ flags, api, cli }) {
    const old = await api.call('GET /v1/operator/autopilot/configuration')
    const time = (ms: number | undefined, otherwise: string | undefined): string | undefined =>
      ms === undefined ? otherwise : formatDurationMs(ms)
    const settings = {
      CleanupDeadServers: flags['cleanup-dead-servers'] ?? old.CleanupDeadServers,
      LastContactThreshold: time(flags['last-contact-threshold'], old.LastContactThreshold),
      MaxTrailingLogs: flags['max-trailing-logs'] ?? old.MaxTrailingLogs,
      MinQuorum: flags['min-quorum'] ?? old.MinQuorum,
      ServerStabilizationTime: time(flags['server-stabilization-time'], old.ServerStabilizationTime),
      RedundancyZoneTag: flags['redundancy-zone-tag'] ?? old.RedundancyZoneTag,
      DisableUpgradeMigration: flags['disable-upgrade-migration'] ?? old.DisableUpgradeMigration,
      UpgradeVersionTag: flags['upgrade-version-tag'] ?? old.UpgradeVersionTag,
      ModifyIndex: old.ModifyIndex,
    }
    const query = { cas: old.ModifyIndex }
    const { body } = await api.send('PUT /v1/operator/autopilot/configuration', { query, body: settings })
    if (body.toString().trim() !== 'true') {
      throw new CliError('Configuration could not be atomically updated, please try again')
    }
    cli.print('Configuration updated!\n')
  },
})

export const state = agentCommand({
  purpose: 'Prints the health of each server, and how many more servers may fail.',
  usage: '[flags]',
  examples: [
    ['For people', ''],
    ['For programs', '-format=json'],
  ],
  flags: {
    format: { kind: 'text', value: 'FORMAT', help: 'pretty or json (default pretty)' },
    ...clusterFlags,
  },
  errorPrefix: 'Error retrieving Autopilot state',
  async run({ flags: { format = 'pretty' }, api, cli }) {
    if (format !== 'pretty' && format !== 'json') {
      throw new CliError(`Unknown format: ${format}; choose pretty or json`)
    }
    const found = await api.call('GET /v1/operator/autopilot/state')
    cli.print(format === 'json' ? `${exactText(found, 4)}\n` : pretty(found))
  },
})

function pretty(found: AutopilotState): string {
  const servers = Object.entries(found.Servers).toSorted(([, a], [, b]) => compareText(a.Name, b.Name))
  const text = [
    ...pairLines(
      [
        ['Healthy', found.Healthy],
        ['Failure Tolerance', found.FailureTolerance],
        ['Optimistic Failure Tolerance', found.OptimisticFailureTolerance],
        ['Leader', found.Leader],
      ],
      29,
    ),
    'Voters:',
    ...found.Voters.map((id) => `   ${id}`),
    'Servers:',
    ...servers.flatMap(([id, server]) => [`   ${id}`, ...describe(server)]),
  ]
  return `${text.join('\n')}\n`
}

function describe(server: AutopilotState['Servers'][string]): string[] {
  return pairLines(
    [
      ['Name', server.Name],
      ['Address', server.Address],
      ['Version', server.Version],
      ['Status', server.Status],
      ['Node Type', server.NodeType],
      ['Node Status', server.NodeStatus],
      ['Healthy', server.Healthy],
      ['Last Contact', server.LastContact],
      ['Last Term', server.LastTerm],
      ['Last Index', server.LastIndex],
    ],
    16,
    '      ',
  )
}
