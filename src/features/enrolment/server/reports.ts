/** Servers ask each other which keys they have. Each question opens a connection, so only a key that is trusted now can answer. */
import { ask, connectionMsMax } from '../exchange.ts'
import type { Parts } from './parts.ts'
import type { KeyState } from './server-keys.ts'

type Question = { readonly about: 'server' | 'datacenter' }

export interface Report {
  readonly node: string
  readonly datacenter: string
  /** The fingerprints in its key file. Empty if it has not answered. */
  readonly keys: readonly string[]
  /** See `KeyRecord`. */
  readonly needed: readonly string[]
  readonly cluster?: string | undefined
  readonly state?: KeyState | undefined
  readonly error?: string
}

export const answerServer = async (parts: Parts, question: unknown): Promise<readonly Report[]> =>
  (question as Question).about === 'datacenter' ? askOwnServers(parts) : [own(parts)]

export const askServer = (parts: Parts, address: string, node = ''): Promise<readonly Report[]> =>
  askAny(parts, [address], { node, datacenter: parts.config.datacenter })

/** Has an entry for each server of each Raft group, and for each datacenter that does not answer. */
export async function askAllServers(parts: Parts): Promise<readonly Report[]> {
  const { datacenters } = parts.network
  const others = datacenters.others().filter(({ status }) => status !== 'left')
  const asked = others.map(({ name }) => {
    const addresses = datacenters.clusters(name)?.[0]?.servers.map(({ address }) => address) ?? []
    return askAny(parts, addresses, { node: '', datacenter: name })
  })
  return (await Promise.all([askOwnServers(parts), ...asked])).flat()
}

function own({ config: { nodeName: node, datacenter }, keys, registry }: Parts): Report {
  const cluster = registry.state.metadata('cluster-id')
  // A server without data would only repeat what others have told it.
  const state = cluster ? keys.state : undefined
  return { node, datacenter, keys: keys.fingerprints, needed: keys.record.needed, cluster, state }
}

export async function askOwnServers(parts: Parts): Promise<readonly Report[]> {
  const { registry, network, nodeId } = parts
  const others = registry.raft().servers.filter(({ id }) => id !== nodeId)
  const asked = others.map(({ id, node, address }) =>
    askServer(parts, network.servers.addressOf(id, address), node),
  )
  return [own(parts), ...(await Promise.all(asked)).flat()]
}

/** A server of another datacenter answers for all of its group, and needs time to ask them. */
async function askAny(
  { config, keys }: Parts,
  addresses: readonly string[],
  { node, datacenter }: Pick<Report, 'node' | 'datacenter'>,
): Promise<readonly Report[]> {
  const isOwn = datacenter === config.datacenter
  const question: Question = { about: isOwn ? 'server' : 'datacenter' }
  const call = { datacenter, domain: config.dns.domain, timeoutMs: connectionMsMax / (isOwn ? 4 : 2) }
  let error = 'none of its servers is alive'
  for (const address of addresses) {
    const answer = await ask(address, question, { ...call, tls: keys.current }).catch(
      (reason: Error) => reason,
    )
    if (Array.isArray(answer)) return answer as Report[]
    error = answer instanceof Error ? answer.message : `it lacks the cluster key ${keys.first.fingerprint}`
  }
  return [{ node, datacenter, keys: [], needed: [], error }]
}
