/** An instance of a service with its node, as JSON. */
import { withNamespace } from './namespace.ts'
import { maskedOutput } from '../base/rules/protected-status.ts'
import type { CheckRecord, CheckStatus, ServiceInstance } from '../state/records.ts'
import { checkJson } from './check.ts'
import { nodeJson, outerNodeJson } from './node.ts'
import { noConnect, noProxy, nodeServiceJson, serviceJson } from './service.ts'

/** A row of `/v1/health/service/:name`. `status` replaces the `protectedAs` of a protected instance. */
export function instanceJson(
  { node, service, checks, protectedAs }: ServiceInstance,
  datacenter: string,
  status?: CheckStatus,
  namespace?: string,
): object {
  const json = {
    Node: nodeJson(node, datacenter),
    Service: withNamespace(nodeServiceJson(service), namespace),
    Checks: checks.map((check) => withNamespace(checkJson(check), namespace)),
  }
  if (protectedAs === undefined) return json
  const shown = checks.map((check) =>
    withNamespace(checkJson(atWorst(status ?? protectedAs, check)), namespace),
  )
  return { ...json, Checks: shown, Protected: true }
}

/** Many clients drop instances by the status of their checks, even from a response to `?passing`. */
function atWorst(status: CheckStatus, check: CheckRecord): CheckRecord {
  if (status === 'critical' || check.status === 'passing' || check.status === status) return check
  return { ...check, status, output: maskedOutput(check.status, check.output) }
}

/** A row of `/v1/catalog/service/:name`. */
export function serviceNodeJson(
  { node, service }: Pick<ServiceInstance, 'node' | 'service'>,
  datacenter: string,
): object {
  const json = serviceJson(service)
  return {
    ...outerNodeJson(node, datacenter),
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
