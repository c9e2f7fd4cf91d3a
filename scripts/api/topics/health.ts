import { filter, operation, type Topic } from '../operation.ts'
import { choice, list } from '../schema.ts'
import {
  check,
  healthy,
  zeroWeight,
  instance,
  local,
  merged,
  near,
  nodeMeta,
  ofNode,
  ofService,
  peer,
  peerState,
  sharedName,
  sharedNamesInList,
  registered,
  seesInstances,
  statuses,
  tag,
} from '../schemas/catalog.ts'

const reading = { needs: seesInstances, read: 'blocking' } as const
const instances = {
  ...reading,
  parameters: { ...ofService, ...healthy, ...zeroWeight, ...tag, ...nodeMeta, ...near, ...filter, ...merged },
  returns: list(instance, 'Empty for an unknown service.'),
  headers: { 'X-Proconsul-Protected': 'Set while protection keeps failing instances in use.' },
}
const checks = { ...reading, returns: list(check, 'The matching checks.') }

export const health: Topic = {
  name: 'health',
  title: 'Discovery and health',
  introduction: 'Find the instances of a service, and the results of checks, through any agent.',
  operations: [
    operation('listInstances', 'GET /v1/health/service/{service}', 'Find the instances of a service', {
      ...instances,
      parameters: { ...instances.parameters, ...peer },
      headers: { ...instances.headers, ...peerState },
      details: `Connect to \`Service.Address\`, or to \`Node.Address\` if that is empty. To watch the service, repeat the request with \`index\`. ${sharedName}`,
      examples: [{ target: '/v1/health/service/shop?passing&tag=blue' }],
    }),
    operation('listMeshInstances', 'GET /v1/health/connect/{service}', 'Find the proxies of a service', {
      ...instances,
      details: 'The sidecars, native instances and terminating gateways through which the mesh reaches it.',
    }),
    operation(
      'listIngressInstances',
      'GET /v1/health/ingress/{service}',
      'Find the ingress gateways of a service',
      instances,
    ),
    operation('listServiceChecks', 'GET /v1/health/checks/{service}', 'List the checks of a service', {
      ...checks,
      details: sharedNamesInList,
      parameters: { ...ofService, ...nodeMeta, ...near, ...filter, ...local },
      headers: peerState,
    }),
    operation('listNodeChecks', 'GET /v1/health/node/{node}', 'List the checks on a node', {
      ...checks,
      parameters: { ...ofNode, ...registered, ...filter },
    }),
    operation('listChecksInState', 'GET /v1/health/state/{state}', 'List checks by status', {
      ...checks,
      details: sharedNamesInList,
      parameters: {
        state: choice(['any', ...statuses], 'The status.'),
        ...nodeMeta,
        ...near,
        ...filter,
        ...local,
      },
      examples: [{ target: '/v1/health/state/critical' }],
    }),
  ],
}
