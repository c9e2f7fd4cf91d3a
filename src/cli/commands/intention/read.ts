import { compareKeys } from '../../../base/order.ts'
import { clusterFlags } from '../../agent-api.ts'
import { columns } from '../../columns.ts'
import { agentCommand, type Command } from '../../command.ts'
import { CliError } from '../../cli-error.ts'
import { placeOf, summaryOf, timeText } from './text.ts'

const checkConnection = agentCommand({
  purpose: 'Check whether one service may connect to another.',
  usage: '[flags] SOURCE DESTINATION',
  exitCodes: { 0: 'Allowed', 1: 'Denied', 2: 'The command failed' },
  examples: [['Check whether web may connect to db', 'web db']],
  flags: clusterFlags,
  errorPrefix: 'Error checking the connection',
  async run({ args, api, cli }) {
    const [source = '', destination = ''] = args
    if (args.length !== 2) throw new CliError('Error: command requires exactly two arguments: src and dst')
    const { Allowed } = await api.call('GET /v1/connect/intentions/check', { query: { source, destination } })
    cli.print(Allowed ? 'Allowed\n' : 'Denied\n')
    return Allowed ? 0 : 1
  },
})

/** Exit code 1 means "denied", so errors must use another code. */
export const check: Command = {
  ...checkConnection,
  run: (argv, cli) =>
    checkConnection.run(argv, cli).catch((error: unknown) => {
      throw error instanceof CliError ? new CliError(error.message, 2, error.errorCode) : error
    }),
}

export const get = agentCommand({
  purpose: 'Print an intention.',
  usage: '[flags] SOURCE DESTINATION | ID',
  examples: [['Print the intention from web to db', 'web db']],
  flags: clusterFlags,
  errorPrefix: 'Error reading the intention',
  async run({ args, api, cli }) {
    const { status, json } = await api.sendTo({ ...placeOf('GET', args), accept: 404 })
    if (status === 404) {
      const [first, second] = args.map((arg) => JSON.stringify(arg))
      throw new CliError(
        `Intention not found with ${second ? `source ${first} and destination ${second}` : `ID ${first}`}`,
      )
    }
    const found = json()
    const meta = Object.entries(found.Meta ?? {}).toSorted(compareKeys)
    const given = Object.entries({
      'Action:': found.Action,
      'ID:': found.ID,
      'Description:': found.Description,
    })
    cli.print(
      columns([
        ['Source:', found.SourceName],
        ['Destination:', found.DestinationName],
        ...given.flatMap(([name, value]) => (value ? [[name, value]] : [])),
        ...meta.map(([key, value]) => [`Meta[${key}]:`, value]),
        ['Created At:', timeText(found.CreatedAt)],
      ]),
    )
    if (found.Permissions) cli.print(`Permissions:\n${JSON.stringify(found.Permissions, undefined, 2)}\n`)
  },
})

export const list = agentCommand({
  purpose: 'List intentions by precedence.',
  usage: '[flags]',
  exitCodes: { 2: 'There are no intentions' },
  examples: [['List all intentions', '']],
  flags: clusterFlags,
  errorPrefix: 'Failed to retrieve the intentions list',
  async run({ api, cli }) {
    const all = await api.call('GET /v1/connect/intentions')
    if (all.length === 0) throw new CliError('There are no intentions.', 2)
    const rows = all.map(({ ID = '', SourceName, Action = '', DestinationName, Precedence }) => [
      ID,
      SourceName,
      Action,
      DestinationName,
      Precedence,
    ])
    cli.print(columns([['ID', 'Source', 'Action', 'Destination', 'Precedence'], ...rows]))
  },
})

export const match = agentCommand({
  purpose: 'List the intentions that match a service, in order of precedence.',
  usage: '[flags] SERVICE',
  examples: [
    ['Who may call db', 'db'],
    ['Whom web may call', '-source web'],
  ],
  flags: {
    source: { kind: 'boolean', help: 'The service is the caller' },
    destination: { kind: 'boolean', help: 'The service is called (the default)' },
    ...clusterFlags,
  },
  errorPrefix: 'Error matching the connection',
  async run({ flags, args, api, cli }) {
    if (args.length !== 1) throw new CliError('Error: command requires exactly one argument: src or dst')
    if (flags.source && flags.destination)
      throw new CliError('Error: only one of -source or -destination may be specified')
    const query = { by: flags.source ? 'source' : 'destination', name: args } as const
    const matches = await api.call('GET /v1/connect/intentions/match', { query })
    for (const found of Object.values(matches)[0] ?? []) cli.print(`${summaryOf(found)}\n`)
  },
})
