import type { NotificationStatus } from '../../../sdk/src/gen/api.ts'
import { printable } from '../../formats/printable.ts'
import { clusterFlags } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

function problemsOf({ Name, Error, Blocked, Warnings, LastSkipped }: NotificationStatus): string {
  const problems = [
    Error && `it cannot deliver: ${Error}`,
    Blocked && `it holds notifications back: ${Blocked}`,
    LastSkipped && `it has skipped ${LastSkipped}`,
    ...Warnings,
  ]
  return problems.map((each) => (each ? `${Name}: ${printable(each)}\n` : '')).join('')
}

export const notificationsList = agentCommand({
  purpose: 'Lists the health_changes watches that the leader runs, and their problems.',
  usage: '[flags]',
  examples: [['Check that alerts are delivered', '']],
  flags: { datacenter: clusterFlags.datacenter },
  errorPrefix: 'Error listing the watches',
  async run({ args, api, cli }) {
    if (args.length > 0) throw new CliError(`Unexpected argument "${args[0]}"`)
    const watches = await api.call('GET /v1/operator/notifications')
    if (watches.length === 0) return cli.print('The leader has no health_changes watch\n')
    const rows = watches.map((each) => [
      each.Name,
      each.Format,
      each.Receiver,
      each.Announced,
      each.Queued,
      each.LastDelivery?.replace(/\.\d+Z$/, 'Z') ?? '-',
      each.Filter || '-',
    ])
    const problems = watches.map(problemsOf).join('')
    cli.print(
      columns([['Name', 'Format', 'Receiver', 'Announced', 'Queued', 'Last delivery', 'Filter'], ...rows]),
    )
    if (problems !== '') cli.print(`\n${problems}`)
  },
})

export const notificationsTest = agentCommand({
  purpose: 'Makes the leader send a test message, and prints the response.',
  usage: '[flags] [WATCH]',
  exitCodes: { 2: 'A receiver has not accepted the message' },
  examples: [
    ['Test the receivers of all watches', ''],
    ['Try one', 'on-call'],
  ],
  flags: { datacenter: clusterFlags.datacenter },
  errorPrefix: 'Error sending a test message',
  async run({ args, api, cli }) {
    if (args.length > 1) throw new CliError(`Expected at most one watch name, got ${args.length}`)
    const trials = await api.call('POST /v1/operator/notifications/test', { query: { name: args[0] } })
    for (const { Name, Receiver, Accepted, Answer } of trials) {
      const outcome = Accepted ? `accepted by ${Receiver}` : 'not delivered'
      cli.print(`${Name}: ${outcome}${Answer && `: ${printable(Answer)}`}\n`)
    }
    // A receiver that works is no proof that the watch will see a failure.
    const watches = await api.call('GET /v1/operator/notifications')
    const tried = watches.filter(({ Name }) => trials.some((trial) => trial.Name === Name))
    cli.print(tried.map(problemsOf).join(''))
    return trials.every(({ Accepted }) => Accepted) ? 0 : 2
  },
})
