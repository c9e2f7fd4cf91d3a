import { pairLines } from '../../columns.ts'
import { recordCommand } from './record-command.ts'

const never = '0001-01-01T00:00:00Z'
const time = (text: string): string => (text === never ? 'never' : text)

export const replication = recordCommand({
  purpose: 'Prints the status of replicating policies, roles and tokens from the primary datacenter.',
  usage: '[flags]',
  examples: [['Of another datacenter', '-datacenter=west']],
  flags: {},
  errorPrefix: 'Error reading the replication status',
  find: ({ api }) => api.call('GET /v1/acl/replication'),
  text(status) {
    if (!status.Enabled)
      return 'Nothing is replicated: this is the primary datacenter, or access control is off there'
    const lines = pairLines(
      [
        ['Running', status.Running],
        ['Source', status.SourceDatacenter],
        ['Copies', status.ReplicationType],
        ['Policies', `up to index ${status.ReplicatedIndex}`],
        ['Roles', `up to index ${status.ReplicatedRoleIndex}`],
        ['Tokens', `up to index ${status.ReplicatedTokenIndex}`],
        ['Last success', time(status.LastSuccess)],
        ['Last error', `${time(status.LastError)} ${status.LastErrorMessage}`.trimEnd()],
      ],
      13,
    )
    return lines.join('\n')
  },
})
