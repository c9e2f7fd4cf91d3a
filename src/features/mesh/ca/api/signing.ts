/** The leader signs leaf certificates. In the primary datacenter, it also signs the intermediates of secondary datacenters. */
import { X509Certificate, createPublicKey } from 'node:crypto'
import type { Call } from '../../../../api/call.ts'
import { jsonReply } from '../../../../api/replies.ts'
import { badRequest, failure } from '../../../../base/failure.ts'
import type { ApiReply } from '../../../../ports/request.ts'
import * as decode from '../../../../records/decode.ts'
import type { SigningRequest } from '../../../../rpc/signing-request.ts'
import { entriesOf } from '../../entries/table.ts'
import { parseServiceUri, serviceUri, type ServiceIdentity } from '../../names.ts'
import {
  activeRootOf,
  authorityIn,
  bitsOf,
  crossChainOf,
  issuerOf,
  signerOf,
  supportedKeys,
  trustDomainOf,
  withColons,
  type Issuer,
} from '../authority.ts'
import { settingsIn } from '../configuration.ts'
import { noAuthority, requireMesh, type CaContext } from './context.ts'
import { hostOf, refusalOfNames, whyNotInLeaf } from './dns-names.ts'
import { lacksKey } from '../expiry.ts'
import { dnsNamesMax, joinPem, leaf, serviceNameProblem } from '../records.ts'
import { rootTable, type Authority } from '../tables.ts'
import type { Vault } from '../vault/vault.ts'

/** Consul agents send `CSR`. Our agents send the other fields, and so need no ASN.1 library. */
const readBody = decode.object({
  CSR: decode.text,
  PublicKey: decode.text,
  Service: decode.text,
  DNSNames: decode.list(decode.text),
  /** See `proofOf`. Agents send it only after `mesh.needs-proof`. */
  Proof: decode.text,
})

type Body = ReturnType<typeof readBody>

const bodyBytesMax = 512 * 1024
/** A new cluster creates its CA within this time. */
const foundingMs = 5_000

export async function signLeaf(context: CaContext, call: Call): Promise<ApiReply> {
  const { registry, signing } = context
  const body = bodyOf(context, call)
  const { publicKey, uris, ...names } = await requestIn(body)
  const identity = body.CSR === '' ? undefined : identityIn(uris)
  const service = identity?.service ?? body.Service
  const problem = serviceNameProblem(service)
  if (problem !== undefined) throw badRequest(problem)
  call.rights.require('service', 'write', service)
  await untilFounded(context, call)
  const own = {
    trustDomain: trustDomainOf(signingAuthority(context).authority),
    datacenter: registry.datacenter,
  }
  if (identity && (identity.trustDomain !== own.trustDomain || identity.datacenter !== own.datacenter))
    throw badRequest(
      `the request is for ${uris[0]}, but this is datacenter ${own.datacenter} of ${own.trustDomain}`,
    )
  const wanted = permittedNames(context, service, names)
  // Check the proof first, so that the rate limit and the log do not count a request that will be repeated.
  proofIn(body, signingAuthority(context).authority)
  if (!signing.bucket.take()) {
    signing.limited.add(1)
    throw failure('mesh.sign-rate')
  }
  const certificates = await import('../certificates.ts')
  const { hostFilterOf } = await import('../constraints.ts')
  // Committing this entry also proves that this server is still the leader, so its root and permissions are current.
  const { index: position } = await registry.write({ type: 'count-leaf' })
  // After a restore, state indexes are ahead of the log, and so are the indexes of the leaves that agents hold.
  const index = position + registry.state.indexOffset
  await call.rights.renew()
  call.rights.require('service', 'write', service)
  const { authority, issuer, root } = signingAuthority(context)
  const [uri, nowMs] = [serviceUri({ ...own, service }), registry.nowMs()]
  const lifetimeMs = settingsIn(authority.configuration.config).LeafCertTTL
  const isPermitted = wanted.length > 0 && hostFilterOf(root.rootCert)
  const dnsNames = isPermitted ? wanted.filter(isPermitted) : wanted
  const request = { publicKey, proof: proofIn(body, authority), uri, dnsNames, nowMs, lifetimeMs }
  const signer = signerOf(authority)
  const pem = signer
    ? certificates.signLeaf(signer, request)
    : await (await vaultOf(context, authority)).signLeaf(issuer.certificate, request)
  const { serialNumber, validFromDate, validToDate } = new X509Certificate(pem)
  const intermediates = issuer.isRoot ? [] : [issuer.certificate.toString()]
  signing.signed.add(1)
  const json = leaf.toJson({
    serialNumber: withColons(serialNumber),
    certPem: joinPem([pem, ...intermediates, ...crossChainOf(authority, nowMs)]),
    privateKeyPem: '',
    service,
    serviceUri: uri,
    validAfterMs: validFromDate.getTime(),
    validBeforeMs: validToDate.getTime(),
    createIndex: index,
    modifyIndex: index,
  })
  return jsonReply({ ...json, RootID: root.id, SigningKeyID: root.signingKeyId })
}

export async function signIntermediate(context: CaContext, call: Call): Promise<ApiReply> {
  const { registry, ca } = context
  const body = bodyOf(context, call)
  const { publicKey } = await requestIn(body)
  if (registry.datacenter !== ca.primaryDatacenter)
    throw failure('api.failed', { reason: `not the primary datacenter, which is ${ca.primaryDatacenter}` })
  const certificates = await import('../certificates.ts')
  await registry.readBarrier('consistent')
  const { authority, root } = signingAuthority(context)
  const signer = signerOf(authority)
  if (!signer) {
    const key = { publicKey, proof: proofIn(body, authority) }
    const vault = await vaultOf(context, authority)
    return jsonReply(
      await vault.signIntermediate(new X509Certificate(root.rootCert), trustDomainOf(authority), key),
    )
  }
  if (!signer.isRoot || !certificates.maySignAuthorities(signer))
    throw failure('api.failed', {
      reason: 'the active root may not sign an intermediate; rotate to one that may',
    })
  const lifetimeMs = settingsIn(authority.configuration.config).IntermediateCertTTL
  const uri = `spiffe://${trustDomainOf(authority)}`
  return jsonReply(
    certificates.signIntermediate(signer, { publicKey, uri, nowMs: registry.nowMs(), lifetimeMs }),
  )
}

const vaultOf = ({ ca }: CaContext, { configuration }: Authority): Promise<Vault> =>
  ca.vaults.of(configuration.config)

function proofIn({ CSR, Proof }: Body, { configuration }: Authority): string {
  if (configuration.usesVault && CSR + Proof === '') throw failure('mesh.needs-proof')
  return CSR || Proof
}

function bodyOf(context: CaContext, { request: { body } }: Call): Body {
  requireMesh(context)
  if (body.length > bodyBytesMax)
    throw failure('api.too-large', {
      reason: `a certificate request may have ${bodyBytesMax} bytes, and has ${body.length}`,
    })
  return decode.decodeBody(body, readBody)
}

async function requestIn({ CSR, PublicKey, Proof, DNSNames: dnsNames }: Body): Promise<SigningRequest> {
  const { readSigningRequest } = await import('../../../../rpc/signing-request.ts')
  let request: SigningRequest
  try {
    request =
      CSR === ''
        ? { publicKey: createPublicKey(PublicKey), uris: [], dnsNames, ipAddresses: [] }
        : readSigningRequest(CSR)
  } catch {
    throw badRequest(
      'provide CSR, a PEM-encoded certificate request that is signed with its own key, or PublicKey in PEM',
    )
  }
  if (bitsOf(request.publicKey) === undefined) throw badRequest(`the key must be ${supportedKeys}`)
  // Validate the proof here, because a rejection by Vault would make the leader suspect a Vault failure.
  const isProven = (): boolean => {
    try {
      return readSigningRequest(Proof).publicKey.equals(request.publicKey)
    } catch {
      return false
    }
  }
  if (Proof === '' || isProven()) return request
  throw badRequest('Proof must be a certificate request in PEM that is signed with the key in PublicKey')
}

function identityIn(uris: readonly string[]): ServiceIdentity {
  const [uri] = uris
  if (uri === undefined || uris.length > 1)
    throw badRequest(`the request must have exactly one URI, and has ${uris.length}`)
  const identity = parseServiceUri(uri)
  if (identity) return identity
  throw badRequest(
    `${JSON.stringify(uri.slice(0, 300))} is not a service URI; this CA signs only service certificates`,
  )
}

function permittedNames(
  { registry, ca }: CaContext,
  service: string,
  { dnsNames, ipAddresses }: Pick<SigningRequest, 'dnsNames' | 'ipAddresses'>,
): readonly string[] {
  if (ipAddresses.length > 0)
    throw badRequest(`a service's leaf certificate cannot have IP addresses; remove ${ipAddresses[0]}`)
  // The catch-all host `*` has no equivalent in a certificate.
  const names = [...new Set(dnsNames.map(hostOf))].filter((name) => name !== '*')
  if (names.length === 0) return names
  if (names.length > dnsNamesMax)
    throw badRequest(`a leaf certificate may have ${dnsNamesMax} DNS names, not ${names.length}`)
  const reason = refusalOfNames(service, names, { entries: entriesOf(registry.state), domain: ca.domain })
  if (reason !== undefined) throw badRequest(reason)
  return names.filter((name) => whyNotInLeaf(name, ca.domain) === undefined)
}

/** Proxies often start together with a new cluster. */
async function untilFounded(
  { registry, blocking, ca }: CaContext,
  { request: { cancellation } }: Call,
): Promise<void> {
  if (activeRootOf(authorityIn(registry.state)) || ca.problem() !== undefined) return
  const { topics } = registry.state.table(rootTable).all()
  await blocking.untilTouched(topics, { mode: 'stale', waitMs: foundingMs, cancellation })
}

interface SigningAuthority {
  readonly authority: Authority
  readonly root: Authority['roots'][number]
  readonly issuer: Issuer
}

function signingAuthority(context: CaContext): SigningAuthority {
  const authority = authorityIn(context.registry.state)
  const [root, issuer] = [activeRootOf(authority), issuerOf(authority)]
  if (!authority || !root) throw noAuthority(context)
  if (!issuer) throw failure('api.failed', { reason: lacksKey(authority) })
  const end = issuer.certificate.validToDate
  if (end.getTime() > context.registry.nowMs()) return { authority, root, issuer }
  const reason = `the signing certificate expired at ${end.toISOString()}; run proconsul info on the leader for the remedy`
  throw failure('api.failed', { reason })
}
