/** Selects the instances that serve a service: subsets, redirects, failover and load balancing. */
import {
  count,
  dictionary,
  flag,
  list,
  milliseconds,
  text,
  texts,
  type TypeOf,
} from '../../../../records/types.ts'
import {
  entryRecord,
  kindAndName,
  metaAndIndexes,
  omitEmpty,
  optionalObject,
  scope,
  unsupported,
} from './fields.ts'
import { failoverPolicy, nanoseconds, prioritizeByLocality } from './shared.ts'

export const resolverSubset = entryRecord({
  filter: omitEmpty('Filter', text),
  onlyPassing: omitEmpty('OnlyPassing', flag),
})

const service = {
  service: omitEmpty('Service', text),
  serviceSubset: omitEmpty('ServiceSubset', text),
  ...scope,
}
const target = { ...service, datacenter: omitEmpty('Datacenter', text), peer: unsupported('Peer', text) }

const redirect = entryRecord({ ...target, samenessGroup: unsupported('SamenessGroup', text) })
export type Redirect = TypeOf<typeof redirect>

const failoverTarget = entryRecord(target)
export type FailoverTarget = TypeOf<typeof failoverTarget>

const failover = entryRecord({
  ...service,
  datacenters: omitEmpty('Datacenters', texts),
  targets: omitEmpty('Targets', list(failoverTarget)),
  policy: optionalObject('Policy', failoverPolicy),
  samenessGroup: unsupported('SamenessGroup', text),
})
export type Failover = TypeOf<typeof failover>

const hashPolicy = entryRecord({
  field: omitEmpty('Field', text),
  fieldValue: omitEmpty('FieldValue', text),
  cookieConfig: optionalObject(
    'CookieConfig',
    entryRecord({
      session: omitEmpty('Session', flag),
      ttlMs: omitEmpty('TTL', nanoseconds),
      path: omitEmpty('Path', text),
    }),
  ),
  sourceIp: omitEmpty('SourceIP', flag),
  terminal: omitEmpty('Terminal', flag),
})
export type HashPolicy = TypeOf<typeof hashPolicy>

export const loadBalancer = entryRecord({
  policy: omitEmpty('Policy', text),
  ringHashConfig: optionalObject(
    'RingHashConfig',
    entryRecord({
      minimumRingSize: omitEmpty('MinimumRingSize', count),
      maximumRingSize: omitEmpty('MaximumRingSize', count),
    }),
  ),
  leastRequestConfig: optionalObject(
    'LeastRequestConfig',
    entryRecord({ choiceCount: omitEmpty('ChoiceCount', count) }),
  ),
  hashPolicies: omitEmpty('HashPolicies', list(hashPolicy)),
})
export type LoadBalancer = TypeOf<typeof loadBalancer>

export const serviceResolver = entryRecord({
  ...kindAndName('service-resolver'),
  defaultSubset: omitEmpty('DefaultSubset', text),
  subsets: omitEmpty('Subsets', dictionary(resolverSubset)),
  redirect: optionalObject('Redirect', redirect),
  failover: omitEmpty('Failover', dictionary(failover)),
  prioritizeByLocality: optionalObject('PrioritizeByLocality', prioritizeByLocality),
  connectTimeoutMs: omitEmpty('ConnectTimeout', milliseconds),
  requestTimeoutMs: omitEmpty('RequestTimeout', milliseconds),
  loadBalancer: optionalObject('LoadBalancer', loadBalancer),
  ...metaAndIndexes,
})
export type ServiceResolver = TypeOf<typeof serviceResolver>
