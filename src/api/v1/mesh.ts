import { X509Certificate, createHash } from 'node:crypto'
import type { ApiReply } from '../../ports/request.ts'
import { failure } from '../../base/failure.ts'
import { metadataTopic } from '../../state/topics.ts'
import type { Call } from '../call.ts'
import { encodeJson } from '../../consul-json/encode.ts'
import { read, type RegistryContext } from '../reading/registry-context.ts'
import { visibleToAll } from '../reading/visibility.ts'

/**
 * The authority of `auto_encrypt`, with which programs verify the HTTPS ports of clients. Until there is one, it is the
 * root certificate of a service mesh without members.
 */
export async function listRoots(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { state } = context.registry
  const isPem = isPemWanted(call)
  const run = () => {
    const pair = state.metadata('client-authority')
    if (pair === undefined) return { index: 1, value: state.metadata('mesh-root') }
    // Its private key follows the certificate.
    return { index: 2, value: new X509Certificate(pair).toString() }
  }
  const encode = (pem: string | undefined): Buffer => {
    if (pem === undefined) throw failure('api.failed', { reason: 'The cluster has no root certificate yet' })
    return isPem ? Buffer.from(pem) : encodeJson(rootsJson(pem, state.metadata('cluster-id') ?? ''))
  }
  const query = { key: 'mesh-root', topics: [metadataTopic], run }
  const reply = await read(context, call, { query, form: isPem ? 'pem' : '', visible: visibleToAll, encode })
  return isPem
    ? { ...reply, headers: { ...reply.headers, 'Content-Type': 'application/pem-certificate-chain' } }
    : reply
}

function isPemWanted({ query }: Call): boolean {
  const text = query.first('pem') || 'false'
  if (/^(?:1|t|true|0|f|false)$/i.test(text)) return /^[1t]/i.test(text)
  throw failure('api.bad-request', { reason: "The 'pem' query parameter must be a boolean value" })
}

function rootsJson(pem: string, clusterId: string): object {
  const certificate = new X509Certificate(pem)
  const key = certificate.publicKey.export({ type: 'spki', format: 'der' })
  const id = certificate.fingerprint.toLowerCase()
  const root = {
    ID: id,
    Name: 'Proconsul CA Root Cert',
    // It has 16 bytes. Like Consul, this only has the last ones, as many as all programs can read.
    SerialNumber: Number(BigInt.asUintN(53, BigInt(`0x${certificate.serialNumber}`))),
    SigningKeyID: createHash('sha256')
      .update(key)
      .digest('hex')
      .replace(/..(?!$)/g, '$&:'),
    ExternalTrustDomain: clusterId,
    NotBefore: certificate.validFromDate.toISOString(),
    NotAfter: certificate.validToDate.toISOString(),
    RootCert: pem,
    IntermediateCerts: null,
    Active: true,
    PrivateKeyType: 'ec',
    PrivateKeyBits: 256,
    CreateIndex: 1,
    ModifyIndex: 1,
  }
  return { ActiveRootID: id, TrustDomain: `${clusterId}.consul`, Roots: [root] }
}

/** There is no service mesh, so agents have no certificates for it. */
export function refuseConnect(): never {
  const reason = 'There is no service mesh, so it has no certificates'
  throw failure('api.failed', { reason })
}
