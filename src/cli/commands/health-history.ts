import type { HealthChange } from '../../../sdk/src/gen/api.ts'
import { exitCodeBeside } from '../../domain/ending.ts'
import { clusterFlags } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

const limitDefault = 100
const outputLengthMax = 100

export const periodFlags = {
  since: {
    kind: 'text',
    value: 'TIME',
    help: 'Begin this long ago (12h, 7d), or at a time (2026-05-01T22:00:00Z)',
  },
  until: { kind: 'text', value: 'TIME', help: 'End this long ago, or at a time' },
} as const

export const healthHistory = agentCommand({
  purpose: 'Prints health changes, newest first.',
  usage: '[flags]',
  examples: [
    ['What happened last night', '-since=12h'],
    ['When a service failed', "-service=web -filter='To == critical'"],
  ],
  flags: {
    service: { kind: 'list', value: 'NAME', help: 'Only this service; can be repeated' },
    node: { kind: 'list', value: 'NAME', help: 'Only this node and its instances; can be repeated' },
    instance: { kind: 'list', value: 'ID', help: 'Only the instances with this ID; can be repeated' },
    ...periodFlags,
    filter: { kind: 'text', value: 'EXPRESSION', help: "Only entries that match, e.g. 'Kind == node'" },
    limit: {
      kind: 'number',
      value: 'COUNT',
      help: `Print at most this many entries; default ${limitDefault}`,
    },
    json: { kind: 'boolean', help: 'Print the entries as JSON, with their whole output' },
    ...clusterFlags,
  },
  errorPrefix: 'Error reading the health history',
  async run({ flags, args, api, cli }) {
    if (args.length > 0)
      throw new CliError(`Too many arguments (expected 0, got ${args.length}); use -service or -node`)
    const { service, node, instance, since, until, filter, limit = limitDefault } = flags
    const entries = await api.call('GET /v1/health/history', {
      query: {
        service,
        node,
        instance,
        since,
        until,
        filter,
        limit,
        states: true,
      },
    })
    if (flags.json) cli.print(`${JSON.stringify(entries, undefined, 2)}\n`)
    else if (entries.length === 0) cli.printError('No changes match the given query.')
    else cli.print(columns([['Time', 'Node', 'Instance', 'Change', 'Output'], ...entries.map(rowOf)]))
    if (entries.length === limit)
      cli.printError(`These are the latest ${limit}; use -limit or -until for older ones.`)
  },
})

function rowOf(entry: HealthChange): string[] {
  const { Time, Node, ServiceID, ServiceName, Output } = entry
  const instance = ServiceID.includes(ServiceName) ? ServiceID : `${ServiceID} (${ServiceName})`
  return [Time, Node || '-', (ServiceID ? instance : ServiceName) || '-', changeOf(entry), outputLine(Output)]
}

export function outputLine(output: string): string {
  const line = output.replaceAll(/\s+/g, ' ').trim()
  return line.length > outputLengthMax ? `${line.slice(0, outputLengthMax)}…` : line
}

const endings = {
  '': 'deregistered',
  crashed: 'crashed',
  stopped: 'stopped',
  failing: 'left while failing',
  'node-failed': 'removed with its failed node',
}

const states: Partial<Record<HealthChange['Kind'], string>> = {
  gone: 'service is gone',
  dismissal: 'service dismissed',
  flapping: 'flapping',
  steady: 'no longer flapping',
}

function changeOf({
  Kind,
  CheckID,
  CheckName,
  From,
  To,
  Inherited,
  Cause,
  Output,
  ExitCode,
}: HealthChange): string {
  if (states[Kind]) return states[Kind]
  if (Kind === 'registration') return To === 'starting' ? 'registered, starting' : 'registered'
  // A later release may add causes.
  if (Kind === 'deregistration') return (endings[Cause] ?? endings['']) + exitCodeBeside(Output, ExitCode)
  const owner = Inherited ? 'node ' : ''
  if (Kind === 'maintenance') return `${owner}maintenance ${To === 'maintenance' ? 'began' : 'ended'}`
  if (Kind === 'node' && To === 'critical') return 'node failed'
  if (Kind === 'node' && To === 'passing') return From === '' ? 'node joined' : 'node recovered'
  return `${owner}check "${CheckName || CheckID}": ${From || 'new'} → ${To || 'removed'}`
}
