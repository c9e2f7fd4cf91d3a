import type {
  ClusterKeyState,
  EnrolledHost,
  Invitation,
  InvitationDefinition,
  CreatedInvitation,
  RemovedHost,
} from '../records/access.ts'
import { Endpoints } from './endpoints.ts'
import type { ReadOptions, RequestOptions } from './options.ts'
import type { Read } from './read.ts'

/** The invitations and hosts of a cluster that has a cluster key. Only in Proconsul. */
export class Enrolment extends Endpoints {
  /** By default, it admits one host within an hour. */
  createInvitation(
    definition: InvitationDefinition = {},
    options?: RequestOptions,
  ): Promise<CreatedInvitation> {
    return this.write('PUT /v1/invitation', { body: definition, options })
  }

  invitations(options?: ReadOptions): Read<readonly Invitation[]> {
    return this.read('GET /v1/invitations', { options })
  }

  /** The hosts that it has admitted stay enrolled. */
  revokeInvitation(id: string, options?: RequestOptions): Promise<boolean> {
    return this.write('DELETE /v1/invitation/{id}', { path: { id }, options })
  }

  hosts(options?: ReadOptions): Read<readonly EnrolledHost[]> {
    return this.read('GET /v1/hosts', { options })
  }

  host(name: string, options?: ReadOptions): Read<EnrolledHost | undefined> {
    return this.read('GET /v1/host/{name}', { path: { name }, absent: { data: undefined }, options })
  }

  /** `stolen` also revokes its invitation and replaces the gossip key, even if it was removed before. */
  removeHost(
    name: string,
    { stolen, ...options }: RequestOptions & { readonly stolen?: boolean } = {},
  ): Promise<RemovedHost> {
    return this.write('DELETE /v1/host/{name}', { path: { name }, query: { stolen }, options })
  }

  /** The key's fingerprint, and how far its replacement has come. */
  clusterKey(options?: ReadOptions): Read<ClusterKeyState> {
    return this.read('GET /v1/operator/cluster-key', { options })
  }
}
