/** For `record.ts`: uses the features of format level 10. The proxies of `record-level-4.ts` get its hashed virtual IPs. */
import type { AgentProcess } from '../support/agent-process.ts'

export async function writeLevel10(server: AgentProcess): Promise<void> {
  const TLS = { Incoming: { TLSMinVersion: 'TLSv1_3', ECDHCurves: ['X25519MLKEM768', 'X25519'] } }
  await server.put('/v1/config', { Kind: 'mesh', TLS })
  const Services = [{ Name: 'db', Consumers: [{ Peer: 'east' }] }]
  await server.put('/v1/config', { Kind: 'exported-services', Name: 'default', Services })
}

/** The server needs the peer `east`, with the shared name `mail`. */
export async function writePeeredLevel10(server: AgentProcess): Promise<void> {
  await server.put('/v1/peering/east', { ListedNames: ['mail'] })
  await server.put('/v1/health/silence', { Peer: 'east', Reason: 'migration', TTL: '720h' })
}
