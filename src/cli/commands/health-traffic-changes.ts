import type { TrafficChange } from '../../../sdk/src/gen/api.ts'
import { clusterFlags } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'
import { outputLine, periodFlags } from './health-history.ts'

const limitDefault = 100

export const healthTrafficChanges = agentCommand({
  purpose:
    'Prints who changed intentions, config entries and overrides, or restored a snapshot; newest first.',
  usage: '[flags]',
  examples: [
    ['What was changed before an incident', '-since=1h'],
    ['Who denied calls from or to a service', "-service=web -filter='To == deny'"],
  ],
  flags: {
    service: { kind: 'list', value: 'NAME', help: 'Only changes that affect this service; can be repeated' },
    node: { kind: 'list', value: 'NAME', help: 'Only changes that affect this node; can be repeated' },
    ...periodFlags,
    filter: { kind: 'text', value: 'EXPRESSION', help: "Only changes that match, e.g. 'Kind == override'" },
    limit: {
      kind: 'number',
      value: 'COUNT',
      help: `Print at most this many changes; default ${limitDefault}`,
    },
    json: { kind: 'boolean', help: 'Print the changes as JSON' },
    ...clusterFlags,
  },
  errorPrefix: 'Error reading traffic changes',
  async run({ flags, args, api, cli }) {
    if (args.length > 0)
      throw new CliError(`Too many arguments (expected 0, got ${args.length}); use -service or -node`)
    const { service, node, since, until, filter, limit = limitDefault } = flags
    const query = { service, node, since, until, filter, limit }
    const changes = await api.call('GET /v1/health/traffic-changes', { query })
    if (flags.json) cli.print(`${JSON.stringify(changes, undefined, 2)}\n`)
    else if (changes.length === 0) cli.printError('No changes match the given query.')
    else cli.print(columns([['Time', 'Author', 'Subject', 'Change', 'Reason'], ...changes.map(rowOf)]))
    if (changes.length === limit)
      cli.printError(`These are the latest ${limit}; use -limit or -until for older ones.`)
  },
})

function rowOf(change: TrafficChange): string[] {
  const { Time, Author, Reason } = change
  const author = Author?.Description || Author?.AccessorID || '-'
  return [Time, author, subjectOf(change), changeOf(change), Reason].map(outputLine)
}

function subjectOf({ Kind, Name, EntryKind, Source, Node, ServiceID }: TrafficChange): string {
  if (Kind === 'intention') return `intention ${Source} => ${Name}`
  if (Kind === 'entry') return `${EntryKind}/${Name}`
  if (Kind === 'override') return ServiceID ? `${ServiceID} on ${Node}` : `node ${Node}`
  return 'cluster'
}

function changeOf({ Kind, Action, Fields, From, To }: TrafficChange): string {
  if (Kind === 'restore') return 'snapshot restored'
  const values = From === To ? Fields.join(', ') : [From, To].filter(Boolean).join(' → ')
  const verb = Kind === 'override' ? `${Fields.join().toLowerCase()} ${overrideVerbs[Action]}` : Action
  return values ? `${verb}: ${values}` : verb
}

const overrideVerbs = { created: 'set', changed: 'changed', deleted: 'removed', expired: 'expired' }
