/** Where the resources of a stream come from. */
import type { Cancellation } from '../../../base/cancellation.ts'
import type { Permission } from '../../../ports/access.ts'
import type { CertificateFile } from '../ca/certificate-files.ts'
import type { HeldBack } from '../watch/proxy-state.ts'
import type { ClientNode } from './messages.ts'
import type { Snapshot } from './protocol.ts'
import type { Resource, ResourceType } from '../envoy/resource.ts'

export interface Client {
  readonly node: ClientNode
  /** Undefined for the agent's default token. */
  readonly token: string | undefined
  /** Without a port. Empty or undefined if it is unknown. */
  readonly address?: string | undefined
  /** Cancelled when the stream ends. */
  readonly cancellation: Cancellation
}

/** Returns undefined for a kind of client that it does not serve. The server tries its sources in order. */
export type ResourceSource = (client: Client) => Feed | undefined

export interface Feed {
  /** Replaces the token of the stream, for clients that cannot send the header. */
  readonly token?: string | undefined
  /**
   * A reconnecting client drops resources that a value lacks, unless `isLoading` covers them. Throws
   * `StreamError` to end the stream.
   */
  readonly configurations: AsyncIterable<Configuration>
  /** The memory used to watch the names that the client subscribed to. */
  readonly heldBytes?: number
  /** Set while the client subscribes to a gRPC server listener. `service` is the client's unverified claim. */
  readonly server?: { readonly service: string; readonly isLoading: boolean } | undefined
  /** Called after each request with all names of its type that the client wants. They may be unchanged. */
  subscribe?(type: ResourceType, names: ReadonlySet<string>): void
}

export interface Configuration extends Pick<Snapshot, 'isLoading'> {
  /** The service that the client acts for, or empty. Callers who may read that service can see the stream. */
  readonly service: string
  /** What the token needs for as long as the stream lasts, beyond what the source checks itself. */
  readonly permission?: Permission
  /** The source has confirmed that the token may read at least part of what the client requests. */
  readonly isAuthorized?: boolean
  /** One sentence for each part that is left out or lacks endpoints. */
  readonly missing?: readonly string[]
  readonly heldBack?: readonly HeldBack[] | undefined
  /** Why the token is now denied something that it was allowed before. */
  readonly refusal?: string | undefined
  /** The files that a gateway reads from its host. */
  readonly files?: readonly CertificateFile[]
  /** When the certificate of the client expires. */
  readonly validUntilMs?: number | undefined
  /** If this throws, the client keeps its resources but closes its services. Returning the same resource object again costs nothing. */
  resources(): readonly Resource[]
}

/** gRPC's names for the reasons to end a stream. */
export type StatusName =
  | 'ABORTED'
  | 'DEADLINE_EXCEEDED'
  | 'FAILED_PRECONDITION'
  | 'INTERNAL'
  | 'INVALID_ARGUMENT'
  | 'PERMISSION_DENIED'
  | 'RESOURCE_EXHAUSTED'
  | 'UNAUTHENTICATED'

export class StreamError extends Error {
  readonly status: StatusName

  constructor(status: StatusName, message: string) {
    super(message)
    this.status = status
  }
}
