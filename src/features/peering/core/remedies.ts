/** Explains a failed link with its cause and its remedy. Pure. */
import { causes, type Cause, type PeerError } from '../protocol/peer-error.ts'

const newToken = "run 'peering generate-token' at the peer, and 'peering establish' here"
const behindNat = 'behind NAT, the token needs -server-external-addresses'

const remedies: Readonly<Record<Cause, string>> = {
  unreachable: `check the route to that address, and that firewalls allow its port; ${behindNat}`,
  'closed-port': `the port is closed, so the peer's servers are down or were replaced, or have deleted the peering, or a firewall blocks it; ${behindNat}; if they will not return, ${newToken}`,
  'not-leader':
    'none of these servers leads the peer; check its leader, and that its addresses, or -server-external-addresses, include all servers',
  ended: 'it is dialed again every few seconds',
  'unknown-peering': `the peer has deleted this peering, or was restored from a backup; ${newToken}`,
  certificate: `another server or a proxy answers at that address, or the peer has replaced its CA; check the address, or ${newToken}`,
  protocol: 'check that the address is the peering port, which in Consul is grpc_tls',
  limit: 'export fewer services or instances',
  taken: `if that is a copy of this cluster, stop it, or ${newToken}; if this is the copy, set peering.enabled = false`,
  denied: `the secret is used, expired or replaced; ${newToken}`,
}

/** `failures` has the last one at each address. A follower's refusal must not hide what the leader has said. */
export function explainFailures(failures: ReadonlyMap<string, PeerError>): string | undefined {
  const rank = ({ kind }: PeerError): number => causes.indexOf(kind)
  const [mostTelling] = [...failures].toSorted(([, a], [, b]) => rank(b) - rank(a))
  if (!mostTelling) return undefined
  const [address, { kind, message }] = mostTelling
  return `${address}: ${message}; ${remedies[kind]}`
}

/** An acceptor knows only how the last stream has ended. */
export function explainEnd({ kind, message }: PeerError): string {
  const waiting = "the peer has not dialed since, and 'peering read' there tells why"
  return `${message}; ${kind === 'limit' ? remedies.limit : waiting}`
}
