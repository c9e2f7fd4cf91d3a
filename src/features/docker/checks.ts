/** The checks of a container's service: one from its labels, and one for Docker's `HEALTHCHECK`. Pure. */
import { parseDurationMs } from '../../base/duration.ts'
import { type Address, formatAddress } from '../../base/address.ts'
import { parseStatus } from '../../consul-json/check.ts'
import { checkDefinition, readCheckBody } from '../../consul-json/check-body.ts'
import type { CheckDefinition, RunResult } from '../../ports/local-services.ts'
import type { Container } from './container.ts'
import { describe, type Labels, type Problems } from './labels.ts'
import { startingOutput } from '../../state/container-marks.ts'

export interface ContainerCheck {
  readonly definition: CheckDefinition
  /** The agent reports this result itself, and renews it while the engine responds. */
  readonly result?: RunResult
}

/** A reported result survives restarts of the agent and the engine, but expires if the engine stays unreachable. */
const resultTtl = '24h'

const define = (body: object): CheckDefinition => checkDefinition(readCheckBody(body), 'invalid status')

function reported(id: string, name: string, result: RunResult): ContainerCheck {
  return { definition: define({ CheckID: id, Name: name, TTL: resultTtl, Status: result.status }), result }
}

/** The output omits what the command printed, because that may contain the container's environment variables. */
export function healthCheck(serviceId: string, { health, name }: Container): ContainerCheck | undefined {
  if (health === undefined) return undefined
  const hint = health === 'unhealthy' ? `; "docker inspect ${name}" shows why` : ''
  const status = health === 'healthy' ? 'passing' : 'critical'
  const output =
    health === 'starting' ? startingOutput : `Docker reports that the container is ${health}${hint}`
  return reported(healthCheckId(serviceId), 'Docker HEALTHCHECK', { status, output })
}

export const crashCheckName = 'Docker container'

/** Keeps callers away from the service of a container that has already crashed, or that a reboot has stopped. */
export const crashCheck = (serviceId: string, output: string): ContainerCheck =>
  reported(healthCheckId(serviceId), crashCheckName, { status: 'critical', output })

export const healthCheckId = (serviceId: string): string => `docker:${serviceId}`

/** A check that cannot run is registered as critical with the reason. Otherwise the service would count as healthy. */
export function labelCheck(
  serviceId: string,
  labels: Labels,
  address: Address,
  problems: Problems,
): ContainerCheck | undefined {
  const id = `service:${serviceId}`
  const action = actionOf(labels, formatAddress(address), problems)
  if (action === undefined) return undefined
  if (typeof action === 'string') {
    problems.add(action)
    return reported(id, 'Invalid check label', { status: 'critical', output: action })
  }
  const deregisterAfter = durationOf(labels, 'check_deregister_after', problems)
  const rules = { Status: initialStatus(labels, problems), DeregisterCriticalServiceAfter: deregisterAfter }
  return { definition: define({ CheckID: id, ...action, ...rules }) }
}

/** In registrator's order of precedence. */
const kinds = ['http', 'https', 'cmd', 'script', 'ttl', 'tcp', 'grpc'] as const

/** Returns the check's fields, or the reason why no check can be created. */
function actionOf(labels: Labels, target: string, problems: Problems): object | string | undefined {
  const kind = kinds.find((each) => labels.has(`check_${each}`))
  const label = labels.get(`check_${kind}`)
  if (!kind || !label) return undefined
  if (kind === 'cmd' || kind === 'script')
    return `${label.name} is set, but labels never run commands; use Docker's HEALTHCHECK instead`
  if (kind === 'ttl')
    return isDuration(label.value) ? { TTL: label.value } : `${describe(label)}; use a duration such as 30s`
  const timing = {
    Interval: durationOf(labels, 'check_interval', problems) ?? '10s',
    Timeout: durationOf(labels, 'check_timeout', problems),
    TLSSkipVerify: labels.has('check_tls_skip_verify'),
  }
  if (kind === 'tcp') return { TCP: target, ...timing }
  if (kind === 'grpc') return { GRPC: target, GRPCUseTLS: labels.has('check_grpc_use_tls'), ...timing }
  // Without a leading slash, the path could turn the address into the user name part of another host's URL.
  if (!label.value.startsWith('/')) return `${describe(label)}; use a path such as /health`
  const method = labels.get(`check_${kind}_method`)
  if (method && !/^[a-z]+$/i.test(method.value)) return `${describe(method)}; use a method such as HEAD`
  return { HTTP: `${kind}://${target}${label.value}`, Method: method?.value, ...timing }
}

const isDuration = (text: string): boolean => (parseDurationMs(text) ?? 0) > 0

function durationOf(labels: Labels, key: string, problems: Problems): string | undefined {
  const label = labels.get(key)
  if (!label || isDuration(label.value)) return label?.value
  problems.add(`${describe(label)}, which has no effect; use a duration such as 30s`)
  return undefined
}

function initialStatus(labels: Labels, problems: Problems): string | undefined {
  const label = labels.get('check_initial_status')
  if (!label || parseStatus(label.value)) return label?.value
  problems.add(`${describe(label)}, which has no effect; use passing, warning or critical`)
  return undefined
}
