import { clusterFlags } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import { expectNoArguments } from './acl/record-command.ts'

export const logout = agentCommand({
  purpose: 'Deletes a token that was created by login.',
  usage: '-token-file=FILE',
  examples: [['The one that login wrote', '-token-file=token']],
  flags: clusterFlags,
  errorPrefix: 'Error destroying token',
  async run({ args, api }) {
    expectNoArguments({ args })
    await api.send('POST /v1/acl/logout')
  },
})
