/** Watches the services that a change may break. */
import { performance } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { locate } from '../../../sdk/src/transport/request.ts'
import { counted } from '../../base/counted.ts'
import { formatDurationMs, parseDurationMs } from '../../base/duration.ts'
import { printable } from '../../formats/printable.ts'
import {
  isHealthy,
  observe,
  verdict,
  watch,
  type InstanceJson,
  type Timing,
  type Verdict,
  type Watched,
} from '../../key-plan/verdict.ts'
import type { AgentApi } from '../agent-api.ts'
import { refusal, type KeyCall } from './report.ts'
import { request, rowsOf, type Sender } from './requests.ts'

export interface WantedService {
  readonly service: string
  readonly min: number | undefined
}

/** `consistent` keeps an agent from answering out of its cache. */
export async function instancesOf(service: string, send: Sender): Promise<InstanceJson[]> {
  const reply = await send(
    locate('GET /v1/health/service/{service}', { path: { service }, query: { consistent: true } }),
  )
  if (reply.isFiltered)
    throw refusal(
      `ACLs hide instances of ${service}; -verify needs service:read and node:read for all of them`,
    )
  const instances = rowsOf(reply)
  // A peer's instances read other keys, so they would stay healthy whatever the change breaks.
  const peer = instances.find(({ Service }) => Service?.PeerName)?.Service?.PeerName
  if (peer)
    throw refusal(
      `${service} is a shared name, whose instances are in ${peer}; name a service that reads these keys`,
    )
  return instances
}

const withoutRetries =
  (api: AgentApi, stop?: AbortSignal): Sender =>
  (wanted) =>
    request(api, wanted, { timeoutMs: 10_000, stop })

export interface Baseline extends Watched {
  readonly healthy: number
  readonly instances: number
  /** Of the slowest check of a healthy instance. */
  readonly intervalMs: number
}

/** Throws if the service's health could not tell a good change from a bad one. */
export async function baseline(api: AgentApi, { service, min }: WantedService): Promise<Baseline> {
  const instances = await instancesOf(service, withoutRetries(api))
  const healthy = instances.filter(isHealthy)
  if (healthy.length === 0)
    throw refusal(`${service} has no healthy instance; check its name, or apply a repair without -verify`)
  if (healthy.length < (min ?? 0))
    throw refusal(
      `${service} has ${counted(healthy.length, 'healthy instance')}, fewer than ${min}; lower the minimum, or apply a repair without -verify`,
    )
  if (!healthy.some(({ Checks }) => Checks.some(({ ServiceID }) => ServiceID)))
    throw refusal(`${service} has no health checks, so it cannot fail; add one, or leave out -verify`)
  const intervalMs = healthy
    .flatMap(({ Checks }) => Checks)
    .reduce((max, { Interval = '' }) => Math.max(max, parseDurationMs(Interval) ?? 0), 0)
  return {
    ...watch(service, min ?? healthy.length, healthy.length),
    healthy: healthy.length,
    instances: instances.length,
    intervalMs,
  }
}

/** A check that fails once stays critical until its next probe. That alone can roll back a good change. */
export function warnOfShortGrace(
  { report }: KeyCall,
  { service, min, healthy, intervalMs }: Baseline,
  graceMs: number,
): void {
  const hasSpareInstance = healthy > min
  if (hasSpareInstance || intervalMs === 0 || intervalMs < graceMs) return
  const lowerMinimum = min > 1 ? `, or -service=${service}:${min - 1}` : ''
  report.warn(
    `${service} is checked every ${formatDurationMs(intervalMs)}, so one failed probe outlasts -grace=${formatDurationMs(graceMs)} and rolls the change back; consider -grace=${formatDurationMs(2 * intervalMs)}${lowerMinimum}.`,
  )
}

/** Rejects when `stop` is aborted. */
export async function watchHealth(
  { api, cli }: KeyCall,
  start: readonly Watched[],
  timing: Timing,
  stop: AbortSignal,
): Promise<Exclude<Verdict, { kind: 'watching' }>> {
  const intervalMs = Math.min(
    1_000,
    Math.max(20, Math.min(timing.durationMs, timing.graceMs || Infinity) / 2),
  )
  const count = ({ service }: Watched): Promise<number | undefined> =>
    instancesOf(service, withoutRetries(api, stop)).then(
      (instances) => instances.filter(isHealthy).length,
      () => undefined,
    )
  try {
    for (let all = start, lastMs = performance.now(); ;) {
      const result = verdict(all, timing)
      if (result.kind !== 'watching') return result
      cli.showStatus?.(statusOf(all, result.leftMs))
      await sleep(intervalMs, undefined, { signal: stop })
      const counts = await Promise.all(all.map(count))
      stop.throwIfAborted()
      const gapMs = performance.now() - lastMs
      lastMs += gapMs
      all = all.map((each, at) => observe(each, counts[at], gapMs))
    }
  } finally {
    cli.showStatus?.('')
  }
}

function statusOf(all: readonly Watched[], leftMs: number): string {
  const services = all.map(
    ({ service, healthy, min }) => `${service}: ${healthy ?? '?'} healthy, ${min} needed`,
  )
  return printable(`${formatDurationMs(Math.ceil(leftMs / 1_000) * 1_000)} left; ${services.join('; ')}`)
}
