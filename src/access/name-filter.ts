/** Callers choose the names in denials and in recorded uses, so `acl:read` alone must not reveal them. */
import { defaultNamespace } from '../domain/namespace.ts'
import { authorizerIn, hasRightIn, type Authorizer, type Use } from '../ports/access.ts'
import type { DenialRow } from './denial-table.ts'

export const hiddenName = '<hidden>'

export class NameFilter {
  /** Undefined for a viewer who could grant itself every right anyway. */
  readonly #viewer: Authorizer | undefined

  constructor(authorizer: Authorizer | undefined) {
    // Trial mode allows every read, and would record each of these checks.
    const viewer = authorizer?.enforced ?? authorizer
    this.#viewer = viewer?.allows('acl', 'write', '') ? undefined : viewer
  }

  shows({ resource, name, namespace }: Omit<Use, 'access'>): boolean {
    if (!this.#viewer) return true
    if (name === '') return this.#showsNamespace(namespace)
    return authorizerIn(this.#viewer, namespace ?? defaultNamespace).allows(resource, 'read', name)
  }

  host(name: string, namespace?: string): string {
    return this.shows({ resource: 'node', name, namespace }) ? name : hiddenName
  }

  row(row: DenialRow): DenialRow {
    const { right } = row
    const hosts = [...new Set(row.hosts.map((host) => this.host(host, right?.namespace)))]
    if (!right || this.shows(right)) return { ...row, hosts }
    const namespace = this.#showsNamespace(right.namespace) ? right.namespace : hiddenName
    return { ...row, hosts, right: { ...right, name: '', namespace }, isAltered: false, isHidden: true }
  }

  #showsNamespace(namespace: string | undefined): boolean {
    return namespace === undefined || !this.#viewer || hasRightIn(this.#viewer, namespace)
  }
}
