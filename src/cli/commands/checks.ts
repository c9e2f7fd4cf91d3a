import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

export const checksRun = agentCommand({
  purpose: 'Runs a health check of the agent now and prints the result.',
  usage: '[flags] CHECK-ID',
  exitCodes: { 2: 'The check does not pass' },
  examples: [['Run the check of the instance web-1', 'service:web-1']],
  flags: {},
  errorPrefix: 'Error running check',
  async run({ args, api, cli }) {
    const [id] = args
    if (!id || args.length > 1)
      throw new CliError(
        `Expected the ID of one check, such as service:web-1, but got ${args.length} arguments`,
      )
    const { Status: status, Result: result } = await api.call('PUT /v1/agent/check/run/{id}', {
      path: { id },
    })
    const pending = status === result.Status ? '' : ` (the check is ${status} until more runs agree)`
    cli.print(`${result.Status}${pending}\n${result.Output && `${result.Output.trimEnd()}\n`}`)
    return result.Status === 'passing' ? 0 : 2
  },
})
