/** The endpoints that list the trusted root certificates. */
import { X509Certificate, createHash } from 'node:crypto'
import { readClientAuthority } from '../../../../agent/tls/client-authority.ts'
import type { Call } from '../../../../api/call.ts'
import { read } from '../../../../api/reading/registry-context.ts'
import { visibleToAll } from '../../../../api/reading/visibility.ts'
import { failure } from '../../../../base/failure.ts'
import { parseFlag } from '../../../../formats/parse-flag.ts'
import { encodeJson } from '../../../../consul-json/encode.ts'
import type { ApiReply } from '../../../../ports/request.ts'
import { clientAuthorityName } from '../../../../rpc/agent-name.ts'
import { metadataTopic, type Answer, type StateReader } from '../../../../state/index.ts'
import { activeRootOf, authorityIn, trustDomainOf, withColons } from '../authority.ts'
import { requireMesh, type CaContext } from './context.ts'
import { normalPem } from '../pem.ts'
import { joinPem, roots, type Root, type Roots } from '../records.ts'
import { rootTable } from '../tables.ts'
import { currentRoots } from '../validity.ts'

/** Also lists the CA of `auto_encrypt`, with which applications verify the HTTPS ports of client agents. */
export const listAllRoots = (context: CaContext, call: Call): Promise<ApiReply> =>
  listRoots(context, call, 'all')

/** For proxies, which must not accept the certificate of an agent. */
export const listMeshRoots = (context: CaContext, call: Call): Promise<ApiReply> =>
  listRoots(context, call, 'mesh')

type Extent = 'all' | 'mesh'

async function listRoots(context: CaContext, call: Call, extent: Extent): Promise<ApiReply> {
  const { registry } = context
  const { state } = registry
  if (extent === 'mesh' || !readClientAuthority(state)) requireMesh(context)
  const isPem = parseFlag(call.query.first('pem')?.toLowerCase() || 'false')
  if (isPem === undefined)
    throw failure('api.bad-request', { reason: "The 'pem' query parameter must be a boolean value" })
  const encode = (found: Roots | undefined): Buffer => {
    if (!found) throw failure('api.failed', { reason: 'The cluster has no root certificate yet' })
    if (!isPem) return encodeJson(roots.toJson(found))
    return Buffer.from(joinPem(found.roots.flatMap((root) => [root.rootCert, ...root.intermediateCerts])))
  }
  const topics = [metadataTopic, ...state.table(rootTable).all().topics]
  const run = (): Answer<Roots | undefined> =>
    rootsIn(state, extent, registry.isClockTrusted() ? registry.nowMs() : 0)
  const query = { key: `ca-roots ${extent}`, topics, run }
  const reply = await read(context, call, {
    query,
    form: isPem ? 'pem' : '',
    cacheable: true,
    visible: visibleToAll,
    encode,
  })
  return isPem
    ? { ...reply, headers: { ...reply.headers, 'Content-Type': 'application/pem-certificate-chain' } }
    : reply
}

function rootsIn(state: StateReader, extent: Extent, nowMs: number): Answer<Roots | undefined> {
  const authority = authorityIn(state)
  const active = activeRootOf(authority)
  const clients = readClientAuthority(state)?.certificate
  if (!authority || !active) return placeholderIn(state, clients)
  const { index } = state.table(rootTable).all().run()
  const others =
    extent === 'all' && clients
      ? [{ ...rootOf(clients, authority.configuration.clusterId), name: clientAuthorityName, active: false }]
      : []
  const current = currentRoots(authority.roots, nowMs)
  return {
    // Metadata has no index, but the `auto_encrypt` CA is written only once. A root's expiry involves no write either.
    index: index + others.length + authority.roots.length - current.length,
    value: {
      activeRootId: active.id,
      trustDomain: trustDomainOf(authority),
      roots: [...current.map(inNormalForm), ...others],
    },
  }
}

/** Release 0.4.0 and Consul stored certificates exactly as they were entered. */
const inNormalForm = (root: Root): Root => ({
  ...root,
  rootCert: normalPem(root.rootCert),
  intermediateCerts: root.intermediateCerts.map(normalPem),
})

/** Until there is a CA, tools that wait for a root get a placeholder that signs no leaves. */
function placeholderIn(state: StateReader, clients: string | undefined): Answer<Roots | undefined> {
  const pem = clients ?? state.metadata('mesh-root')
  const clusterId = state.metadata('cluster-id') ?? ''
  const root = pem === undefined ? undefined : rootOf(pem, clusterId)
  const value = root && { activeRootId: root.id, trustDomain: `${clusterId}.consul`, roots: [root] }
  return { index: clients === undefined ? 1 : 2, value }
}

function rootOf(pem: string, clusterId: string): Root {
  const certificate = new X509Certificate(pem)
  const key = certificate.publicKey.export({ type: 'spki', format: 'der' })
  return {
    id: certificate.fingerprint.toLowerCase(),
    name: 'Proconsul CA Root Cert',
    // The serial number has 16 bytes. As in Consul, only as many trailing bytes are reported as all clients can parse.
    serialNumber: Number(BigInt.asUintN(53, BigInt(`0x${certificate.serialNumber}`))),
    signingKeyId: withColons(createHash('sha256').update(key).digest('hex')),
    externalTrustDomain: clusterId,
    notBeforeMs: certificate.validFromDate.getTime(),
    notAfterMs: certificate.validToDate.getTime(),
    rootCert: pem,
    intermediateCerts: [],
    active: true,
    privateKeyType: 'ec',
    privateKeyBits: 256,
    createIndex: 1,
    modifyIndex: 1,
  }
}
