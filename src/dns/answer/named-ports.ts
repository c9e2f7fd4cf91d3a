/** Selects one of the named ports of instances. All names that the functions take are in lower case. */
import type { NamedPort } from '../../records/service.ts'
import type { Instance } from '../directory/directory.ts'

/** Reads `grpc.port` in the place of a tag. */
export function portInTag(tag: string): string | undefined {
  return tag.endsWith('.port') ? tag.slice(0, -'.port'.length) : undefined
}

export function findPort({ service }: Instance, name: string | undefined): NamedPort | undefined {
  return name === undefined ? undefined : service.ports?.find((each) => each.name.toLowerCase() === name)
}

/** Returns the instance with this port as its only one. The default port stays, because a WAN address may have replaced it. */
export function atPort(instance: Instance, name: string | undefined): Instance {
  const named = findPort(instance, name)
  if (!named || named.isDefault) return instance
  return { ...instance, service: { ...instance.service, port: named.port } }
}
