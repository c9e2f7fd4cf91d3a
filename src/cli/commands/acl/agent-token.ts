import type { PathOf } from '../../../../sdk/src/transport/request.ts'
import { clusterFlags } from '../../agent-api.ts'
import { agentCommand } from '../../command.ts'
import { CliError } from '../../cli-error.ts'
import { readText } from '../kv-put.ts'

const types = ['default', 'agent', 'recovery', 'replication', 'config_file_service_registration', 'dns']

export const setAgentToken = agentCommand({
  purpose:
    'Sets a token that the agent uses itself. It survives restarts, until the same token changes in the configuration.',
  usage: `[flags] TYPE TOKEN`,
  examples: [
    ['Set the token to register its node and services', 'agent c4d0f8df-3aba-4ab6-a7a0-35b760dc29a1'],
    ['Set the token for requests without one, from a file', 'default @token.txt'],
  ],
  flags: { datacenter: clusterFlags.datacenter },
  errorPrefix: 'Failed to set ACL token',
  async run({ args, api, cli }) {
    const [type, token, ...more] = args
    if (type === undefined) throw new CliError('Error! Missing TYPE and TOKEN arguments')
    if (!types.includes(type)) throw new CliError(`Unknown token type: ${type}; choose ${types.join(', ')}`)
    if (token === undefined) throw new CliError('Error! Missing TOKEN argument')
    if (more.length > 0) throw new CliError(`Error! Too many arguments: expected 2 got ${args.length}`)
    const secret = (await readText(token, cli)).trim()
    const purpose = (
      type === 'recovery' ? 'agent_recovery' : type
    ) as PathOf<'PUT /v1/agent/token/{purpose}'>['purpose']
    await api.send('PUT /v1/agent/token/{purpose}', { path: { purpose }, body: { Token: secret } })
    cli.print(`ACL token "${type}" set successfully\n`)
  },
})
