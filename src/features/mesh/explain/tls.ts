/** Whether both ends can agree on a TLS version and cipher suite under the `mesh` config entry. */
import type { MeshEntry } from '../entries/kinds/mesh.ts'
import { builtInOffer, envoyOffer, fitsLeaves, type Offer } from '../entries/validation/tls.ts'
import { about, type Facts, type Finding } from './facts.ts'
import type { Program } from '../xds/status/running.ts'

const say = about('tls')
const remedy = 'correct TLS in the mesh config entry'

/** The entry does not apply to libraries, which have the same defaults as the built-in proxy. */
function offerOf(program: Program, direction: 'incoming' | 'outgoing', tls: MeshEntry['tls']): Offer {
  if (program === 'envoy') return envoyOffer(tls, direction)
  return builtInOffer(program === 'built-in' ? tls : undefined, direction)
}

export function explainTls({ mesh }: Facts, caller: Program, receiver: Program): Finding[] {
  if ('problem' in mesh) return [say('unknown', `the mesh config entry: ${mesh.problem}`)]
  const tls = mesh.value?.tls
  const [client, server] = [offerOf(caller, 'outgoing', tls), offerOf(receiver, 'incoming', tls)]
  const version = Math.min(client.max, server.max)
  if (version < Math.max(client.min, server.min)) {
    const range = ({ min, max }: Offer): string => `at least TLS 1.${min} and at most 1.${max}`
    return [
      say('failed', `the caller offers ${range(client)}, and the receiver accepts ${range(server)}`, remedy),
    ]
  }
  if (version < 2)
    return [say('unknown', `only TLS 1.${version} is left, which proxies may not have`, remedy)]
  if (version === 3 || client.suites.some((suite) => fitsLeaves(suite) && server.suites.includes(suite)))
    return []
  const message = 'the two ends use TLS 1.2, and share no ECDSA cipher suite, which leaf certificates need'
  return [say('failed', message, remedy)]
}
