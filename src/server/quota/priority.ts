/** Decides which writes may use the reserve when the quota is reached. Pure. */
import { reservedIdPrefix } from '../../access/built-in.ts'
import { markKindOf } from '../../domain/marks.ts'
import { semaphoreFlags } from '../../domain/semaphore.ts'
import {
  isStoring,
  type ChangeAccessCommand,
  type Command,
  type Operation,
  type RegisterCommand,
  type StateReader,
} from '../../state/index.ts'
import { serfHealth } from '../leader/catalog-member.ts'

/**
 * - `data` stops at the quota.
 * - `coordination` may use half of the reserve: locks, sessions, logins, changes of permissions, and members.
 * - `deployment` has a part of it for instances of known services, because their predecessors are removed in any case.
 * - `health` may use all of it, because a lost check result sends traffic to a dead instance.
 */
export type Priority = 'data' | 'deployment' | 'coordination' | 'health'

const maintenanceCheck = /^_(node_maintenance$|service_maintenance:)/

type State = Pick<
  StateReader,
  'catalog' | 'access' | 'schema' | 'registrationIn' | 'remembersService' | 'envelope'
>

export function priorityOf(command: Command, state: State): Priority {
  if (state.schema.mayUseReserve(command)) return 'coordination'
  switch (command.type) {
    case 'register':
    case 'register-as-sent':
      return registrationPriority(command, state)
    case 'transaction': {
      const storing = command.operations.filter(isStoring)
      const all = storing.map((each) => operationPriority(each, storing, state))
      return (
        (['data', 'deployment', 'coordination'] as const).find((priority) => all.includes(priority)) ??
        'health'
      )
    }
    case 'kv-set':
      return command.flags === semaphoreFlags ? 'coordination' : 'data'
    case 'change-access':
      return isLoginOrUpdate(command, state) ? 'coordination' : 'data'
    case 'kv-lock':
    case 'kv-unlock':
    case 'create-session':
    case 'bootstrap-access':
      return 'coordination'
    default: {
      const registration = state.registrationIn(command)
      return registration && isDeployment(registration, state) ? 'deployment' : 'data'
    }
  }
}

function registrationPriority(command: RegisterCommand, state: State): Priority {
  const { node, service, checks } = command
  const { catalog } = state
  const isKnown = service ? catalog.service(node.name, service.id) : catalog.nodeRecord(node.name)
  if (isKnown && checks.length > 0) {
    if (!service && checks.every(markKindOf)) return 'health'
    const stored = checks.map(({ id }) => catalog.check(node.name, id))
    // Agents send a result together with other changes of the same service, which must not hold it back.
    const hasNewStatus = checks.some(({ id, status }, at) =>
      stored[at] ? stored[at].status !== status : maintenanceCheck.test(id),
    )
    // Consul agents send the unchanged service with each new output.
    const isServiceSame = !service || catalog.isRegistered({ ...command, checks: [] })
    if (hasNewStatus || (isServiceSame && stored.every(Boolean))) return 'health'
  }
  // The leader adds a member with its check, then the agent adds its addresses and metadata.
  const isMember = checks.length === 1 && checks[0]?.id === serfHealth
  const isAgent = !service && checks.length === 0 && catalog.check(node.name, serfHealth) !== undefined
  // Outside `default`, the agent comes first.
  const isJoining =
    !service && checks.length === 0 && command.byAgent !== undefined && state.envelope !== undefined
  if (isMember || isAgent || isJoining) return 'coordination'
  return isDeployment(command, state) ? 'deployment' : 'data'
}

/** Checks may follow their instance in a write of their own. Without them it would count as healthy. */
function isDeployment({ service, checks }: RegisterCommand, state: State): boolean {
  if (service) return state.remembersService(service.name)
  return checks.length > 0 && checks.every(({ serviceId }) => serviceId !== '')
}

function operationPriority(operation: Operation, all: readonly Operation[], state: State): Priority {
  if (operation.on === 'check') {
    if (state.catalog.check(operation.node, operation.check.id)) return 'health'
    return operation.check.serviceId === '' ? 'data' : 'deployment'
  }
  if (operation.on === 'service')
    return state.remembersService(operation.service.name) ? 'deployment' : 'data'
  if (operation.on === 'node') {
    const { name } = operation.node
    return all.some((other) => other.on === 'service' && other.node === name) ? 'deployment' : 'data'
  }
  if (operation.on !== 'key') return 'data'
  const isLock =
    operation.verb === 'lock' || operation.verb === 'unlock' || operation.flags === semaphoreFlags
  return isLock ? 'coordination' : 'data'
}

/** An update may revoke permissions, for example with a longer policy that denies more. */
function isLoginOrUpdate({ set }: ChangeAccessCommand, { access }: State): boolean {
  const { policies = [], roles = [], tokens = [], authMethods = [], bindingRules = [] } = set
  const isKnown = (kind: keyof typeof set, id: string): boolean =>
    id.startsWith(reservedIdPrefix) || access.one(kind, id).run().value !== undefined
  return (
    tokens.every(({ accessorId, authMethod }) => authMethod !== '' || isKnown('tokens', accessorId)) &&
    policies.every(({ id }) => isKnown('policies', id)) &&
    roles.every(({ id }) => isKnown('roles', id)) &&
    authMethods.every(({ name }) => isKnown('authMethods', name)) &&
    bindingRules.every(({ id }) => isKnown('bindingRules', id))
  )
}
