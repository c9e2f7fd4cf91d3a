/** Builds the message with the instances of one exported service. Pure. */
import { failingWithdrawn } from '../../../api/reading/withdrawn-instances.ts'
import { ownBytes } from '../../../base/own-bytes.ts'
import { weightCheckId } from '../../../domain/check-ids.ts'
import { worstStatus } from '../../../domain/traffic.ts'
import type { Steps } from '../../../base/steps.ts'
import { nodeJson } from '../../../consul-json/node.ts'
import { serviceJson } from '../../../consul-json/service.ts'
import type { Instance } from '../../../gen/subscribe/Instance.ts'
import type { CheckStatus, ServiceInstance } from '../../../state/records.ts'
import { instancePart } from '../protocol/messages.ts'

export interface ExportMessage {
  /** One for each instance. Their concatenation is the message. */
  readonly parts: readonly Buffer[]
  /** How many instances did not fit. */
  readonly omitted: number
}

/** The catalog keeps the object of an instance until that changes, so all peers share one encoding. */
const encoded = new WeakMap<ServiceInstance, Buffer>()

/** Proxies and gateways stay here. */
export const isExported = ({ service }: ServiceInstance): boolean => service.kind === ''

/** A peer knows nothing of protection, so it sees a protected instance as passing. */
const statusOf = ({ checks, protectedAs }: ServiceInstance): CheckStatus =>
  protectedAs ? 'passing' : worstStatus(checks)

export function* exportMessage(
  instances: readonly ServiceInstance[],
  { datacenter, bytesMax }: { readonly datacenter: string; readonly bytesMax: number },
): Steps<ExportMessage> {
  const plain = failingWithdrawn(instances.filter(isExported))
  const parts: Buffer[] = []
  let bytes = 0
  for (const instance of plain) {
    let part = encoded.get(instance)
    if (!part) {
      part = ownBytes(instancePart(exported(instance, datacenter)))
      encoded.set(instance, part)
      yield
    }
    parts.push(part)
    bytes += part.length
  }
  if (bytes <= bytesMax) return { parts, omitted: 0 }
  const fitting = yield* healthyFirst(plain, bytesMax)
  return { parts: fitting, omitted: plain.length - fitting.length }
}

function* healthyFirst(instances: readonly ServiceInstance[], bytesMax: number): Steps<readonly Buffer[]> {
  const parts: Buffer[] = []
  let room = bytesMax
  for (const status of ['passing', 'warning', 'critical']) {
    for (const instance of instances) {
      const part = encoded.get(instance) as Buffer
      if (statusOf(instance) !== status || part.length > room) continue
      parts.push(part)
      room -= part.length
    }
    yield
  }
  return parts
}

/**
 * Nothing about the mesh leaves, and of the checks only their worst status. Consul turns weight 0 into 1, so the check
 * that stands for that weight leaves too. It stays separate, so that Proconsul can decide for each answer instead.
 */
function exported(instance: ServiceInstance, datacenter: string): Instance {
  const { node, service } = instance
  const { 'consul-virtual': _ofMesh, ...taggedAddresses } = service.taggedAddresses ?? {}
  const owner = { Node: node.name, ServiceID: service.id, ServiceName: service.name }
  const ofWeight = instance.checks.find(({ id }) => id === weightCheckId(service.id))
  const checks = instance.checks.filter((check) => check !== ofWeight)
  const Status = statusOf({ ...instance, checks })
  return {
    Node: nodeJson(node, datacenter),
    Service: { ...serviceJson({ ...service, taggedAddresses }), Proxy: null, Connect: null },
    Checks: [
      ...(checks.length > 0
        ? [{ ...owner, CheckID: `${service.id}:overall-check`, Name: 'overall-check', Status }]
        : []),
      ...(ofWeight ? [{ ...owner, CheckID: ofWeight.id, Name: ofWeight.name, Status: ofWeight.status }] : []),
    ],
  } as Instance
}

export const isSameMessage = (a: ExportMessage, b: ExportMessage): boolean =>
  a.parts.length === b.parts.length &&
  a.parts.every((part, at) => part === b.parts[at] || part.equals(b.parts[at] as Buffer))
