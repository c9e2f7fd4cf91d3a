import type { Consumer } from '../../../sdk/src/gen/api.ts'
import { locate } from '../../../sdk/src/transport/request.ts'
import { clusterFlags } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

export const catalogConsumers = agentCommand({
  purpose:
    'Lists the consumers that have read a service or key in the last 24 hours, and the peers that get it.',
  usage: '[flags] [SERVICE]',
  examples: [
    ['Who uses a service', 'web'],
    ['Find consumers that do not have the new value yet', "-key=shop/config -filter='UpToDate == false'"],
    ['Find consumers that query missing services', '-missing'],
  ],
  flags: {
    key: { kind: 'text', value: 'KEY', help: 'List the consumers of this key' },
    missing: { kind: 'boolean', help: 'List the consumers of services that have no instance' },
    filter: { kind: 'text', value: 'EXPRESSION', help: "Only consumers that match, e.g. 'Via == dns'" },
    json: { kind: 'boolean', help: 'Print the consumers as JSON' },
    ...clusterFlags,
  },
  errorPrefix: 'Error listing consumers',
  async run({ flags: { key, missing, filter, json }, args, api, cli }) {
    const query = { filter }
    const requests = [
      ...args.map((service) =>
        locate('GET /v1/catalog/consumers/{service}', { path: { service }, query: { filter, peers: true } }),
      ),
      ...(key === undefined
        ? []
        : [
            locate('GET /v1/catalog/key-consumers/{key}', {
              path: { key: { encoded: encodeURIComponent(key.replace(/^\//, '')) } },
              query,
            }),
          ]),
      ...(missing ? [locate('GET /v1/catalog/missing-services', { query })] : []),
    ]
    if (!requests[0] || requests.length > 1)
      throw new CliError('Specify exactly one of: a service, -key=KEY or -missing')
    const { headers, json: read } = await api.sendTo(requests[0])
    const consumers = read()
    const isFiltered = headers['x-consul-results-filtered-by-acls'] === 'true'
    // An agent does not tell a caller without a token what it has left out.
    const isAnonymous = api.token === undefined && headers['x-consul-default-acl-policy'] === 'deny'
    const mayBeHidden = isFiltered || (isAnonymous && consumers.length === 0)
    if (json) cli.print(`${JSON.stringify(consumers, undefined, 2)}\n`)
    else if (consumers.length > 0) cli.print(table(consumers))
    else if (!mayBeHidden) cli.printError('No consumers were found.')
    if (headers['x-proconsul-incomplete'] === 'true')
      cli.printError(`The list may be incomplete: ${gap(Number(headers['x-proconsul-agents-unreached']))}.`)
    if (!mayBeHidden) return
    const rights = args.length > 0 ? 'node:read, and peering:read for shares and exports' : 'node:read'
    cli.printError(
      isFiltered
        ? `The list leaves out consumers that this token may not see. It needs ${rights}.`
        : `A request without a token sees no consumer, but there may be some. Use a token with ${rights}.`,
    )
  },
})

const cells: Readonly<Record<string, (consumer: Consumer) => string | undefined>> = {
  Service: ({ Service }) => Service,
  Namespace: ({ PeerNamespace }) => PeerNamespace,
  Peer: ({ Peer }) => Peer,
  Caller: ({ Caller }) => Caller,
  Node: ({ Node }) => Node,
  Address: ({ Address }) => Address,
  Via: ({ Via }) => Via,
  Query: ({ Query }) => Query,
  Prefix: ({ Prefix }) => (Prefix === '' ? '(all keys)' : Prefix),
  Token: ({ AccessorID }) => AccessorID,
  Index: ({ Index, UpToDate }) => Index?.toString().concat(UpToDate ? '' : ' (outdated)'),
  'Last seen': ({ LastSeen, Watching, Peer }) =>
    Watching ? 'watching now' : Peer ? 'not connected' : LastSeen,
}

/** Leaves out columns that would be empty. */
function table(consumers: readonly Consumer[]): string {
  const used = Object.entries(cells).filter(([, cell]) => consumers.some(cell))
  const rows = consumers.map((consumer) => used.map(([, cell]) => cell(consumer) || '-'))
  return columns([used.map(([title]) => title), ...rows])
}

function gap(unreached: number): string {
  if (unreached > 0) return `${unreached} ${unreached === 1 ? 'agent' : 'agents'} did not answer`
  return 'an agent records nothing, has reached a limit, or may not report; see limits.consumers and its agent token'
}
