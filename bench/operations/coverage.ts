/** Every route and command has a row, or a reason here. `test/bench/operations.test.ts` checks that. */
import { commandTable } from '../../src/cli/command-table.ts'
import { routes } from '../../test/support/routes.ts'
import type { Step } from './rows.ts'

const internal = (method: string, paths: string): string[] =>
  paths.split(/\s+/).map((path) => `${method} /v1/internal/${path}`)

/** By reason. */
export const exclusions: Readonly<Record<string, readonly string[]>> = {
  'Only agents, commands and the web UI call it, as a part of other work': [
    ...internal(
      'GET',
      `dns/resident/ consul-agents acl/rights acl/records/ acl/usage/ acl/suggest/ acl/denials/local
      namespace query/ search cache/stream consumers/ config-changes ui/gateway-intentions/
      mesh/defaults/ mesh/upstreams/ mesh/virtual-ip/ mesh/gateways mesh/services`,
    ),
    ...internal(
      'PUT',
      'conditions sync/ticket sync/inventory acl/usage acl/denials consumers/ connect/proxy-report',
    ),
    ...internal('PUT', 'cluster-services/presence cluster-services/results'),
    ...internal('POST', 'acl/explain connect/ca/sign connect/ca/sign-intermediate'),
    ...['service/register', 'service/deregister/', 'service/maintenance/', 'check/register']
      .concat(['deregister', 'pass', 'warn', 'fail', 'update', 'run'].map((verb) => `check/${verb}/`))
      .map((path) => `PUT /v1/internal/cluster-services/agent/${path}`),
  ],
  'It never ends, or waits for a fixed time': [
    'GET /v1/agent/monitor',
    'GET /v1/agent/metrics/stream',
    'agent',
    'monitor',
    'connect proxy',
    'debug',
    'exec',
  ],
  'It ends an agent or its leadership, or needs one that has ended': [
    'PUT /v1/agent/leave',
    'PUT /v1/agent/force-leave/',
    'DELETE /v1/operator/raft/peer',
    'POST /v1/operator/raft/transfer-leader',
    'leave',
    'force-leave',
    'operator raft remove-peer',
    'operator raft transfer-leader',
    'operator raft recover',
  ],
  'It works once in the life of a cluster': ['PUT /v1/acl/bootstrap', 'acl bootstrap'],
  'It needs an identity provider, a receiver of alerts, another datacenter, or a Consul to copy': [
    'POST /v1/acl/oidc/auth-url',
    'POST /v1/acl/oidc/callback',
    'POST /v1/operator/notifications/test',
    'PUT /v1/config-accept-primary',
    'notifications test',
    'migrate',
  ],
  'It needs a further host that has enrolled': ['GET /v1/host/', 'DELETE /v1/host/', 'host remove'],
}

const nameOf = ({ method, pattern }: (typeof routes.all)[number]): string => `${method} ${pattern}`
const commands = Object.keys(commandTable)

export const operations: readonly string[] = [...routes.all.map(nameOf), ...commands]

/** Undefined if the product has no such route or command. */
export function operationOf({ verb, rest }: Step): string | undefined {
  if (verb === '$') return commands.find((name) => `${rest} `.startsWith(`${name} `))
  const route = routes.find({ method: verb, path: rest.split(/[ ?]/)[0] as string })
  return route && nameOf(route)
}
