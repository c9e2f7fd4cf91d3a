import { agentCommand } from '../command.ts'

export const reload = agentCommand({
  purpose: 'Makes the agent reload its configuration, as SIGHUP does.',
  usage: '[flags]',
  examples: [['After changing a file', '']],
  flags: {},
  errorPrefix: 'Error reloading',
  async run({ api, cli }) {
    await api.send('PUT /v1/agent/reload')
    cli.print('Configuration reload triggered\n')
  },
})
