/** Issues certificates to Consul agents with `auto_encrypt.tls`, from the CA for our own clients. */
import { failure } from '../base/failure.ts'
import type { CertificateIssuer } from '../consul-rpc/index.ts'
import type { Registry } from '../ports/registry.ts'
import { apiRequest, type ApiHandler } from '../ports/request.ts'
import type { Credentials } from '../rpc/credentials.ts'
import type { AgentConfig } from '../config/config.ts'
import { readClientAuthority, type CertificateQuestion } from '../agent/tls/client-authority.ts'

/** Serves clients that have no certificate yet. `provesKey`: they must prove that they have the gossip key. */
export type CertificateApi = (rules: {
  readonly provesKey: boolean
  readonly issuerKeyId?: string | undefined
}) => ApiHandler

interface IssuerParts {
  readonly certificates: CertificateApi
  readonly registry: Registry
  readonly credentials: Pick<Credentials, 'settings'>
}

/** How a request names the agent that it is for. Agents do not know the trust domain yet. */
const agentUri = /^spiffe:\/\/[^/]+(?:\/ap\/[^/]+)?\/agent\/client\/dc\/([^/]+)\/id\/([^/]+)$/

/** Undefined unless this server issues certificates. */
export function consulIssuer(
  { certificates, registry, credentials }: IssuerParts,
  { datacenter, tls }: AgentConfig,
): CertificateIssuer | undefined {
  if (!tls.autoEncrypt.allowTls) return undefined
  const trustDomain = (): string => `${registry.state.metadata('cluster-id') ?? ''}.consul`
  return {
    datacenter,
    authority() {
      const authority = readClientAuthority(registry.state)
      if (!authority) throw failure('raft.no-leader')
      return authority.certificate
    },
    serverAuthorities: () => credentials.settings?.authorities ?? [],
    verifiesServerHostname: () => credentials.settings?.verifyServerHostname ?? false,
    async isForAgent(request) {
      const { readSigningRequest } = await import('../rpc/signing-request.ts')
      return agentUri.test(readSigningRequest(request).uris[0] ?? '')
    },
    async issue(request, token, issuerKeyId) {
      const { readSigningRequest } = await import('../rpc/signing-request.ts')
      const { publicKey, uris, ...https } = readSigningRequest(request)
      const [, place, name = ''] = agentUri.exec(uris[0] ?? '') ?? []
      if (place !== datacenter) {
        const reason = `the request is not for a client agent in datacenter ${datacenter}: ${uris.join(', ')}`
        throw failure('access.refused', { reason })
      }
      const node = decodeURIComponent(name)
      const key = publicKey.export({ type: 'spki', format: 'pem' }).toString()
      const question: CertificateQuestion = { node, publicKey: key, proof: '', https }
      const asked = apiRequest('PUT', '/v1/client-certificate', question)
      // Consul agents cannot prove that they have the gossip key.
      const issue = certificates({ provesKey: false, issuerKeyId })
      const { status, body } = await issue({ ...asked, headers: { 'x-consul-token': token } })
      if (status !== 200) throw new Error(body.toString())
      const uri = `spiffe://${trustDomain()}/agent/client/dc/${place}/id/${name}`
      return { node, uri, certificate: body.toString() }
    },
  }
}
