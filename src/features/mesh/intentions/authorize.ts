/** Authorizes an inbound connection for a proxy or native service. */
import { anonymousSecret } from '../../../access/built-in.ts'
import type { Call } from '../../../api/call.ts'
import { jsonReply } from '../../../api/replies.ts'
import { tokenHeader, tokenOf } from '../../../api/rights.ts'
import { failure } from '../../../base/failure.ts'
import { decodeJson } from '../../../follow/follow.ts'
import { apiRequest, type ApiHandler, type ApiReply } from '../../../ports/request.ts'
import { decodeBody, object, onlyDefault, text } from '../../../records/decode.ts'
import { parseServiceUri, type ServiceIdentity } from '../names.ts'
import { meshDisabled } from '../settings.ts'
import { decideConnection } from './decision.ts'
import {
  defaultPolicyHeader,
  matchPath,
  readMatches,
  type DefaultPolicy,
  type Intention,
} from './intention.ts'
import { trustDomainHeader } from './routes.ts'

export interface AuthorizeContext {
  /** Sends a request to the registry. A client agent serves stale reads from its cache, even without servers. */
  readonly ask: ApiHandler
  readonly ownPolicy: DefaultPolicy | undefined
  readonly isEnabled: boolean
}

const readQuestion = object({
  Target: text,
  ClientCertURI: text,
  ClientCertSerial: text,
  Namespace: onlyDefault,
  Partition: onlyDefault,
})

export async function authorize(context: AuthorizeContext, { request, rights }: Call): Promise<ApiReply> {
  const { Target: destination, ClientCertURI: uri } = decodeBody(request.body, readQuestion)
  if (destination === '') throw failure('api.bad-request', { reason: 'Target service must be specified' })
  const caller = identityIn(uri)
  rights.require('service', 'write', destination)
  if (!context.isEnabled) throw failure('api.failed', { reason: meshDisabled })
  // Without a token, the request would use the agent's token.
  const headers = rights.authorizer ? { [tokenHeader]: tokenOf(request) || anonymousSecret } : {}
  const question = apiRequest('GET', `${matchPath(destination)}&stale`)
  const matches = await context.ask({ ...question, headers, cancellation: request.cancellation })
  if (matches.status !== 200) return matches
  // A stale read comes from this agent's state or cache, as with `?cached`.
  const age = Math.floor(Number(matches.headers['X-Consul-Lastcontact'] ?? 0) / 1_000)
  const cache = { 'X-Cache': 'HIT', Age: String(age) }
  const trustDomain = headerOf(matches, trustDomainHeader)
  if (caller.trustDomain !== trustDomain) {
    const Reason = `Identity from an external trust domain: ${JSON.stringify(caller.trustDomain)} is not ${JSON.stringify(trustDomain)}`
    return jsonReply({ Authorized: false, Reason }, 200, cache)
  }
  const policy = context.ownPolicy ?? (headerOf(matches, defaultPolicyHeader) === 'allow' ? 'allow' : 'deny')
  const intentions = intentionsIn(matches, destination)
  const { isAllowed, intention } = decideConnection(
    { source: caller.service, destination },
    intentions,
    policy,
  )
  const Reason = intention ? reasonOf(intention) : 'Default behavior configured by ACLs'
  return jsonReply({ Authorized: isAllowed, Reason }, 200, cache)
}

function identityIn(uri: string): ServiceIdentity {
  const identity = parseServiceUri(uri)
  if (identity) return identity
  const kind = uri.startsWith('spiffe://') ? 'Service' : 'Connect'
  const expected = 'expected spiffe://TRUST-DOMAIN/ns/default/dc/DATACENTER/svc/SERVICE'
  throw failure('api.bad-request', {
    reason: `ClientCertURI not a valid ${kind} identifier: ${expected}, got ${JSON.stringify(uri.slice(0, 200))}`,
  })
}

function headerOf({ headers }: ApiReply, name: string): string {
  const value = headers[name]
  if (value) return value
  const reason = 'The servers have no service mesh yet; wait for a leader'
  throw failure('api.failed', { reason })
}

/** An unchanged response arrives as the same buffer, so a long list is not parsed again for each connection. */
const known = new WeakMap<Buffer, readonly Intention[]>()

function intentionsIn(reply: ApiReply, destination: string): readonly Intention[] {
  return known.getOrInsertComputed(reply.body, () => readMatches(decodeJson(reply), destination))
}

/** The reason, worded as in Consul. */
function reasonOf({ id, sourceName, destinationName, precedence, action, permissions }: Intention): string {
  const [layer, detail] =
    permissions.length > 0
      ? ['L7', `Permissions: ${permissions.length}`]
      : ['L4', `Action: ${action.toUpperCase()}`]
  const facts = `${id && `ID: ${id}, `}Precedence: ${precedence}, ${detail}`
  return `Matched ${layer} intention: default/${sourceName} => default/${destinationName} (${facts})`
}
