/** Records each HTTP request as a line of JSON, in the format of Consul Enterprise. */
import type { Callers } from '../../ports/access.ts'
import type { ApiRequest } from '../../ports/request.ts'
import { authorFrom, authorJson } from '../../state/author.ts'
import { loggableUrl } from '../loggable-url.ts'
import { tokenOf } from '../rights.ts'
import { addressOf } from './request-log.ts'

interface AuditParts {
  readonly write: (line: string) => void
  /** Undefined while ACLs are disabled: then requests have no token. */
  readonly callers: Callers | undefined
  /** The token of requests that carry none. */
  readonly defaultToken: () => string
  readonly wallNowMs: () => number
  readonly newId: () => string
}

type Audited = Pick<ApiRequest, 'method' | 'path' | 'query' | 'headers' | 'caller'>

/** Call this when a request arrives, and call the returned function with the response status and any namespace but `default`. */
export type Audit = (request: Audited) => (status: number, namespace?: string) => void

/** The listener calls this itself, because it rejects some requests before any handler sees them. */
export function auditLog(parts: AuditParts): Audit {
  return (request) => {
    const beganMs = parts.wallNowMs()
    // Read now, because a closed connection has no address any more.
    const from = addressOf(request)
    // Look up the token now, because a logout deletes it.
    const known = authOf(tokenOf(request) || parts.defaultToken(), parts.callers)
    return (status, namespace) =>
      void known.then((auth) => {
        const event = eventOf(request, status, { id: parts.newId(), auth, from, beganMs, namespace })
        parts.write(`${JSON.stringify({ ...event, created_at: timeOf(parts.wallNowMs()) })}\n`)
      })
  }
}

interface Auth {
  readonly accessor_id: string
  readonly description?: string
}

/** Never includes the secret. The description stays readable when the token is gone. Unknown tokens have an empty accessor ID. */
async function authOf(secret: string, callers: Callers | undefined): Promise<Auth> {
  try {
    const caller = await callers?.of(secret)
    const { AccessorID, Description } = authorJson(authorFrom(caller?.accessorId ?? '', caller?.description))
    return { accessor_id: AccessorID, ...(Description !== '' && { description: Description }) }
  } catch {
    return { accessor_id: '' }
  }
}

interface AuditContext {
  readonly id: string
  readonly auth: Auth
  readonly from: string
  readonly beganMs: number
  readonly namespace: string | undefined
}

/** The field names match Consul's. */
function eventOf(request: Audited, status: number, about: AuditContext): object {
  return {
    event_type: 'audit',
    payload: {
      id: about.id,
      version: '1',
      type: 'HTTPEvent',
      timestamp: timeOf(about.beganMs),
      auth: about.auth,
      request: {
        operation: request.method,
        endpoint: loggableUrl(request, status),
        remote_addr: about.from,
        namespace: about.namespace,
      },
      response: { status: String(status) },
      stage: 'OperationComplete',
    },
  }
}

const timeOf = (ms: number): string => new Date(ms).toISOString()
