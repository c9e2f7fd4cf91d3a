/** Speaks to the server port itself, as agents do. */
import { AgentLink } from '../../src/agent/link/index.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { apiRequest } from '../../src/ports/request.ts'
import { raftService } from '../../src/raft/transport/service.ts'
import type { OutgoingCredentials } from '../../src/rpc/credentials.ts'
import { OutgoingStream } from '../../src/rpc/outgoing-stream.ts'
import type { AgentProcess } from './agent-process.ts'
import { eventually } from './eventually.ts'

/** The value of the key `secret`, or `nothing` if the connection is refused. */
export async function readSecret(server: AgentProcess, credentials: OutgoingCredentials): Promise<string> {
  const link = new AgentLink({ log: silentLogger, datacenter: 'dc1', credentials })
  try {
    const { body } = await link.request(`${server.host}:8300`, apiRequest('GET', '/v1/kv/secret?raw'))
    return body.toString()
  } catch {
    return 'nothing'
  } finally {
    link.close()
  }
}

/** Resolves when these credentials can read `value`. A busy server may not accept a connection in time. */
export async function hasSecret(
  server: AgentProcess,
  credentials: OutgoingCredentials,
  value: string,
): Promise<void> {
  await eventually(`${server.name} shows ${value}`, async () => {
    return (await readSecret(server, credentials)) === value
  })
}

/** Resolves with the reason why the stream ended. */
export const callRaft = (credentials: OutgoingCredentials, address: string): Promise<string> =>
  new Promise((onEnd) => {
    const method = { method: raftService.Exchange, metadata: { from: 'a', to: 'b', cluster: 'dc1' } }
    const place = { address, datacenter: 'dc1', credentials, openTimeoutMs: 60_000 }
    return new OutgoingStream({ ...place, ...method }, { onOpen: () => {}, onMessage: () => {}, onEnd })
  })
