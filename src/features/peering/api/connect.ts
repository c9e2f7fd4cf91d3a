/** Creates peerings: the acceptor issues a token, and the dialer uses it. */
import type { Call } from '../../../api/call.ts'
import { jsonReply, withWarnings } from '../../../api/replies.ts'
import { badRequest, failure } from '../../../base/failure.ts'
import { newKeyPair } from '../../../net/tls/keys.ts'
import { isLoopback } from '../../../net/dial/loopback.ts'
import { reservedLabels } from '../../../dns/answer/subject.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { decodeBody, each, ignored, onlyDefault } from '../../../records/decode.ts'
import { field, record } from '../../../records/record.ts'
import { labels, text, texts } from '../../../records/types.ts'
import type { createCertificate as CreateCertificate } from '../../../rpc/certificate.ts'
import { metaProblems } from '../../mesh/entries/validation/rules.ts'
import { addressesMax, decodeToken, encodeToken, isAddress, serverNameOf, type Token } from '../core/token.ts'
import {
  isAcceptor,
  isDialer,
  withoutRole,
  type Identity,
  type Peering,
  type PeeringPatch,
} from '../state/peerings.ts'
import type { PeeringContext } from './context.ts'
import { requireReconnecting } from './rights.ts'
import { currentPeering, requireWritable, storePeering } from './store.ts'

const common = { name: field('PeerName', text), meta: field('Meta', labels) }
const options = { alsoAccepted: { Partition: onlyDefault, ...each(ignored, 'Datacenter', 'Token') } }
const tokenRequest = record({ ...common, external: field('ServerExternalAddresses', texts) }, options)
const establishRequest = record({ ...common, token: field('PeeringToken', text) }, options)

/** A token for an existing peering gives its exports to whoever finds it, so it must not stay valid in an old log. */
const renewalLifetimeMs = 86_400_000

/** A peer with such a name could not be told from the keyword in DNS, or from the route. */
const reservedNames = new Set([...reservedLabels, 'query', 'token', 'establish'])

function requireValid({ name, meta }: Pick<Peering, 'name' | 'meta'>): void {
  if (name === '') throw badRequest('PeerName is required')
  const isLabel = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(name)
  if (!isLabel || reservedNames.has(name)) {
    const remedy = isLabel
      ? 'it is reserved; choose another'
      : 'use up to 63 lower-case letters, digits and dashes'
    throw failure('api.failed', {
      reason: `${JSON.stringify(name.slice(0, 80))} is not a valid peer name: ${remedy}`,
    })
  }
  const [problem] = metaProblems('Meta', meta ?? {})
  if (problem) throw badRequest(problem)
}

function requireEnabled({ hub }: PeeringContext): void {
  if (!hub.isEnabled) throw badRequest('peering is disabled; set peering.enabled = true on all servers')
}

export async function createToken(context: PeeringContext, call: Call): Promise<ApiReply> {
  const { registry, hub } = context
  const { name, meta, external } = decodeBody(call.request.body, tokenRequest.fromJson)
  requireValid({ name, meta })
  requireAddresses(external)
  const existing = await currentPeering(context, call, name)
  requireEnabled(context)
  if (hub.port < 0)
    throw badRequest(
      'ports.peering is -1, so no peer can dial this cluster; set it, or generate the token at the peer',
    )
  const { createCertificate } = await import('../../../rpc/certificate.ts')
  const secret = registry.newId()
  let issued = { id: '', certificate: '' }
  const issue = (): Promise<number | undefined> =>
    storePeering(context, name, (before) => {
      if (before && isDialer(before))
        throw badRequest(`this cluster dials ${name}; generate the token there, or delete the peering first`)
      if (before) requireReconnecting(call.rights, registry.state, before)
      const id = before?.id ?? registry.newId()
      const role =
        before && isAcceptor(before) ? {} : { ...withoutRole, ...newIdentity(id, createCertificate) }
      const isFresh = !before || before.state === 'TERMINATED'
      const patch: PeeringPatch = {
        ...role,
        ...(isFresh && { state: 'PENDING', stateSinceMs: registry.nowMs() }),
        ...(!before && { meta }),
        tokenHash: registry.hashOf(secret),
        tokenExpiresMs: before ? registry.nowMs() + renewalLifetimeMs : 0,
      }
      issued = { id, certificate: patch.certificate ?? before?.certificate ?? '' }
      return { verb: before ? 'update' : 'create', id, patch }
    })
  const index = await (existing ? issue() : hub.withinLimit(issue))
  const token = encodeToken({
    roots: [issued.certificate],
    manualAddresses: external,
    addresses: hub.addresses(),
    serverName: serverNameOf(issued.id),
    peerId: issued.id,
    secret,
    datacenter: registry.datacenter,
  })
  const reply = withWarnings(jsonReply({ PeeringToken: token }), reachWarnings(hub, external))
  return { ...reply, appliedIndex: index as number }
}

/** Both set-ups can be right, on one machine or with a load balancer, so neither is refused. */
function reachWarnings(
  { host, serverCount }: PeeringContext['hub'],
  external: readonly string[],
): readonly string[] {
  return [
    isLoopback(host) &&
      `the peering port listens on ${host}, which no other host or container can reach; for such a peer, set addresses.peering`,
    new Set(external).size === 1 &&
      serverCount > 1 &&
      `${external[0]} stands for ${serverCount} servers, and only their leader accepts peers; unless it is a load balancer or a name for all of them, list each server in -server-external-addresses`,
  ].filter((each) => each !== false)
}

function requireAddresses(external: readonly string[]): void {
  const wrong = external.find((address) => !isAddress(address))
  if (wrong !== undefined)
    throw badRequest(
      `ServerExternalAddresses: ${JSON.stringify(wrong.slice(0, 80))} is invalid; use HOST:PORT`,
    )
  if (external.length > addressesMax)
    throw badRequest(`ServerExternalAddresses has ${external.length} addresses; use at most ${addressesMax}`)
}

/** The token pins this certificate, so it needs no CA and no renewal. It ends with its peering. */
function newIdentity(id: string, create: typeof CreateCertificate): Identity {
  const { publicKey, privateKey } = newKeyPair()
  const name = serverNameOf(id)
  const certificate = create({
    subject: { CN: name },
    publicKey,
    issuer: { name: { CN: name }, key: privateKey },
    notBefore: new Date(0),
    notAfter: new Date('9999-12-31T23:59:59Z'),
    purposes: ['server'],
    dnsNames: [name],
  })
  return { certificate, privateKey: privateKey.export({ type: 'pkcs8', format: 'pem' }) }
}

export async function establish(context: PeeringContext, call: Call): Promise<ApiReply> {
  const { registry, hub, clock } = context
  const { name, meta, token: encoded } = decodeBody(call.request.body, establishRequest.fromJson)
  requireValid({ name, meta })
  if (encoded === '') throw badRequest('PeeringToken is required')
  const token = decodeToken(encoded)
  const existing = await currentPeering(context, call, name)
  // Everything that could refuse the write comes first, because the exchange spends the token.
  requireEnabled(context)
  requireDialable(context, call, { before: existing, token })
  await requireWritable(context, name)
  const connect = async (): Promise<number | undefined> => {
    const { exchangeSecret } = await import('../link/exchange.ts')
    const { secret: _spent, ...route } = token
    const dialer = { ...withoutRole, ...route, streamSecret: await exchangeSecret(token, clock) }
    return storePeering(context, name, (before) => {
      // Somebody may have added names during the exchange.
      if (before) requireReconnecting(call.rights, registry.state, before)
      const nowMs = registry.nowMs()
      const timers = { stateSinceMs: nowMs, downSinceMs: before?.downSinceMs || nowMs }
      const patch = { ...dialer, ...timers, state: 'ESTABLISHING', meta: meta ?? before?.meta } as const
      return { verb: before ? 'update' : 'create', id: before?.id ?? registry.newId(), patch }
    })
  }
  const index = await (existing ? connect() : hub.withinLimit(connect))
  return { ...jsonReply({}), appliedIndex: index as number }
}

function requireDialable(
  { registry, peerings }: PeeringContext,
  { rights }: Call,
  { before, token }: { readonly before: Peering | undefined; readonly token: Token },
): void {
  if (peerings.all().some((own) => isAcceptor(own) && own.id === token.peerId)) {
    const reason = 'invalid peering token: it is from this namespace of this cluster; use it at the peer'
    throw failure('api.failed', { reason })
  }
  if (!before) return
  const { name, state, peerId } = before
  requireReconnecting(rights, registry.state, before)
  if (isAcceptor(before) && state !== 'TERMINATED')
    throw badRequest(`this cluster accepts ${name}; generate the token here, or delete the peering first`)
  if (state === 'ACTIVE' && peerId !== token.peerId)
    throw badRequest(`${name} is connected to another peer; check the token, or delete the peering first`)
  if (state === 'ACTIVE' && isFromCopy(token, before))
    throw badRequest(
      `${name} is connected, and this token is from a copy of it that was restored from a backup; check the token, or delete the peering first`,
    )
}

/**
 * A backup that is restored in staging has production's ID, and its token would move the link there. Only the
 * certificate differs, because a restore drops it. Consul's tokens name its CA instead, which may change at any time.
 */
function isFromCopy(token: Token, { roots }: Peering): boolean {
  const isOfProconsul = token.serverName === serverNameOf(token.peerId)
  return isOfProconsul && !token.roots.some((root) => roots.includes(root))
}
