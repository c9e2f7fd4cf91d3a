import { newKeyPair } from '../../net/tls/keys.ts'

const validYears = 10

/**
 * Creates a root certificate for the trust domain of this cluster, as PEM. Until the mesh has a CA, Consul's clients and test kits
 * wait for a root certificate. Its private key is discarded, so nothing is ever signed with it.
 */
export async function createMeshRoot(clusterId: string, nowMs: number): Promise<string> {
  const { createCertificate } = await import('../../rpc/certificate.ts')
  const { publicKey, privateKey } = newKeyPair()
  const name = { CN: `Proconsul CA ${clusterId.slice(0, 8)}` }
  const notAfter = new Date(nowMs)
  notAfter.setUTCFullYear(notAfter.getUTCFullYear() + validYears)
  return createCertificate({
    subject: name,
    publicKey,
    issuer: { name, key: privateKey },
    notBefore: new Date(nowMs),
    notAfter,
    isAuthority: true,
    uris: [`spiffe://${clusterId}.consul`],
  })
}
