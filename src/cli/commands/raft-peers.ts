import { clusterFlags } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

const { datacenter } = clusterFlags

export const removePeer = agentCommand({
  purpose: "Removes a failed server from the Raft group. For a running server, use 'leave'.",
  usage: '[flags]',
  examples: [
    ['By the ID that list-peers prints', '-id=55a061af-…'],
    ['By its address', '-address=10.0.0.4:8300'],
  ],
  flags: {
    id: { kind: 'text', value: 'ID', help: 'ID of the server' },
    address: { kind: 'text', value: 'HOST:PORT', help: 'Address of the server' },
    datacenter,
  },
  errorPrefix: 'Error removing peer',
  async run({ flags: { id, address }, api, cli }) {
    if (!id && !address) {
      throw new CliError('Error removing peer: an address or id is required for the peer to remove')
    }
    if (id && address) throw new CliError('Error removing peer: use either the address or the ID, not both')
    await api.send('DELETE /v1/operator/raft/peer', { query: { id, address } })
    cli.print(id ? `Removed peer with id "${id}"\n` : `Removed peer with address "${address}"\n`)
  },
})

export const transferLeader = agentCommand({
  purpose: 'Transfers leadership to another server.',
  usage: '[flags]',
  examples: [
    ['To the server with the most up-to-date log', ''],
    ['To a server by the ID that list-peers prints', '-id=55a061af-…'],
  ],
  flags: { id: { kind: 'text', value: 'ID', help: 'ID of the new leader' }, datacenter },
  errorPrefix: 'Error transferring leadership',
  async run({ flags: { id }, api, cli }) {
    await api.send('POST /v1/operator/raft/transfer-leader', { query: { id } })
    cli.print('Success\n')
  },
})
