/** Records the scope of a read for trial mode, so that a suggested policy also covers rows that appear later. */
import type { Authorizer, Resource } from '../ports/access.ts'

export function noteAllBelow(viewer: Authorizer | undefined, resource: Resource, prefix = ''): void {
  viewer?.noteRead?.({ resource, name: prefix, isBelow: true })
}

export function noteName(viewer: Authorizer | undefined, resource: Resource, name: string): void {
  viewer?.noteRead?.({ resource, name })
}

/** Instances may run on any node. Without a name, all services are read. */
export function noteInstances(viewer: Authorizer | undefined, service?: string): void {
  if (service === undefined) noteAllBelow(viewer, 'service')
  else noteName(viewer, 'service', service)
  noteAllBelow(viewer, 'node')
}
