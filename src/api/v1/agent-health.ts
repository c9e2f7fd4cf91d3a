/** The health of this agent's own services as a status code, for load balancers that cannot parse JSON. */
import { withNamespace } from '../../consul-json/namespace.ts'
import type { ApiReply } from '../../ports/request.ts'
import { failure } from '../../base/failure.ts'
import type { CheckData, ServiceData } from '../../state/records.ts'
import type { AgentContext, OwnerContext } from '../agent-context.ts'
import type { Call } from '../call.ts'
import { agentCheckJson } from '../../consul-json/check.ts'
import { agentServiceJson } from '../../consul-json/service.ts'
import { jsonReply, textReply } from '../replies.ts'

/** The aggregate statuses, from best to worst. */
const aggregates = ['passing', 'warning', 'critical', 'maintenance'] as const
type Aggregate = (typeof aggregates)[number]

const statusCodes: Readonly<Record<Aggregate, number>> = {
  passing: 200,
  warning: 429,
  critical: 503,
  maintenance: 503,
}

/** Some load balancers compare the whole value. */
const plainText = { 'Content-Type': 'text/plain' }

export interface Health {
  readonly aggregate: Aggregate
  readonly json: object
}

export function readById(context: AgentContext, call: Call): ApiReply {
  const { rest: id } = call
  if (id === '') throw failure('api.failed', { reason: 'Missing serviceID' })
  const service = context.local.services().get(id)
  if (service) {
    call.rights.require('service', 'read', service.name)
    return healthReply(call, ownHealthOf(context, service, call))
  }
  const reason = `ServiceId ${id} not found`
  if (wantsText(call)) return textReply(404, reason, { ...plainText, 'X-Consul-Reason': headerText(reason) })
  const nothing = { AggregatedStatus: 'critical', Service: null, Checks: null }
  return jsonReply(nothing, 404, { 'X-Consul-Reason': headerText(reason) })
}

/** `others`: the instances with this name that the agent shows besides its own. */
export function readByName(context: AgentContext, call: Call, others: readonly Health[] = []): ApiReply {
  const { rest: name } = call
  if (name === '') throw failure('api.failed', { reason: 'Missing service Name' })
  const services = [...context.local.services().values()].filter((service) => service.name === name)
  const found = [...services.map((service) => ownHealthOf(context, service, call)), ...others]
  if (found.length === 0) {
    const reason = `ServiceName ${name} Not Found`
    const headers = { 'X-Consul-Reason': headerText(reason) }
    return wantsText(call)
      ? textReply(404, reason, { ...headers, ...plainText })
      : jsonReply([], 404, headers)
  }
  return healthReply(call, {
    aggregate: worst(found.map(({ aggregate }) => aggregate)),
    json: found.map(({ json }) => json),
  })
}

function ownHealthOf({ self, local }: AgentContext, service: ServiceData, { request }: Call): Health {
  const checks = [...local.checks().values()].filter(
    ({ serviceId }) => serviceId === '' || serviceId === service.id,
  )
  return healthOf(self, service, checks, request.namespace)
}

export function healthOf(
  self: OwnerContext['self'],
  service: ServiceData,
  checks: readonly CheckData[],
  namespace: string,
): Health {
  const aggregate = worst(checks.map(aggregateOf))
  return {
    aggregate,
    json: {
      AggregatedStatus: aggregate,
      Service: withNamespace(agentServiceJson(service, self.datacenter), namespace),
      Checks: checks.map((check) =>
        withNamespace(agentCheckJson(check, self.nodeName, check.serviceId ? service : undefined), namespace),
      ),
    },
  }
}

function aggregateOf({ type, status }: CheckData): Aggregate {
  return type === 'maintenance' ? 'maintenance' : status
}

function worst(all: readonly Aggregate[]): Aggregate {
  return aggregates.findLast((each) => all.includes(each)) ?? 'passing'
}

export function healthReply(call: Call, { aggregate, json }: Health): ApiReply {
  const headers = { 'X-Consul-Reason': aggregate }
  const status = statusCodes[aggregate]
  return wantsText(call)
    ? textReply(status, aggregate, { ...headers, ...plainText })
    : jsonReply(json, status, headers)
}

function wantsText({ query, request }: Call): boolean {
  return query.first('format') === 'text' || request.headers['accept']?.startsWith('text/plain') === true
}

/** IDs may contain characters that are invalid in headers. */
function headerText(text: string): string {
  return text.replace(/[^ -~]/g, '?')
}
