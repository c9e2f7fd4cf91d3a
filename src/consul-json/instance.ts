/** An instance of a service with its node, as JSON. */
import { defaultNamespace } from '../domain/namespace.ts'
import { withNamespace } from './namespace.ts'
import { maskedOutput } from '../domain/protected-status.ts'
import type { ShownWeights } from '../domain/traffic.ts'
import type { CheckRecord, CheckStatus, ServiceInstance } from '../state/records.ts'
import { checkJson } from './check.ts'
import { nodeJson, outerNodeJson } from './node.ts'
import { withPeer } from './peer.ts'
import { noConnect, noProxy, nodeServiceJson, serviceJson } from './service.ts'

/** A row of `/v1/health/service/:name`. `status` replaces the `protectedAs` of a protected instance. */
export function instanceJson(
  { node, service, checks, protectedAs, peer }: ServiceInstance,
  datacenter: string,
  status?: CheckStatus,
  namespace = defaultNamespace,
): object {
  const json = {
    Node: withPeer(nodeJson(node, datacenter), peer),
    Service: withPeer(withNamespace(nodeServiceJson(service), namespace), peer),
    Checks: checks.map((check) => withPeer(withNamespace(checkJson(check), namespace), peer)),
    ...(service.weights.isOverridden && { WeightsOverridden: true }),
  }
  if (protectedAs === undefined) return json
  const shown = checks.map((check) =>
    withNamespace(checkJson(atWorst(status ?? protectedAs, check)), namespace),
  )
  return { ...json, Checks: shown, Protected: true }
}

/** The weights of a row of `/v1/health/service/:name`, with the mark of an override. */
export function markedWeights(
  weights: ShownWeights,
  row: { readonly WeightsOverridden?: unknown },
): ShownWeights {
  return row.WeightsOverridden === true ? { ...weights, isOverridden: true } : weights
}

/** Many clients drop instances by the status of their checks, even from a response to `?passing`. */
function atWorst(status: CheckStatus, check: CheckRecord): CheckRecord {
  if (status === 'critical' || check.status === 'passing' || check.status === status) return check
  return { ...check, status, output: maskedOutput(check.status, check.output) }
}

/** A row of `/v1/catalog/service/:name`. */
export function serviceNodeJson(
  { node, service, peer }: Pick<ServiceInstance, 'node' | 'service' | 'peer'>,
  datacenter: string,
): object {
  const json = serviceJson(service)
  return {
    ...withPeer(outerNodeJson(node, datacenter), peer),
    ServiceKind: service.kind,
    ServiceID: json.ID,
    ServiceName: json.Service,
    ServiceTags: json.Tags,
    ServiceAddress: json.Address,
    ServiceTaggedAddresses: json.TaggedAddresses,
    ServiceWeights: json.Weights,
    ServiceMeta: json.Meta ?? {},
    ServicePort: json.Port,
    ServicePorts: json.Ports,
    ServiceSocketPath: json.SocketPath ?? '',
    ServiceEnableTagOverride: json.EnableTagOverride,
    ServiceProxy: json.Proxy ?? noProxy,
    ServiceConnect: json.Connect ?? noConnect,
    ServiceLocality: json.Locality ?? null,
    CreateIndex: service.createIndex,
    ModifyIndex: service.modifyIndex,
  }
}
