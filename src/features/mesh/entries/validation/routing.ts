/** Validation rules for a single router, splitter or resolver. */
import type {
  Failover,
  FailoverTarget,
  HashPolicy,
  LoadBalancer,
  ServiceResolver,
} from '../kinds/service-resolver.ts'
import type { RouteDestination, ServiceRoute, ServiceRouter } from '../kinds/service-router.ts'
import type { ServiceSplitter } from '../kinds/service-splitter.ts'
import { hasLineBreak, matchProblems, modifierProblems, queryProblems } from './http.ts'
import { between, distinct, durations, inEach, oneOf, quoted, within, type Problems } from './rules.ts'

export const retryConditions =
  `5xx gateway-error reset connect-failure envoy-ratelimited retriable-4xx refused-stream cancelled
  deadline-exceeded internal resource-exhausted unavailable`.split(/\s+/)

export function routerProblems({ routes }: ServiceRouter): Problems {
  return inEach('Routes', routes, routeProblems)
}

function* routeProblems({ match, destination }: ServiceRoute): Problems {
  const http = match?.http
  if (http) yield* within('Match.HTTP', matchProblems(http))
  yield* inEach('Match.HTTP.QueryParam', http?.queryParam ?? [], queryProblems)
  if (destination?.prefixRewrite && !http?.pathExact && !http?.pathPrefix)
    yield `Destination.PrefixRewrite ${quoted(destination.prefixRewrite)} needs a match with PathExact or PathPrefix`
  if (destination) yield* within('Destination', destinationProblems(destination))
}

function* destinationProblems(destination: RouteDestination): Problems {
  if (hasLineBreak(destination.prefixRewrite))
    yield `PrefixRewrite ${quoted(destination.prefixRewrite)} has a line break; remove it`
  yield* durations({ RequestTimeout: destination.requestTimeoutMs, IdleTimeout: destination.idleTimeoutMs })
  for (const condition of destination.retryOn) yield* oneOf('RetryOn', condition || ' ', retryConditions)
  yield* modifierProblems(destination)
}

export function* splitterProblems({ name, splits }: ServiceSplitter): Problems {
  if (splits.length === 0) yield 'Splits is empty: no splits configured; give weights that add up to 100'
  yield* inEach('Splits', splits, function* (split) {
    yield* between('Weight', split.weight, 0, 100)
    yield* modifierProblems(split)
  })
  yield* distinct(
    'Splits',
    splits.map(
      ({ service, serviceSubset }) => (service || name) + (serviceSubset && `, subset ${serviceSubset}`),
    ),
  )
  const sum = splits.reduce((total, { weight }) => total + Math.round(weight * 100), 0) / 100
  if (sum !== 100) yield `Splits: the sum of all split weights must be 100, not ${sum}`
}

const subsetName = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/

export function* resolverProblems(entry: ServiceResolver): Problems {
  for (const name of Object.keys(entry.subsets)) {
    if (!subsetName.test(name))
      yield `Subsets has the invalid name ${quoted(name)}; use at most 63 lower-case letters, digits and inner dashes`
  }
  yield* ownSubset('DefaultSubset', entry.defaultSubset, entry)
  yield* redirectProblems(entry)
  for (const [subset, failover] of Object.entries(entry.failover)) {
    if (subset !== '*') yield* ownSubset('Failover', subset || ' ', entry)
    yield* within(`Failover[${quoted(subset)}]`, failoverProblems(failover, entry))
  }
  yield* durations({ ConnectTimeout: entry.connectTimeoutMs, RequestTimeout: entry.requestTimeoutMs })
  if (entry.loadBalancer) yield* within('LoadBalancer', balancerProblems(entry.loadBalancer))
}

function* ownSubset(field: string, subset: string, { subsets }: ServiceResolver): Problems {
  if (subset !== '' && !Object.hasOwn(subsets, subset))
    yield `${field} ${quoted(subset)} is not a valid subset; add it to Subsets`
}

function* targetProblems(
  { service, serviceSubset }: Omit<FailoverTarget, 'datacenter'>,
  entry: ServiceResolver,
): Problems {
  if (service === '' || service === entry.name) yield* ownSubset('ServiceSubset', serviceSubset, entry)
}

function* redirectProblems(entry: ServiceResolver): Problems {
  const { redirect } = entry
  if (!redirect) return
  if (Object.keys(entry.failover).length > 0)
    yield 'Redirect and Failover cannot both be set; put the failover into the resolver of the destination'
  if (redirect.service === '' && redirect.serviceSubset !== '')
    yield `Redirect.ServiceSubset ${quoted(redirect.serviceSubset)} needs Redirect.Service`
  if (redirect.service === '' && redirect.datacenter === '')
    yield 'Redirect is empty; give Service or Datacenter'
  yield* within('Redirect', targetProblems(redirect, entry))
}

function* failoverProblems(failover: Failover, entry: ServiceResolver): Problems {
  const { service, serviceSubset, datacenters, targets } = failover
  const isNamed = service !== '' || serviceSubset !== '' || datacenters.length > 0
  if (!isNamed && targets.length === 0)
    yield 'Targets is empty; give one of Service, ServiceSubset, Datacenters and Targets'
  if (isNamed && targets.length > 0)
    yield 'Targets cannot be set with Service, ServiceSubset or Datacenters; move those into the targets'
  if (datacenters.includes('')) yield 'Datacenters has an empty name; remove it'
  yield* targetProblems(failover, entry)
  yield* inEach('Targets', targets, (target) => targetProblems(target, entry))
}

/** Envoy's limit. */
const ringSizeMax = 8_388_608

function* balancerProblems({
  policy,
  ringHashConfig,
  leastRequestConfig,
  hashPolicies,
}: LoadBalancer): Problems {
  yield* oneOf('Policy', policy, ['random', 'round_robin', 'least_request', 'ring_hash', 'maglev'])
  if (ringHashConfig && policy !== 'ring_hash')
    yield `RingHashConfig needs the Policy "ring_hash", not ${quoted(policy)}`
  if (leastRequestConfig && policy !== 'least_request')
    yield `LeastRequestConfig needs the Policy "least_request", not ${quoted(policy)}`
  if (hashPolicies.length > 0 && policy !== 'ring_hash' && policy !== 'maglev')
    yield `HashPolicies need the Policy "ring_hash" or "maglev", not ${quoted(policy)}`
  yield* between('RingHashConfig.MaximumRingSize', ringHashConfig?.maximumRingSize, 0, ringSizeMax)
  yield* between(
    'RingHashConfig.MinimumRingSize',
    ringHashConfig?.minimumRingSize,
    0,
    ringHashConfig?.maximumRingSize || ringSizeMax,
  )
  if (leastRequestConfig?.choiceCount === 1)
    yield 'LeastRequestConfig.ChoiceCount 1 is invalid; it must be at least 2'
  yield* inEach('HashPolicies', hashPolicies, hashProblems)
}

function* hashProblems({ field, fieldValue, sourceIp, cookieConfig }: HashPolicy): Problems {
  yield* oneOf('Field', field, ['header', 'cookie', 'query_parameter'])
  if (sourceIp && (field || fieldValue))
    yield `SourceIP cannot be set with the field ${quoted(field || fieldValue)}; use two hash policies`
  if (!sourceIp && field === '' && fieldValue === '')
    yield 'Field is empty; give Field and FieldValue, or SourceIP, or remove this policy'
  if (field !== '' && fieldValue === '') yield `Field ${quoted(field)} needs a FieldValue`
  if (field === '' && fieldValue !== '') yield `FieldValue ${quoted(fieldValue)} needs a Field`
  if (hasLineBreak(fieldValue)) yield `FieldValue ${quoted(fieldValue)} has a line break; remove it`
  if (cookieConfig && field !== 'cookie') yield `CookieConfig needs the Field "cookie", not ${quoted(field)}`
  if (cookieConfig?.session && cookieConfig.ttlMs !== 0)
    yield 'CookieConfig.TTL cannot be set for a Session cookie; remove one of them'
  yield* durations({ 'CookieConfig.TTL': cookieConfig?.ttlMs })
}
