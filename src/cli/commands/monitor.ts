import { finished } from 'node:stream/promises'
import { locate, type QueryOf } from '../../../sdk/src/transport/request.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

export const monitor = agentCommand({
  purpose: 'Prints new log lines of the agent until Ctrl-C.',
  usage: '[flags]',
  examples: [
    ['Show more than the agent writes to its own log', '-log-level=debug'],
    ['Print machine-readable JSON', '-log-json'],
  ],
  flags: {
    'log-level': { kind: 'text', value: 'LEVEL', help: 'trace, debug, info, warn or error (default info)' },
    'log-json': { kind: 'boolean', help: 'Print each line as JSON' },
  },
  errorPrefix: 'Error starting monitor',
  async run({ flags, api, cli }) {
    const query = {
      loglevel: flags['log-level'] as QueryOf<'GET /v1/agent/monitor'>['loglevel'],
      logjson: flags['log-json'],
    }
    const { body } = await api.transfer(locate('GET /v1/agent/monitor', { query }))
    const ended = finished(body).catch(() => {})
    body.on('data', (chunk: Buffer) => cli.print(chunk))
    if (!(await Promise.race([cli.nextStop(), ended]))) {
      throw new CliError('Remote side ended the monitor! The agent stopped or is unreachable.')
    }
    body.destroy()
  },
})
