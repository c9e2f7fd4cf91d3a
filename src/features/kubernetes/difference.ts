/** Compares the instances that the node should have with those in the catalog. Pure. */

import type { Check } from '../../../sdk/src/gen/api.ts'
import { compareKeys } from '../../base/order.ts'
import { podStartingOutput } from '../../state/container-marks.ts'
import type { Instance, ServiceJson } from './instances.ts'
import { isFromKubernetes } from './marks.ts'
import type { Endpoint } from './objects.ts'
import type { Operation } from './registry.ts'

export type CheckJson = Pick<Check, 'CheckID' | 'ServiceID' | 'Type' | 'Status' | 'Output'>

export interface Pod {
  readonly namespace: string
  readonly name: string
  readonly uid: string
}

/** An instance as it is stored in the catalog. */
export interface Entry {
  readonly service: ServiceJson
  readonly check: CheckJson | undefined
  readonly pods: readonly Pod[]
  /** The endpoints that have finished starting. If none of these is left and no endpoint is ready, the instance is starting. */
  readonly started: readonly string[]
  /** The instance that this entry was built from. Undefined if it was read from the catalog. */
  readonly source?: Instance
}

/** Keyed by instance ID. */
export type Entries = ReadonlyMap<string, Entry>

/** Why a pod is not ready, by its UID. */
export type NotReadyReasons = ReadonlyMap<string, string>

export interface Change {
  readonly entry: Entry
  /** Empty if the catalog is already up to date. */
  readonly operations: readonly Operation[]
}

export interface Difference {
  /** Changes that add a healthy instance come first, so that readers never see the service without one. */
  readonly changes: readonly Change[]
  readonly removed: readonly Entry[]
}

const checkType = 'kubernetes-readiness'

/** Omits services that others have registered on the node. */
export function entriesOf(
  services: readonly ServiceJson[],
  checks: readonly CheckJson[],
  known: Entries,
): Map<string, Entry> {
  const own = new Map(
    checks.filter(({ Type }) => Type === checkType).map((check) => [check.ServiceID, check]),
  )
  const entries = new Map<string, Entry>()
  for (const service of services.filter(({ Meta }) => isFromKubernetes(Meta))) {
    const check = own.get(service.ID)
    const before = known.get(service.ID)
    const isKnown = before && isSameService(before.service, service) && isSameCheck(before.check, check)
    entries.set(service.ID, isKnown ? before : foundEntry(service, check))
  }
  return entries
}

function foundEntry(service: ServiceJson, check: CheckJson | undefined): Entry {
  const meta = (key: string): string => service.Meta?.[`external-k8s-${key}`] ?? ''
  const pod = { namespace: meta('ns'), name: meta('ref-name'), uid: meta('ref-uid') }
  const pods = meta('ref-kind') === 'Pod' ? [pod] : []
  const hasStarted = check !== undefined && check.Output !== podStartingOutput
  return { service, check, pods, started: hasStarted ? [pod.uid || everyEndpoint] : [] }
}

/** The catalog does not record which pods are behind a load balancer, and Consul's sync wrote no UIDs. */
const everyEndpoint = '*'

export function differenceOf(
  node: string,
  wanted: ReadonlyMap<string, Instance>,
  stored: Entries,
  notReadyReasons: NotReadyReasons,
): Difference {
  const changes: Change[] = []
  for (const [id, instance] of wanted) {
    const before = stored.get(id)
    if (before?.source === instance && before.check?.Status === 'passing') continue
    const entry = entryOf(instance, before, notReadyReasons)
    changes.push({ entry, operations: operationsFor(node, entry, before) })
  }
  const fails = ({ entry }: Change): number => Number(entry.check?.Status !== 'passing')
  const removed = [...stored.values()].filter(({ service }) => !wanted.has(service.ID))
  return { changes: changes.toSorted((a, b) => fails(a) - fails(b)), removed }
}

/** Undefined for a load balancer, and for instances written by Consul's sync. */
export const podUidOf = (entry: Entry | undefined): string | undefined =>
  entry?.service.Meta?.['external-k8s-ref-uid']

const identityOf = ({ target, address }: Endpoint): string => target?.uid || address

const podsOf = (namespace: string, endpoints: readonly Endpoint[]): readonly Pod[] =>
  endpoints.flatMap(({ target }) =>
    target?.kind === 'Pod' ? [{ namespace, name: target.name, uid: target.uid }] : [],
  )

function entryOf(source: Instance, before: Entry | undefined, notReadyReasons: NotReadyReasons): Entry {
  const { namespace, service, endpoints } = source
  const earlier = new Set(before?.started)
  const started = endpoints.filter(
    (each) =>
      each.isReady ||
      each.stuckReason !== undefined ||
      earlier.has(identityOf(each)) ||
      earlier.has(everyEndpoint) ||
      notReadyReasons.has(identityOf(each)),
  )
  const isReady = endpoints.some((each) => each.isReady)
  const check: CheckJson = {
    CheckID: `${namespace}/${service.ID}`,
    ServiceID: service.ID,
    Type: checkType,
    Status: isReady ? 'passing' : 'critical',
    Output: isReady
      ? 'Kubernetes health checks passing'
      : failureOutput(namespace, started, { before, notReadyReasons }),
  }
  return { service, check, pods: podsOf(namespace, endpoints), started: started.map(identityOf), source }
}

function failureOutput(
  namespace: string,
  failing: readonly Endpoint[],
  {
    before,
    notReadyReasons,
  }: { readonly before: Entry | undefined; readonly notReadyReasons: NotReadyReasons },
): string {
  const endpoint = failing.find((each) => notReadyReasons.has(identityOf(each))) ?? failing[0]
  if (!endpoint) return podStartingOutput
  const { target, address } = endpoint
  const text = `${target ? `the ${target.kind.toLowerCase()} ${namespace}/${target.name}` : `the endpoint ${address}`} is not ready`
  const notReadyReason = endpoint.stuckReason ?? notReadyReasons.get(identityOf(endpoint))
  if (notReadyReason) return `${text}: ${notReadyReason}`
  // A former writer may have known the reason.
  return before?.check?.Output.startsWith(text) ? before.check.Output : text
}

function operationsFor(
  Node: string,
  { service, check }: Entry,
  before: Entry | undefined,
): readonly Operation[] {
  const former = before?.check
  const operations: readonly (Operation | false | undefined)[] = [
    !(before && isSameService(before.service, service)) && {
      Service: { Verb: 'set', Node, Service: service },
    },
    !isSameCheck(former, check) && {
      Check: { Verb: 'set', Check: { Node, Name: 'Kubernetes Readiness Check', ...check } },
    },
    former &&
      former.CheckID !== check?.CheckID && {
        Check: { Verb: 'delete', Check: { Node, CheckID: former.CheckID } },
      },
  ]
  return operations.filter((operation) => typeof operation === 'object')
}

export function removalOf(Node: string, entry: Entry): Change {
  const { ID, Service } = entry.service
  return { entry, operations: [{ Service: { Verb: 'delete', Node, Service: { ID, Service } } }] }
}

const isSameService = (a: ServiceJson, b: ServiceJson): boolean => a === b || contentOf(a) === contentOf(b)

function contentOf({ Service, Address, Port, Ports = [], Tags, Meta, Weights }: ServiceJson): string {
  const meta = Object.entries(Meta ?? {}).toSorted(compareKeys)
  const ports = Ports.map((each) => [each.Name, each.Port, each.Default])
  return JSON.stringify([Service, Address, Port, ports, Tags ?? [], meta, Weights.Passing])
}

const isSameCheck = (a: CheckJson | undefined, b: CheckJson | undefined): boolean =>
  a?.CheckID === b?.CheckID && a?.Status === b?.Status && a?.Output === b?.Output

/** A transaction has at most 128 operations, and one of them checks the lock. */
const operationsMax = 127
/** In characters. Well below the default of `limits.txn_max_req_len`. */
const batchLengthMax = 128_000

/** Divides changes into transactions. An instance and its check always stay in the same transaction. */
export function inBatches(changes: readonly Change[]): readonly (readonly Change[])[] {
  const batches: Change[][] = []
  let [count, length] = [Infinity, 0]
  for (const change of changes) {
    const added = JSON.stringify(change.operations).length
    if (count + change.operations.length > operationsMax || length + added > batchLengthMax) {
      batches.push([])
      ;[count, length] = [0, 0]
    }
    batches.at(-1)?.push(change)
    count += change.operations.length
    length += added
  }
  return batches
}
