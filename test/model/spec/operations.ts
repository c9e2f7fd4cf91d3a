/** What users and faults do, and what that changes. */
import {
  emptyWorld,
  find,
  keyOf,
  owners,
  type Instance,
  type InstanceKey,
  type Node,
  type Override,
  type Registration,
  type Registry,
  type Rights,
  type Session,
  type Status,
  type World,
} from './world.ts'

export type CatalogOperation =
  | ({ type: 'register' } & Registration)
  | ({ type: 'deregister' | 'remove-check' } & InstanceKey)
  | ({ type: 'report'; status: Status } & InstanceKey)
  | ({ type: 'maintain'; enable: boolean } & InstanceKey)
  | { type: 'report-node'; node: Node; status: Status }
  | { type: 'maintain-node'; node: Node; enable: boolean }

export type StoreOperation =
  /** Without `id`, that of the node. Without `parts`, it is removed. */
  | { type: 'override'; node: Node; id?: string; parts?: Override }
  | { type: 'set-key'; key: string; value: string; how: 'put' | 'txn' | 'if-absent' }
  | { type: 'delete-key'; key: string; purges?: boolean }
  | { type: 'acquire' | 'release'; key: string; value: string; session: string }
  | ({ type: 'create-session'; session: string } & Session)
  | { type: 'destroy-session'; session: string }
  | { type: 'set-policy'; rights: Rights }
  | { type: 'set-token'; exists: boolean }

export type Fault =
  | { type: 'kill-leader' | 'stop-servers' | 'start-servers' | 'save' | 'restore' }
  | { type: 'kill-writer' | 'stop-kubernetes' | 'start-kubernetes' }
  | { type: 'restart-client'; node: 'a' | 'b'; signal: 'SIGUSR2' | 'SIGKILL' }

/** Only the topic `namespaces` has these. Each is over within its step. */
export type Loss =
  /** The agent starts without its data directory, or runs the last release for a while. */
  | { type: 'wipe-client' | 'downgrade-client'; node: 'a' }
  /** Deletes the namespace by force, and creates it again: at once, or when every agent has noticed. */
  | { type: 'recreate'; isNoticed: boolean }

export type Operation = CatalogOperation | StoreOperation | Fault | Loss

export const isLoss = (operation: Operation): operation is Loss =>
  ['wipe-client', 'downgrade-client', 'recreate'].includes(operation.type)

/** It changes many records, in no certain order. */
export const isUpheaval = (operation: Operation): boolean => operation.type === 'restore' || isLoss(operation)

/** The world after an operation, or undefined if the cluster must refuse it. */
export function apply(before: World, operation: Operation): World | undefined {
  const world = structuredClone(before)
  if (isRefused(world, operation)) return undefined
  const effect = effects[operation.type] as Effect<Operation> | undefined
  effect?.(world, operation)
  if (!world.lastKnown) endSessions(world, ({ check }) => check !== undefined && !holdsSessions(world, check))
  return world
}

function isRefused(world: World, operation: Operation): boolean {
  switch (operation.type) {
    case 'register': {
      const rival = rivalOf(world, operation)
      return rival !== undefined && !(rival.status === 'critical' && rival.hasPassed)
    }
    case 'deregister':
    case 'report':
      return !find(world, operation)
    case 'set-key':
      return operation.how === 'if-absent' && operation.key in world.keys
    case 'acquire':
      return (world.keys[operation.key]?.holder ?? operation.session) !== operation.session
    case 'release':
      return world.keys[operation.key]?.holder !== operation.session
    case 'create-session':
      return operation.check !== undefined && !holdsSessions(world, operation.check)
    default:
      return false
  }
}

/** Each node has IDs of its own, but the hosts of the cluster share theirs. */
export function rivalOf({ instances }: World, { node, id }: InstanceKey): Instance | undefined {
  const isShared = (other: Node): boolean =>
    other !== node && owners[other] === 'cluster' && owners[node] === 'cluster'
  return instances.find((other) => other.id === id && isShared(other.node))
}

type Effect<Of> = (world: World, operation: Of) => unknown

/** A lost leader and a restarted or downgraded client agent have none, even if it writes for Kubernetes. */
const effects: { [Type in Operation['type']]?: Effect<Operation & { type: Type }> } = {
  register(world, { type: _type, ...registration }) {
    const rival = rivalOf(world, registration)
    if (rival) remove(world, rival)
    world.replaced = world.replaced
      .filter((key) => key !== keyOf(registration))
      .concat(rival ? [keyOf(rival)] : [])
    if (!find(world, registration))
      world.instances.push({ ...registration, isInMaintenance: false, hasPassed: false })
    const tags = [...registration.tags, ...(registration.node === 'k8s' ? ['k8s'] : [])]
    edit(world, registration, { ...registration, tags })
  },
  deregister: remove,
  'remove-check': (world, key) => edit(world, key, { check: 'none', status: 'passing' }),
  report: (world, operation) => edit(world, operation, { status: operation.status }),
  maintain: (world, operation) => edit(world, operation, { isInMaintenance: operation.enable }),
  'report-node': ({ nodes }, { node, status }) => (nodes[node] = { ...nodes[node], status }),
  'maintain-node': ({ nodes }, { node, enable }) =>
    (nodes[node] = { ...nodes[node], isInMaintenance: enable }),
  override({ overrides }, { node, id, parts }) {
    const key = id === undefined ? node : keyOf({ node, id })
    if (parts) overrides[key] = { ...overrides[key], ...parts }
    else delete overrides[key]
  },

  'set-key': ({ keys }, { key, value }) => (keys[key] = { ...keys[key], value }),
  'delete-key': ({ keys }, { key }) => delete keys[key],
  acquire: ({ keys }, { key, value, session }) => (keys[key] = { value, holder: session }),
  release: ({ keys }, { key, value }) => (keys[key] = { value }),
  'create-session': ({ sessions }, { session, check, behavior }) => (sessions[session] = { check, behavior }),
  'destroy-session': (world, { session }) => endSessions(world, (each) => each === world.sessions[session]),
  'set-policy': (world, { rights }) => (world.rights = rights),
  'set-token': (world, { exists }) => (world.hasToken = exists),

  'stop-servers': (world) => (world.lastKnown = registryOf(world)),
  'start-servers': (world) => (world.lastKnown = undefined),
  'stop-kubernetes': (world) => (world.isKubernetesAway = true),
  'start-kubernetes': (world) => (world.isKubernetesAway = false),
  save: (world) => (world.snapshot = registryOf(world)),
  restore: (world) => goBack(world, structuredClone(world.snapshot as Registry)),

  /** Tokens and policies belong to no namespace. */
  recreate: (world) =>
    goBack(world, { ...registryOf(emptyWorld()), rights: world.rights, hasToken: world.hasToken }),
  'wipe-client'(world, { node }) {
    world.instances = world.instances.filter((each) => each.node !== node)
    delete world.nodes[node]
  },
}

/** Agents register again what they have, and what Kubernetes has. Everything else is as it was saved. */
function goBack(world: World, saved: Registry): void {
  const isOfAgent = ({ node }: InstanceKey): boolean => ['agent', 'kubernetes'].includes(owners[node])
  const instances = [
    ...world.instances.filter(isOfAgent),
    ...saved.instances.filter((each) => !isOfAgent(each)),
  ]
  const nodes = { ...saved.nodes, a: world.nodes.a, b: world.nodes.b }
  Object.assign(world, saved, { instances, nodes, replaced: [] })
  for (const each of saved.instances) if (!find(world, each)) remove(world, each)
}

function edit(world: World, key: InstanceKey, change: Partial<Instance>): void {
  const instance = Object.assign(find(world, key) as Instance, change)
  instance.hasPassed ||= instance.status !== 'critical'
}

/** Only the override of a pod ends with its instance. */
function remove(world: World, key: InstanceKey): void {
  if (key.node === 'k8s') delete world.overrides[keyOf(key)]
  world.instances = world.instances.filter((each) => keyOf(each) !== keyOf(key))
}

function registryOf({ instances, nodes, overrides, keys, sessions, rights, hasToken }: World): Registry {
  return structuredClone({ instances, nodes, overrides, keys, sessions, rights, hasToken })
}

/** Only the check that a session names counts: neither maintenance nor protection does. */
function holdsSessions(world: World, check: InstanceKey): boolean {
  const instance = find(world, check)
  return instance?.check === 'ttl' && instance.status !== 'critical'
}

function endSessions({ sessions, keys }: World, hasEnded: (session: Session) => boolean): void {
  for (const [name, session] of Object.entries(sessions).filter(([, each]) => hasEnded(each))) {
    delete sessions[name]
    for (const [key, { value }] of Object.entries(keys).filter(([, { holder }]) => holder === name)) {
      if (session.behavior === 'delete') delete keys[key]
      else keys[key] = { value }
    }
  }
}
