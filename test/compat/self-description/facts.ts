/** Reduces an agent's responses to facts that are the same on every host. */
import { isObject } from '../../../src/records/types.ts'

/** Such as `self.Config.Server is a boolean`. */
export function fieldTypes(path: string, value: unknown): string[] {
  if (Array.isArray(value)) return isObject(value[0]) ? fieldTypes(path, value[0]) : [`${path} is a list`]
  if (isObject(value))
    return Object.entries(value).flatMap(([name, each]) => fieldTypes(`${path}.${name}`, each))
  return value === null ? [] : [`${path} is a ${typeof value}`]
}

/** Such as `consul_raft_apply is a counter`. */
export function metricTypes(metrics: string): string[] {
  return [...metrics.matchAll(/^# TYPE (\w+) (\w+)$/gm)].map(([, name, type]) => `${name} is a ${type}`)
}

const alertMetrics = [
  'consul_autopilot_healthy',
  'consul_autopilot_failure_tolerance',
  'consul_server_isLeader',
  'consul_members_servers',
]
const alertFields = [
  'Config.Server',
  'DebugConfig.Telemetry.MetricsPrefix',
  'DebugConfig.Telemetry.PrometheusOpts.Expiration',
  'Stats.consul.known_servers',
  'Stats.consul.leader',
  'Stats.raft.num_peers',
]

/** Such as `consul_autopilot_healthy = 0`. Of several series, the last has the labels and the true value. */
export function alertValues(self: unknown, metrics: string): string[] {
  const sample = (name: string): unknown =>
    [...metrics.matchAll(new RegExp(`^${name}(?:{.*})? (\\d+)$`, 'gm'))].at(-1)?.[1]
  const field = (path: string): unknown =>
    path.split('.').reduce((value, name) => (isObject(value) ? value[name] : undefined), self)
  return [
    ...alertMetrics.map((name) => [name, sample(name)]),
    ...alertFields.map((path) => [`self.${path}`, field(path)]),
  ]
    .filter(([, value]) => value !== undefined)
    .map((pair) => pair.join(' = '))
}
