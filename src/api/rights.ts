/** The permissions of the caller of a request. */
import {
  authorizerIn,
  hasRightIn,
  namespaceOfRight,
  type Access,
  type Authorizer,
  type Caller,
  type Callers,
  type Origin,
  type Permission,
  type Resource,
} from '../ports/access.ts'
import {
  emptyLookup,
  refusalOf,
  type Denial,
  type DenialRecorder,
  type LookupKind,
} from '../ports/denials.ts'
import type { ApiReply, ApiRequest } from '../ports/request.ts'
import {
  firstAgentOf,
  observerHeader,
  omissionsHeader,
  xdsObserverValue,
  type ClassifiedRequest,
  type RoutePermission,
} from '../ports/route.ts'
import { anonymousAccessorId, failure, RegistryError } from '../base/failure.ts'
import { authorFrom, type Author } from '../state/author.ts'
import { nameInPath } from './name-in-path.ts'

/** The secret of the caller's token; no header for callers without one. */
export const tokenHeader = 'x-consul-token'

export function tokenOf({ headers }: Pick<ApiRequest, 'headers'>): string {
  return headers[tokenHeader] ?? ''
}

/** For requests that are sent on behalf of this one. */
export function tokenHeaders(request: Pick<ApiRequest, 'headers'>): ApiRequest['headers'] {
  const token = tokenOf(request)
  return token === '' ? {} : { [tokenHeader]: token }
}

/** What the API needs in order to check permissions. */
export interface AccessControl {
  readonly callers: Callers
  /** Where the permissions of `callers` apply; `default` if absent. */
  readonly namespace?: string
  /** Adds the permissions that a caller has only for this request. */
  readonly forRequest?: (caller: Caller, request: ClassifiedRequest) => Caller
  readonly nodeName: string
  readonly denials?: DenialRecorder
  /** Listing keys needs the access `list` for the prefix (`acl.enable_key_list_policy`). */
  readonly isListingRestricted: boolean
  /** Index of the last log entry that the permissions are based on; undefined if they come from another agent. */
  readonly applied?: () => number
  /** The permissions of stored tokens depend only on this server's state, and their use is not recorded. */
  readonly followsState?: boolean
  /** This is a server outside the primary datacenter. */
  readonly isSecondary?: boolean
}

const originOf = (request: ApiRequest): Origin => ({ host: firstAgentOf(request), secret: tokenOf(request) })

/** The web UI, xDS and some commands try reads that they can do without. But xDS needs its services and nodes. */
function isOptional({ route, headers }: ClassifiedRequest, { right }: Denial): boolean {
  const observer = headers[observerHeader]
  if (route.isWrite || observer === undefined) return false
  return observer !== xdsObserverValue || (right?.resource !== 'service' && right?.resource !== 'node')
}

export function noteDenial({ denials }: AccessControl, request: ClassifiedRequest, denial: Denial): void {
  if (isOptional(request, denial)) return
  const origin = originOf(request)
  denials?.note(denial, origin)
  // An HTTP thread may repeat an empty response for hours, and the row would look old.
  request.lease?.onRepeat(() => denials?.note(denial, origin))
}

/** Clients that can work without ACLs continue after this error. */
export const aclDisabled = (): RegistryError => failure('api.disabled', { reason: 'ACL support disabled' })

/** The header name has Go's capitalisation. */
const omission = { 'X-Consul-Results-Filtered-By-Acls': 'true' }

const nobody: Caller = {
  accessorId: anonymousAccessorId,
  authorizer: { id: 'nobody', allows: () => false, allowsAllBelow: () => false },
}

/** Handlers use this to check access to records. The permission for the route was already checked. */
export class Rights {
  readonly #control: AccessControl | undefined
  readonly #request: ClassifiedRequest | undefined
  #caller: Caller | undefined
  /** See `applied` of `AccessControl`. */
  #basis: number | undefined

  /**
   * Denies everything until `renew` is called. Without arguments, access control is disabled and everything is allowed.
   */
  constructor(
    control?: AccessControl,
    request?: ClassifiedRequest,
    caller: Caller | undefined = control && nobody,
  ) {
    this.#control = control
    this.#request = request
    this.#caller = caller
  }

  /** Undefined if ACLs are disabled. */
  get authorizer(): Authorizer | undefined {
    return this.#caller?.authorizer
  }

  /** The caller's permissions in any namespace. Undefined if ACLs are disabled. */
  authorizerIn(namespace: string): Authorizer | undefined {
    return this.#caller && authorizerIn(this.#caller.authorizer, namespace)
  }

  /** Whether the caller may read any record there. Shared rights do not count. */
  hasRightIn(namespace: string): boolean {
    return !this.#caller || hasRightIn(this.#caller.authorizer, namespace)
  }

  /** Identifies the caller's token. Undefined if ACLs are disabled. */
  get accessorId(): string | undefined {
    return this.#caller?.accessorId
  }

  /** The caller as recorded in key versions, overrides, silences and traffic changes. Undefined if ACLs are disabled. */
  get author(): Author | undefined {
    return this.#caller && authorFrom(this.#caller.accessorId, this.#caller.description)
  }

  /** For responses that omit records. Callers without a token must not know about the omission. */
  get omissionHeader(): Readonly<Record<string, string>> {
    const request = this.#request
    return request && (tokenOf(request) !== '' || request.headers[omissionsHeader]) ? omission : {}
  }

  /** Undefined if the token does not expire. */
  get expiresAtMs(): number | undefined {
    return this.#caller?.expiresAtMs
  }

  get isListingRestricted(): boolean {
    return this.#control?.isListingRestricted ?? false
  }

  allows(resource: Resource, access: Access, name = ''): boolean {
    return this.#caller?.authorizer.allows(resource, access, name) ?? true
  }

  /** Throws `access.denied`. */
  require(resource: Resource, access: Access, name = ''): void {
    if (!this.allows(resource, access, name)) throw this.refusal(resource, access, name)
  }

  /** Returns the rows that the caller may see, and a header if it omits others. */
  shown<Row>(
    all: readonly Row[],
    permissionOf: (row: Row) => Permission,
  ): { readonly rows: readonly Row[]; readonly headers: ApiReply['headers'] } {
    if (!this.authorizer) return { rows: all, headers: {} }
    const rows = all.filter((row) => {
      const { resource, access, name } = permissionOf(row)
      return this.allows(resource, access, name)
    })
    return { rows, headers: rows.length < all.length ? this.omissionHeader : {} }
  }

  /** Throws `access.denied` unless all names that begin with `prefix` are allowed. */
  requireAllBelow(resource: Resource, access: Access, prefix: string): void {
    if (this.#caller?.authorizer.allowsAllBelow(resource, access, prefix) ?? true) return
    throw this.refusal(resource, access, prefix, true)
  }

  /** For a denial that does not become status 403. The dispatcher records those. */
  noteDenial(denial: Denial | undefined): void {
    if (denial && this.#control && this.#request) noteDenial(this.#control, this.#request, denial)
  }

  /** Records a read that finds nothing because the caller lacks a right. */
  noteLookup(kind: LookupKind, name: string): void {
    if (this.#caller) this.noteDenial(emptyLookup(this.#caller, kind, name, this.#control?.namespace))
  }

  /** The permissions for another request, such as the same one with another token. */
  async of(request: ClassifiedRequest): Promise<Rights> {
    if (!this.#control) return this
    const rights = new Rights(this.#control, request)
    await rights.renew()
    return rights
  }

  /** The same permissions for another request, whatever becomes of the token. `renew` checks them against its route. */
  fixedFor(request: ClassifiedRequest): Rights {
    const [control, caller] = [this.#control, this.#caller]
    if (!control || !caller) return this
    if (request.route.permission === 'none') return new Rights(undefined, undefined, nobody)
    return new Rights({ ...control, callers: { ...control.callers, of: () => caller } }, request, caller)
  }

  /** Unknown permissions are not reported as a denial, because clients treat status 403 as final and drop their data. */
  refusal(resource: Resource, access: Access, name = '', isBelow = false): Error {
    if (this.#caller?.isUnresolved) {
      const error = failure('access.unresolved')
      if (!this.#request?.route.isLivenessProbe) return error
      return new RegistryError(error.code, 403, `Permission denied: ${error.message}`)
    }
    const token = this.#caller?.accessorId ?? anonymousAccessorId
    const namespace = namespaceOfRight(resource, this.#control?.namespace)
    return refusalOf(token, { resource, access, name, isBelow, namespace })
  }

  /** Whether the state has changed since the permissions were looked up. */
  get areOutdated(): boolean {
    return this.#control !== undefined && this.#control.applied?.() !== this.#basis
  }

  /**
   * Call this after each wait, because the token may have been deleted or lost permissions. Throws or rejects if the caller may no longer
   * use the endpoint. Usually returns synchronously, since waiting delays every read.
   */
  renew(): Promise<void> | undefined {
    if (!this.#control || !this.#request) return undefined
    const { callers, applied } = this.#control
    this.#basis = applied?.()
    const found = callers.of(tokenOf(this.#request))
    if (found instanceof Promise) return found.then((caller) => this.#take(caller))
    this.#take(found)
    return undefined
  }

  #take(found: Caller): void {
    const request = this.#request
    const onTrial = request && found.authorizer.usedFrom?.(originOf(request))
    const caller = onTrial ? { ...found, authorizer: onTrial } : found
    this.#caller = (request && this.#control?.forRequest?.(caller, request)) ?? caller
    this.#checkRoute()
  }

  /** Throws `access.denied` if the caller may not use the endpoint. */
  #checkRoute(): void {
    if (!this.#control || !this.#request) return
    const { route } = this.#request
    const permission: RoutePermission = route.permission ?? { resource: 'acl', access: 'write' }
    if (permission === 'by-record' && this.#caller?.isUnresolved) throw failure('access.unresolved')
    if (typeof permission === 'string') return
    if (permission.isCheckedInPrimary && this.#control.isSecondary) return
    const { resource, access, on } = permission
    const name = on === 'name-in-path' ? nameInPath(this.#request) : on ? this.#control.nodeName : ''
    this.require(resource, access, name)
  }
}

export const allRights = new Rights()

/** Throws or rejects if the token is unknown or the caller may not use the endpoint. */
export function rightsOf(control: AccessControl, request: ClassifiedRequest): Rights | Promise<Rights> {
  // Open endpoints also accept unknown tokens.
  if (request.route.permission === 'none') return new Rights(undefined, undefined, nobody)
  const rights = new Rights(control, request)
  const renewed = rights.renew()
  return renewed ? renewed.then(() => rights) : rights
}

/** Ends a stream with an error when the caller may no longer use the endpoint. */
export async function* whileAllowed(rights: Rights, stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const chunk of stream) {
    await rights.renew()
    yield chunk
  }
}
