/** The credentials that secure this agent's connections: its gossip keys and the configured certificates. */
import { join } from 'node:path'
import type { Logger } from '../../base/logger.ts'
import { openKeyring, type Keyring, type PoolEncryption } from '../../gossip/index.ts'
import type { TlsSource } from '../../ports/tls.ts'
import type { PoolName } from '../../rpc/agent-name.ts'
import { Credentials, type GuestList } from '../../rpc/credentials.ts'
import type { AgentConfig } from '../../config/config.ts'

/** The keyring of each encrypted gossip pool that this agent belongs to. */
export type Keyrings = Readonly<Record<PoolName, Keyring | undefined>>

/** Rejects with `gossip.bad-keyring`. */
export async function openKeyrings(config: AgentConfig, log: Logger): Promise<Keyrings> {
  const open = (pool: PoolName): Promise<Keyring | undefined> =>
    openKeyring(encryptionOf(config, pool), log.child({ area: pool === 'lan' ? 'gossip' : 'wan' }))
  // Only servers have a WAN pool.
  return { lan: await open('lan'), wan: config.wan && (await open('wan')) }
}

/** The keyring files have the same names as in Consul. */
const files = { lan: 'local.keyring', wan: 'remote.keyring' } as const

export function encryptionOf({ dataDir, gossip }: AgentConfig, pool: PoolName): PoolEncryption {
  const isKept = dataDir !== undefined && gossip.keepKeyring
  return {
    key: gossip.encryptKey,
    keyringFile: isKept ? join(dataDir, 'serf', files[pool]) : undefined,
    verifyIncoming: gossip.encryptVerifyIncoming,
    verifyOutgoing: gossip.encryptVerifyOutgoing,
  }
}

interface Owner {
  readonly config: AgentConfig
  readonly nodeId: string
  /** Agents with one of these keys can authenticate with it. */
  readonly keyrings: Partial<Keyrings>
  readonly tls: TlsSource
  readonly guests?: GuestList | undefined
  readonly log: Logger
}

export async function openCredentials({
  config,
  nodeId,
  keyrings,
  tls,
  guests,
  log,
}: Owner): Promise<Credentials> {
  const { datacenter, dns, gossip } = config
  const identities = { lan: await identityOf('lan'), wan: await identityOf('wan') }
  const encrypts = { incoming: gossip.encryptVerifyIncoming, outgoing: gossip.encryptVerifyOutgoing }
  return new Credentials({
    datacenter,
    domain: dns.domain,
    tls,
    identities,
    encrypts,
    guests,
    isIssued: config.tls.autoEncrypt.tls,
    log: log.child({ area: 'tls' }),
  })

  /** The code that creates certificates is loaded only if this agent needs it. */
  async function identityOf(pool: PoolName) {
    const ring = keyrings[pool]
    if (!ring) return undefined
    const { RingIdentity } = await import('../../rpc/ring-identity.ts')
    return new RingIdentity(ring, pool, nodeId)
  }
}
