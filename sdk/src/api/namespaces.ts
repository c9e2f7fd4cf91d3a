import type { Namespace, NamespaceDefinition } from '../records/cluster.ts'
import { Endpoints } from './endpoints.ts'
import type { ReadOptions, RequestOptions } from './options.ts'
import type { Read } from './read.ts'

export interface NamespaceWriteOptions extends RequestOptions {
  /** Fails unless this is its `ModifyIndex`. With 0, fails if it exists. */
  readonly cas?: number | undefined
}

/** The namespaces of the datacenter. To work inside one, use the option `namespace`. */
export class Namespaces extends Endpoints {
  /** Those in which the token has a right. */
  list(options?: ReadOptions): Read<readonly Namespace[]> {
    return this.read('GET /v1/namespaces', { options })
  }

  get(name: string, options?: ReadOptions): Read<Namespace | undefined> {
    return this.read('GET /v1/namespace/{name}', { path: { name }, absent: { data: undefined }, options })
  }

  /** Updates it if it exists, unless `cas` is 0. */
  create(
    definition: NamespaceDefinition,
    { cas, ...options }: NamespaceWriteOptions = {},
  ): Promise<Namespace> {
    return this.write('PUT /v1/namespace', { query: { cas }, body: definition, options })
  }

  /** Clears the fields that are left out, except `MaxBytes` and `Production`. */
  update(
    definition: NamespaceDefinition,
    { cas, ...options }: NamespaceWriteOptions = {},
  ): Promise<Namespace> {
    return this.write('PUT /v1/namespace/{name}', {
      path: { name: definition.Name },
      query: { cas },
      body: definition,
      options,
    })
  }

  /** Needs `force` while it has instances, keys or sessions, which are then lost. Fails while it has `Production`. */
  delete(
    name: string,
    { force, ...options }: RequestOptions & { readonly force?: boolean } = {},
  ): Promise<void> {
    return this.write('DELETE /v1/namespace/{name}', { path: { name }, query: { force }, options })
  }
}
