import { noteInstances, noteName } from '../../access/read-scopes.ts'
import { filterInSteps } from '../../base/steps.ts'
import type { ApiReply } from '../../ports/request.ts'
import type { Query } from '../../state/reader.ts'
import type { CheckRecord, ListedCheck, ServiceInstance } from '../../state/records.ts'
import type { Call } from '../call.ts'
import { checkFields, instanceFields } from '../filter/fields.ts'
import { filterOf } from '../filter/filter.ts'
import { parseStatus } from '../../consul-json/check.ts'
import { encodeCached, encodeRows, type Encoded } from '../../consul-json/encode.ts'
import { instanceJson } from '../../consul-json/instance.ts'
import { withPeer } from '../../consul-json/peer.ts'
import {
  checksWanted,
  healthyInstancesWanted,
  listsWanted,
  type NarrowedChecks,
} from '../reading/narrowing.ts'
import { recordJson } from '../reading/exact-records.ts'
import { localNodeOf } from '../reading/peers.ts'
import { protectionHeaders } from '../reading/protected-instances.ts'
import { read, type ReadContext, type RegistryContext } from '../reading/registry-context.ts'
import { visibleChecks, visibleInstances, type Visibility } from '../reading/visibility.ts'
import {
  failingWithdrawn,
  hasWithdrawn,
  leftOutOf,
  wantsWithdrawnFailing,
} from '../reading/withdrawn-instances.ts'
import { nameOf } from './catalog.ts'

export function readService(context: RegistryContext, call: Call): Promise<ApiReply> {
  return readInstances(context, call, context.registry.state.discovered(nameOf(call, 'service name')))
}

/** Responds with these instances, and accepts all parameters of `readService`. */
export function readInstances(
  context: ReadContext,
  call: Call,
  query: Query<readonly ServiceInstance[]>,
  visible: Visibility<readonly ServiceInstance[]> = visibleInstances,
): Promise<ApiReply> {
  noteInstances(call.rights.authorizer, call.rest || undefined)
  const { datacenter } = context.registry
  const { namespace } = call.request
  const { form, keep, protectedAs, isPassingOnly } = healthyInstancesWanted(call.query)
  const failsWithdrawn = wantsWithdrawnFailing(call.query) && !isPassingOnly
  const filter = filterOf(call.query, instanceFields)
  const jsonOf = (found: ServiceInstance): object => instanceJson(found, datacenter, protectedAs, namespace)
  /** Whether an instance with weight 0 is listed depends on the others that match. */
  const encodeByWeight = async (instances: readonly ServiceInstance[]): Promise<Encoded> => {
    const isMatch = (found: ServiceInstance): boolean =>
      keep(found) && (filter.form === '' || filter.keep(jsonOf(found)))
    const matches = await filterInSteps(instances, isMatch)
    const isLeftOut = leftOutOf(matches)
    const rows = failsWithdrawn ? failingWithdrawn(matches) : matches.filter((each) => !isLeftOut(each))
    return encodeRows(rows, (found) => JSON.stringify(jsonOf(found)))
  }
  return read(context, call, {
    cacheable: true,
    query,
    form: (failsWithdrawn ? 'zero-weight ' : '') + form + filter.form,
    visible,
    headers: protectionHeaders,
    nodeOf: localNodeOf,
    encode: (instances) =>
      (isPassingOnly || failsWithdrawn) && hasWithdrawn(instances)
        ? encodeByWeight(instances)
        : encodeCached(instances, (found) => (keep(found) ? jsonOf(found) : undefined), filter),
  })
}

export function readNodeChecks(context: RegistryContext, call: Call): Promise<ApiReply> {
  noteName(call.rights.authorizer, 'node', nameOf(call, 'node name'))
  const { state } = context.registry
  const node = nameOf(call, 'node name')
  const checks = call.query.has('registered') ? state.registeredChecks(node) : state.nodeChecks(node)
  return readChecks(context, call, allOf(checks))
}

export function readServiceChecks(context: RegistryContext, call: Call): Promise<ApiReply> {
  noteInstances(call.rights.authorizer, nameOf(call, 'service name'))
  const { state } = context.registry
  const checks = listsWanted(state, call.query).serviceChecks(nameOf(call, 'service name'))
  return readChecks(context, call, checksWanted(state, call.query, checks))
}

export function readChecksInState(context: RegistryContext, call: Call): Promise<ApiReply> {
  noteInstances(call.rights.authorizer)
  const wanted = nameOf(call, 'check state')
  const { state } = context.registry
  // An unknown status matches no checks.
  const status = wanted === 'any' ? wanted : parseStatus(wanted.toLowerCase())
  if (!status) return readChecks(context, call, allOf(noneOf(state.checksInState('any'))))
  const checks = listsWanted(state, call.query).checksInState(status)
  return readChecks(context, call, checksWanted(state, call.query, checks))
}

function noneOf<T>({ key, topics, run }: Query<readonly T[]>): Query<readonly T[]> {
  return { key: `none ${key}`, topics, run: () => ({ index: run().index, value: [] }) }
}

export const allOf = (query: Query<readonly CheckRecord[]>): NarrowedChecks => ({ query, keep: () => true })

export function readChecks(
  context: ReadContext,
  call: Call,
  { query, keep }: NarrowedChecks,
): Promise<ApiReply> {
  const filter = filterOf(call.query, checkFields)
  const json = recordJson(call)
  return read<readonly ListedCheck[]>(context, call, {
    query,
    form: json.form + filter.form,
    visible: visibleChecks,
    nodeOf: ({ node, peer }) => (peer ? '' : node),
    encode: (checks) =>
      encodeCached(
        checks,
        (check) => (keep(check) ? withPeer(json.check(check), check.peer) : undefined),
        filter,
      ),
  })
}
