/** Which operations make sense in a world. Plans contain no others, also after they have been shrunk. */
import { rivalOf, type Operation } from '../spec/operations.ts'
import { find, keyOf, owners, type InstanceKey, type Node, type World } from '../spec/world.ts'
import { isOfCatalog } from './user.ts'

export function isPossible(world: World, operation: Operation): boolean {
  return (!world.lastKnown || worksWithoutServers(world, operation)) && hasSubject(world, operation)
}

/** A new sidecar may have to wait for a server. After SIGKILL, a cache may lack any of the last changes. */
function worksWithoutServers(world: World, operation: Operation): boolean {
  if (operation.type === 'register' && operation.isInMesh && !find(world, operation)) return false
  if (isOfCatalog(operation)) return owners[operation.node] === 'agent'
  return (
    operation.type === 'start-servers' ||
    (operation.type === 'restart-client' && operation.signal === 'SIGUSR2')
  )
}

function hasSubject(world: World, operation: Operation): boolean {
  const hasAgentApi = (node: Node): boolean => ['agent', 'cluster'].includes(owners[node])
  const hasCheck = (key: InstanceKey): boolean => (find(world, key)?.check ?? 'none') !== 'none'
  const hasLostId = (key: InstanceKey): boolean =>
    world.replaced.includes(keyOf(key)) && rivalOf(world, key)?.check === 'ttl'
  switch (operation.type) {
    case 'register': {
      const {
        check = operation.check,
        status = operation.status,
        isInMesh = operation.isInMesh,
      } = find(world, operation) ?? {}
      const isSameProgram =
        check === operation.check && status === operation.status && isInMesh === operation.isInMesh
      return isSameProgram && rivalOf(world, operation)?.check !== 'http'
    }
    case 'deregister':
      return find(world, operation) !== undefined || hasLostId(operation)
    case 'report':
      return hasCheck(operation) || hasLostId(operation)
    case 'remove-check':
      return hasCheck(operation)
    case 'maintain':
      return find(world, operation) !== undefined && hasAgentApi(operation.node)
    case 'override': {
      const { node, id, parts } = operation
      if (!parts) return (id === undefined ? node : keyOf({ node, id })) in world.overrides
      return world.instances.some((each) => each.node === node && each.id === (id ?? each.id))
    }
    case 'create-session':
      return (
        !operation.check ||
        (find(world, operation.check)?.check === 'ttl' && hasAgentApi(operation.check.node))
      )
    case 'acquire':
    case 'release':
    case 'destroy-session':
      return operation.session in world.sessions
    case 'set-token':
      return operation.exists !== world.hasToken
    case 'start-servers':
      return world.lastKnown !== undefined
    case 'restore':
      return world.snapshot !== undefined
    default:
      return true
  }
}
