import type { Member } from '../../../sdk/src/gen/api.ts'
import { compareText } from '../../base/order.ts'
import { consulReleaseOf } from '../../base/version.ts'
import { formatAddress } from '../../base/address.ts'
import { compilePattern, type Pattern } from '../../formats/pattern.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

const statuses = ['none', 'alive', 'leaving', 'left', 'failed']

export const members = agentCommand({
  purpose: 'Lists the members of the cluster as this agent sees them.',
  usage: '[flags]',
  exitCodes: { 2: 'No member matches' },
  examples: [
    ['List all members', ''],
    ['List members that failed or left', "-status='failed|left'"],
  ],
  flags: {
    detailed: { kind: 'boolean', help: 'Print all tags' },
    status: {
      kind: 'text',
      value: 'PATTERN',
      help: 'Only members whose status matches: alive, leaving, left, failed',
    },
    filter: {
      kind: 'text',
      value: 'EXPRESSION',
      help: 'Only members that match, e.g. \'Tags.role == "consul"\'',
    },
    segment: { kind: 'text', value: 'NAME', help: 'Only members of this network segment; there is only one' },
    wan: { kind: 'boolean', help: 'List the servers of all datacenters' },
    product: { kind: 'boolean', help: 'Add a column that shows which agents still run Consul' },
  },
  errorPrefix: 'Error retrieving members',
  async run({ flags, api, cli }) {
    const wanted = compile(flags.status ?? '')
    const query = {
      segment: flags.wan ? undefined : (flags.segment ?? '_all'),
      wan: flags.wan ? 1 : undefined,
      filter: flags.filter,
    } as const
    const all = (await api.call('GET /v1/agent/members', { query })) ?? []
    if (flags.wan && all.length === 0)
      cli.printError('Only servers know the members of other datacenters; query a server with -http-addr.')
    const found = all.filter(({ Status }) => wanted.foundIn(statuses[Status] ?? 'unknown')).sort(serversFirst)
    if (found.length === 0) return 2
    const rows = flags.detailed ? withTags(found) : overview(found)
    cli.print(columns(flags.product ? withProduct(rows, found) : rows))
    return 0
  },
})

function compile(pattern: string): Pattern {
  try {
    return compilePattern(pattern)
  } catch (error) {
    throw new CliError(`Failed to compile status regexp: ${(error as Error).message}`)
  }
}

const isServer = ({ Tags }: Member): boolean => Tags.role === 'consul'

function serversFirst(a: Member, b: Member): number {
  return Number(isServer(b)) - Number(isServer(a)) || compareText(a.Name, b.Name)
}

const segmentOf = (member: Member): string =>
  isServer(member) ? '<all>' : member.Tags.segment || '<default>'

const addressOf = ({ Addr, Port }: Member): string => formatAddress({ host: Addr, port: Port })

function overview(found: readonly Member[]): string[][] {
  const rows = found.map((member) => {
    const { Name, Status, Tags } = member
    return [
      Name,
      addressOf(member),
      statuses[Status] ?? 'unknown',
      isServer(member) ? 'server' : Tags.role === 'node' ? 'client' : 'unknown',
      (Tags.build ?? '').split(':')[0] ?? '',
      Tags.vsn ?? '',
      Tags.dc ?? '',
      Tags.ap || 'default',
      segmentOf(member),
    ]
  })
  return [['Node', 'Address', 'Status', 'Type', 'Build', 'Protocol', 'DC', 'Partition', 'Segment'], ...rows]
}

/** The column comes last, because scripts read the other columns by position. */
function withProduct([head = [], ...rows]: readonly string[][], found: readonly Member[]): string[][] {
  const products = found.map(({ Tags }) => (consulReleaseOf(Tags) === undefined ? 'proconsul' : 'consul'))
  return [[...head, 'Product'], ...rows.map((row, at) => [...row, products[at] as string])]
}

function withTags(found: readonly Member[]): string[][] {
  const rows = found.map((member) => {
    const tags = { ...member.Tags, segment: segmentOf(member) }
    const texts = Object.entries(tags).map(([name, value]) => `${name}=${value}`)
    return [member.Name, addressOf(member), statuses[member.Status] ?? 'unknown', texts.sort().join(',')]
  })
  return [['Node', 'Address', 'Status', 'Tags'], ...rows]
}
