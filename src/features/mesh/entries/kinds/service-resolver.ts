/** Which instances answer for a service: subsets, redirects, failover and load balancing. */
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
import { block, foreign, head, omitted, pointer, scope, tail } from './fields.ts'
import { failoverPolicy, nanoseconds, prioritizeByLocality } from './shared.ts'

export const resolverSubset = block({
  filter: omitted('Filter', text),
  onlyPassing: omitted('OnlyPassing', flag),
})
export type ResolverSubset = TypeOf<typeof resolverSubset>

const service = { service: omitted('Service', text), serviceSubset: omitted('ServiceSubset', text), ...scope }
const target = { ...service, datacenter: omitted('Datacenter', text), peer: foreign('Peer', text) }

const redirect = block({ ...target, samenessGroup: foreign('SamenessGroup', text) })
export type Redirect = TypeOf<typeof redirect>

const failoverTarget = block(target)
export type FailoverTarget = TypeOf<typeof failoverTarget>

const failover = block({
  ...service,
  datacenters: omitted('Datacenters', texts),
  targets: omitted('Targets', list(failoverTarget)),
  policy: pointer('Policy', failoverPolicy),
  samenessGroup: foreign('SamenessGroup', text),
})
export type Failover = TypeOf<typeof failover>

const hashPolicy = block({
  field: omitted('Field', text),
  fieldValue: omitted('FieldValue', text),
  cookieConfig: pointer(
    'CookieConfig',
    block({
      session: omitted('Session', flag),
      ttlMs: omitted('TTL', nanoseconds),
      path: omitted('Path', text),
    }),
  ),
  sourceIp: omitted('SourceIP', flag),
  terminal: omitted('Terminal', flag),
})
export type HashPolicy = TypeOf<typeof hashPolicy>

export const loadBalancer = block({
  policy: omitted('Policy', text),
  ringHashConfig: pointer(
    'RingHashConfig',
    block({
      minimumRingSize: omitted('MinimumRingSize', count),
      maximumRingSize: omitted('MaximumRingSize', count),
    }),
  ),
  leastRequestConfig: pointer('LeastRequestConfig', block({ choiceCount: omitted('ChoiceCount', count) })),
  hashPolicies: omitted('HashPolicies', list(hashPolicy)),
})
export type LoadBalancer = TypeOf<typeof loadBalancer>

export const serviceResolver = block({
  ...head('service-resolver'),
  defaultSubset: omitted('DefaultSubset', text),
  subsets: omitted('Subsets', dictionary(resolverSubset)),
  redirect: pointer('Redirect', redirect),
  failover: omitted('Failover', dictionary(failover)),
  prioritizeByLocality: pointer('PrioritizeByLocality', prioritizeByLocality),
  connectTimeoutMs: omitted('ConnectTimeout', milliseconds),
  requestTimeoutMs: omitted('RequestTimeout', milliseconds),
  loadBalancer: pointer('LoadBalancer', loadBalancer),
  ...tail,
})
export type ServiceResolver = TypeOf<typeof serviceResolver>
