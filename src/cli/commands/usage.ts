import type { ResponseOf } from '../../../sdk/src/transport/request.ts'
import { compareKeys } from '../../base/order.ts'
import { clusterFlags } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

type Counts = ResponseOf<'GET /v1/operator/usage'>['Usage'][string]
type Row = readonly (string | number)[]

export const usageInstances = agentCommand({
  purpose: 'Prints the number of registered nodes, services and instances.',
  usage: '[flags]',
  examples: [
    ['Count in this datacenter', ''],
    ['Count in all datacenters, without service mesh instances', '-all-datacenters -billable'],
  ],
  flags: {
    billable: { kind: 'boolean', help: 'Exclude service mesh instances' },
    connect: { kind: 'boolean', help: 'Show only service mesh instances' },
    'all-datacenters': { kind: 'boolean', help: 'Count in all datacenters' },
    ...clusterFlags,
  },
  errorPrefix: 'Error fetching usage information',
  async run({ flags, api, cli }) {
    if (flags.billable && flags.connect) {
      throw new CliError('Cannot specify both -billable and -connect flags')
    }
    const isGlobal = flags['all-datacenters'] === true
    const { Usage } = await api.call('GET /v1/operator/usage', { query: { global: isGlobal } })
    const counts = Object.entries(Usage).toSorted(compareKeys)
    if (!flags.connect) cli.print(billable(counts, isGlobal) + nodes(counts))
    if (!flags.billable) cli.print(mesh(counts, isGlobal))
  },
})

type Counted = readonly (readonly [datacenter: string, counts: Counts])[]

function billable(counted: Counted, isGlobal: boolean): string {
  const lines = counted.map(
    ([name, counts]) => `${name} Billable Service Instances: ${counts.BillableServiceInstances}\n`,
  )
  const rows = counted.map(([name, counts]) => [name, counts.Services, counts.BillableServiceInstances])
  const total = ['Total', sum(rows, 1), sum(rows, 2)]
  const head = `Billable Service Instances Total: ${total[2]}\n${lines.join('')}\nBillable Services\n`
  return `${head}${table(['Datacenter', 'Services', 'Service instances'], rows, isGlobal && total)}\n`
}

function nodes(counted: Counted): string {
  const rows = counted.map(([name, { Nodes }]) => [name, Nodes])
  return `\nNodes\n${columns([['Datacenter', 'Count'], ...rows, [], ['Total', sum(rows, 1)]], 6)}\n\n`
}

function mesh(counted: Counted, isGlobal: boolean): string {
  const rows = counted.flatMap(([name, { ConnectServiceInstances }]) =>
    Object.entries(ConnectServiceInstances)
      .toSorted(compareKeys)
      .map(([kind, count]) => [name, kind, count]),
  )
  const total = isGlobal && ['Total', '', sum(rows, 2)]
  return `Connect Services\n${table(['Datacenter', 'Type', 'Service instances'], rows, total)}`
}

/** A total means several datacenters. Without it the datacenter column would always be the same and is left out. */
function table(head: Row, rows: readonly Row[], total: Row | false): string {
  if (total) return columns([head, ...rows, [], total], 6)
  return columns(
    [head, ...rows].map((row) => row.slice(1)),
    6,
  )
}

function sum(rows: readonly Row[], column: number): number {
  return rows.reduce((total, row) => total + Number(row[column]), 0)
}
