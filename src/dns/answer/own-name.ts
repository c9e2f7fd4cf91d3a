/**
 * Some services register their own DNS name as their address, as Vault does with `vault.service.consul`. An alias to
 * that name would lead back to itself, so such an instance is at its node's address.
 */
import { defaultNamespace } from '../../domain/namespace.ts'
import type { Instance } from '../directory/directory.ts'
import { hasTag } from './selection.ts'
import { serviceAddress } from './service-rows.ts'
import { subjectOf, type LocalNames, type ServiceName } from './subject.ts'

interface Context {
  /** With the datacenter or peer that has the instances. */
  readonly place: LocalNames
  readonly namespace: string | undefined
  /** The name that has found the instances. */
  readonly labels: readonly string[]
  readonly type: number
}

export function withoutOwnNames(instances: readonly Instance[], context: Context): readonly Instance[] {
  const isInOurDomain = ({ service }: Instance): boolean =>
    context.place.domains.some((domain) => service.address.toLowerCase().includes(domain))
  if (!instances.some(isInOurDomain)) return instances
  return instances.map((instance) =>
    hasOwnName(instance, context) ? { ...instance, service: { ...instance.service, address: '' } } : instance,
  )
}

function hasOwnName(
  instance: Instance,
  { place, namespace = defaultNamespace, labels, type }: Context,
): boolean {
  const address = serviceAddress(instance, type).toLowerCase().replace(/\.$/, '')
  if (address === labels.join('.')) return true
  const { subject, datacenter, nsLabel = namespace } = subjectOf(address.split('.'), place)
  if (subject.kind !== 'service' || datacenter !== undefined || nsLabel !== namespace) return false
  const selectsIt = ({ service, tag }: ServiceName): boolean =>
    service === instance.service.name.toLowerCase() && (tag === '' || hasTag(instance, (own) => own === tag))
  return subject.names.some(selectsIt)
}
