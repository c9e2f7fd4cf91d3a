/** The definition of a check that an agent runs. */
import type { CheckAction, CheckDefinition } from '../ports/local-services.ts'
import { failure } from '../base/failure.ts'
import { expectationFault } from './check-expectation.ts'
import { parseStatus } from './check.ts'
import {
  dictionary,
  duration,
  each,
  flag,
  ignored,
  integer,
  list,
  object,
  onlyDefault,
  optional,
  replaced,
  small,
  text,
} from '../records/decode.ts'

export const readCheckBody = object(
  {
    ...each(text, 'ID', 'CheckID', 'Name', 'Notes', 'ServiceID', 'Status'),
    ...each(duration, 'TTL', 'Interval', 'Timeout', 'DeregisterCriticalServiceAfter'),
    ...each(text, 'HTTP', 'Method', 'Body', 'TCP', 'UDP', 'GRPC', 'H2PING', 'OSService'),
    ...each(text, 'DockerContainerID', 'AliasNode', 'AliasService', 'TLSServerName'),
    ...each(list(text), 'Args', 'ScriptArgs'),
    Script: replaced('use Args, a list such as ["sh", "-c", "COMMAND"]'),
    ...each(flag, 'TLSSkipVerify', 'DisableRedirects', 'TCPUseTLS', 'GRPCUseTLS'),
    ...each(integer, 'OutputMaxSize'),
    ...each(integer, 'SuccessBeforePassing', 'FailuresBeforeWarning', 'FailuresBeforeCritical'),
    H2PingUseTLS: optional(flag),
    Header: dictionary(list(text)),
    PassingStatuses: list(small),
    BodyContains: text,
    Shell: ignored,
    Token: text,
    ...each(onlyDefault, 'Namespace', 'Partition'),
  },
  { snakeCase: true },
)

type CheckBody = ReturnType<typeof readCheckBody>

/** Throws `api.bad-request` for an invalid check. `badStatus` is the message for an unknown status. */
export function checkDefinition(body: CheckBody, badStatus: string): CheckDefinition {
  const status = body.Status === '' ? 'critical' : parseStatus(body.Status)
  if (!status) throw failure('api.bad-request', { reason: badStatus })
  const fault = faultOf(body) ?? expectationFault(body)
  if (fault) throw failure('api.bad-request', { reason: `Invalid check: ${fault}` })
  return {
    id: body.CheckID || body.ID,
    name: body.Name,
    notes: body.Notes,
    serviceId: body.ServiceID,
    status,
    action: actionOf(body),
    successBeforePassing: body.SuccessBeforePassing,
    failuresBeforeWarning: body.FailuresBeforeWarning,
    failuresBeforeCritical: body.FailuresBeforeCritical,
    outputBytesMax: body.OutputMaxSize,
    deregisterCriticalAfterMs: body.DeregisterCriticalServiceAfter || undefined,
    ...(body.Token !== '' && { token: body.Token }),
  }
}

/** With Consul's messages, in the same order. */
function faultOf(body: CheckBody): string | undefined {
  const { TTL: ttlMs, Interval: intervalMs } = body
  const alias = body.AliasNode !== '' || body.AliasService !== ''
  const runs = activeKinds.some((kind) => body[kind] !== '') || argsOf(body).length > 0
  if (intervalMs > 0 && ttlMs > 0) return 'Interval and TTL cannot both be specified'
  if (runs && intervalMs <= 0)
    return 'Interval must be > 0 for Script, HTTP, H2PING, TCP, UDP or OSService checks'
  if (alias && intervalMs > 0) return 'Interval cannot be set for Alias checks'
  if (alias && ttlMs > 0) return 'TTL must be not be set for Alias checks'
  if (!runs && !alias && ttlMs <= 0) return 'TTL must be > 0 for TTL checks'
  if (body.OutputMaxSize < 0) return 'MaxOutputMaxSize must be positive'
  if (body.FailuresBeforeWarning > body.FailuresBeforeCritical)
    return `FailuresBeforeWarning can't be higher than FailuresBeforeCritical`
  return undefined
}

const activeKinds = ['HTTP', 'TCP', 'UDP', 'GRPC', 'H2PING', 'OSService'] as const

function argsOf({ Args, ScriptArgs }: CheckBody): readonly string[] {
  return Args.length > 0 ? Args : ScriptArgs
}

/** If a definition has several kinds, Consul runs the first of these. */
function actionOf(body: CheckBody): CheckAction {
  const { TTL: ttlMs, Interval: intervalMs, AliasNode: node, AliasService: service } = body
  if (ttlMs > 0) return { kind: 'ttl', ttlMs }
  if (body.HTTP) return httpAction(body)
  const args = argsOf(body)
  const terms = { serverName: body.TLSServerName, skipVerify: body.TLSSkipVerify }
  const tlsIf = (wanted: boolean) => ({ tls: wanted ? terms : undefined })
  const timing = { intervalMs, timeoutMs: timeoutOf(body, 10_000) }
  if (body.TCP) return { kind: 'tcp', address: body.TCP, ...tlsIf(body.TCPUseTLS), ...timing }
  if (body.UDP) return { kind: 'udp', address: body.UDP, ...timing }
  if (body.GRPC) return { kind: 'grpc', address: body.GRPC, ...tlsIf(body.GRPCUseTLS), ...timing }
  if (body.DockerContainerID && args.length > 0)
    return { kind: 'docker', container: body.DockerContainerID, args, ...timing }
  if (body.OSService) return { kind: 'os_service', name: body.OSService, ...timing }
  if (args.length > 0) return { kind: 'script', args, intervalMs, timeoutMs: timeoutOf(body, 30_000) }
  if (body.H2PING)
    return { kind: 'h2ping', address: body.H2PING, ...tlsIf(body.H2PingUseTLS ?? true), ...timing }
  return { kind: 'alias', node, service }
}

function httpAction(body: CheckBody): CheckAction {
  return {
    kind: 'http',
    url: body.HTTP,
    method: body.Method || 'GET',
    headers: body.Header ?? {},
    body: body.Body,
    followsRedirects: !body.DisableRedirects,
    ...(body.PassingStatuses.length > 0 && { passingStatuses: body.PassingStatuses }),
    ...(body.BodyContains !== '' && { bodyContains: body.BodyContains }),
    tls: { serverName: body.TLSServerName, skipVerify: body.TLSSkipVerify },
    intervalMs: body.Interval,
    timeoutMs: timeoutOf(body, 10_000),
  }
}

function timeoutOf({ Timeout }: CheckBody, defaultMs: number): number {
  return Timeout > 0 ? Timeout : defaultMs
}
