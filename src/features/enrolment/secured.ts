/** What a cluster key or an enrolment gives to the other parts of an agent. */
import type { ProvidedSecurity, Network } from '../../agent/network.ts'
import type { Joiner } from '../../agent/membership/joiner.ts'
import type { Belonging } from '../../agent/membership/belonging/belonging.ts'
import type { Stop } from '../../base/stop.ts'
import type { AgentConfig } from '../../config/config.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { IssuedTokens } from '../../ports/agent-tokens.ts'
import type { Layer } from '../../ports/route.ts'
import type { TlsSettings } from '../../ports/tls.ts'
import type { Credentials } from '../../rpc/credentials.ts'
import type { AgentBasics, FeatureOnServer, ServerPorts } from '../feature.ts'

export type OpenOnServer = (
  ports: ServerPorts,
  network: Network,
) => FeatureOnServer & { readonly untilFounded: Layer }

export interface Secured extends ProvidedSecurity {
  readonly tokens: IssuedTokens
  /** Only on a server. */
  readonly openServer?: OpenOnServer
  /** Only on a server. Rejects an unusable key file. The returned function applies it. */
  readonly read?: (config: AgentConfig) => () => void
  /** Only on a host. Runs once gossip is open. */
  readonly startRenewal?: (parts: RenewalParts) => Stop
}

export interface SecuredParts extends AgentBasics {
  readonly dataDir: string
  readonly nodeId: string
}

export interface RenewalParts {
  readonly pool: GossipPool
  readonly joiner: Pick<Joiner, 'joinOnce'>
  readonly belonging: Belonging
  readonly credentials: Pick<Credentials, 'onRefused'>
  readonly onFatal: (error: Error) => void
}

/** The `generation` of an agent's gossip keys. A host renews when a server has a later one. */
export const generationTag = 'keys'
/** The gossip query that asks a host to renew. */
export const renewQuery = 'proconsul:renew'

export const tlsWith = (own: Pick<TlsSettings, 'certificate' | 'key' | 'authorities'>): TlsSettings => ({
  ...own,
  minVersion: 'TLSv1.3',
  ciphers: undefined,
  verifyIncoming: true,
  verifyOutgoing: true,
  verifyServerHostname: true,
})
