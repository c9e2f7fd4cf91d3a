import type { NamespaceSummary, Timeline } from '../../../sdk/src/gen/api.ts'
import { counted } from '../../base/counted.ts'
import { compareText } from '../../base/order.ts'
import { exitCodeBeside } from '../../domain/ending.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { serviceStates } from '../../features/history/states.ts'
import { clusterFlags, type AgentApi } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'
import { outputLine } from './health-history.ts'

export const healthServices = agentCommand({
  purpose: 'Prints the state of each service, the most urgent first.',
  usage: '[flags]',
  examples: [
    ['What needs attention', '-failing'],
    [
      'Services with fewer than two healthy instances',
      "-filter='Instances.Healthy == 0 or Instances.Healthy == 1'",
    ],
  ],
  flags: {
    service: { kind: 'list', value: 'NAME', help: 'Only this service; can be repeated' },
    failing: { kind: 'boolean', help: 'Omit services that are passing or starting' },
    filter: { kind: 'text', value: 'EXPRESSION', help: "Only services that match, e.g. 'State == gone'" },
    json: { kind: 'boolean', help: 'Print the services as JSON' },
    ...clusterFlags,
  },
  errorPrefix: 'Error reading service states',
  async run({ flags, args, api, cli }) {
    if (args.length > 0)
      throw new CliError(`Too many arguments (expected 0, got ${args.length}); use -service`)
    const { service, failing, filter } = flags
    const { json, headers } = await api.send('GET /v1/health/timelines', {
      query: { gone: true, service, failing, filter },
    })
    const rows = json()
    rows.sort((a, b) => urgency(a) - urgency(b) || compareText(a.ServiceName, b.ServiceName))
    if (flags.json) cli.print(`${JSON.stringify(rows, undefined, 2)}\n`)
    else if (rows.length > 0)
      cli.print(columns([['Service', 'State', 'Since', 'Healthy', 'Cause'], ...rows.map(rowOf)]))
    const own = api.namespace ?? defaultNamespace
    const readable = await readableNamespaces(api)
    if (rows.length === 0) {
      const blindSpot = blindSpotIn(own, readable, 'x-consul-results-filtered-by-acls' in headers)
      if (blindSpot) cli.printError(blindSpot)
      else if (!flags.json) cli.printError('No services match the given query.')
    }
    for (const line of failuresElsewhere(own, readable ?? [])) cli.printError(line)
  },
})

/** Undefined if unknown. The list of services is valid without them. */
async function readableNamespaces(api: AgentApi): Promise<readonly NamespaceSummary[] | undefined> {
  const all = await api.call('GET /v1/internal/ui/namespaces').catch(() => undefined)
  return Array.isArray(all) ? all : undefined
}

/** ACLs filter a list instead of refusing it, so without this, an outage that the token cannot see looks like health. */
function blindSpotIn(
  namespace: string,
  readable: readonly NamespaceSummary[] | undefined,
  isFiltered: boolean,
): string | undefined {
  const place = namespace === defaultNamespace ? '' : `, in a block namespace "${namespace}"`
  const remedy = `It needs service:read, and node:read for all nodes${place}.`
  if (readable?.every(({ Name }) => Name !== namespace))
    return `This token can read nothing in namespace ${namespace}, so the health there is unknown. ${remedy}`
  return isFiltered
    ? `No services match among those that this token can read; others are hidden. ${remedy}`
    : undefined
}

function failuresElsewhere(own: string, all: readonly NamespaceSummary[]): readonly string[] {
  return all
    .filter(({ Name, FailingServices }) => Name !== own && FailingServices > 0)
    .map(({ Name, FailingServices, Failing }) => {
      const worst = outputLine(
        Failing.map((each) => `${each.Shared ? 'the shared name ' : ''}${each.Name} is ${each.State}`).join(
          ', ',
        ),
      )
      return `Namespace ${Name} has ${counted(FailingServices, 'failing service')} (${worst}); see -namespace=${Name}`
    })
}

/** The servers call a service flapping even during an outage, which is the more urgent news. */
function stateOf({ State, Status, OutageSince }: Timeline): string {
  if (State !== 'flapping' || OutageSince === undefined) return State
  return Status === '' ? 'gone' : 'down'
}

const urgency = (row: Timeline): number => serviceStates.findIndex((each) => each === stateOf(row))

function rowOf(row: Timeline): string[] {
  const { ServiceName, State, StateSince, Instances, Gone } = row
  const state = stateOf(row) === State ? State : `${stateOf(row)}, ${State}`
  const cause = Gone ? outputLine(`${Gone.Cause} on ${Gone.Node}${endingDetail(Gone)}`) : ''
  return [ServiceName, state, StateSince, `${Instances?.Healthy} of ${Instances?.Total}`, cause]
}

function endingDetail({ ExitCode, Output }: NonNullable<Timeline['Gone']>): string {
  return exitCodeBeside(Output, ExitCode) + (Output && `: ${Output}`)
}

export const healthDismiss = agentCommand({
  purpose: 'Dismisses a service that is gone and is not expected to return.',
  usage: '[flags] SERVICE',
  examples: [['The service shop was retired', 'shop']],
  flags: { datacenter: clusterFlags.datacenter },
  errorPrefix: 'Error dismissing the service',
  async run({ args, api, cli }) {
    const [name] = args
    if (!name || args.length > 1)
      throw new CliError(`Expected the name of one service, but got ${args.length} arguments`)
    if (!(await api.call('DELETE /v1/health/gone/{service}', { path: { service: name } })))
      throw new CliError(
        `The service ${JSON.stringify(name)} is not gone; "proconsul health services" lists those that are`,
      )
    cli.print(`Dismissed ${name}\n`)
  },
})
