/** The steps of a run in the mesh, from its seed alone. */
import { Dice } from '../run/dice.ts'
import type { Plan, Step } from '../run/topic.ts'
import {
  applyToMesh,
  callers,
  destinations,
  emptyMesh,
  instanceIds,
  instances,
  methods,
  referencesIn,
  subsets,
  type Destination,
  type Effect,
  type GatewayKind,
  type InstanceId,
  type Mesh,
  type MeshOperation,
  type Permission,
  type Protocol,
  type Reference,
  type Resolver,
} from '../spec/mesh.ts'

export interface MeshPlan extends Plan<Step<MeshOperation>> {
  /** Of all services. */
  readonly protocol: Protocol
  readonly gateway: GatewayKind
}

const stepsPerRun = 40

export const firstMesh = ({ protocol, gateway, hasAccessControl }: Omit<MeshPlan, 'steps'>): Mesh =>
  emptyMesh(protocol, hasAccessControl ? 'deny' : 'allow', gateway)

export function planOf(seed: number, hasAccessControl: boolean): MeshPlan {
  const dice = new Dice(seed)
  const plan: Omit<MeshPlan, 'steps'> = {
    seed,
    hasAccessControl,
    protocol: dice.pick(['tcp', 'http', 'grpc', 'grpc']),
    gateway: seed % 2 === 0 ? 'api-gateway' : 'ingress-gateway',
  }
  return { ...plan, steps: new Planner(dice, firstMesh(plan), hasAccessControl).plan(seed % 2 === 0) }
}

export function possible(plan: MeshPlan): Step<MeshOperation>[] {
  let mesh = firstMesh(plan)
  return plan.steps.filter(({ operation }) => {
    if (!isPossible(mesh, operation)) return false
    mesh = applyToMesh(mesh, operation) ?? mesh
    return true
  })
}

/** The operations that bring back the first mesh, in an order in which none is refused. */
export function removals(mesh: Mesh): MeshOperation[] {
  const keys = <Key extends string>(all: Partial<Record<Key, unknown>>): Key[] => Object.keys(all) as Key[]
  const operations = [
    ...(mesh.hasServers ? [] : [{ type: 'start-servers' }]),
    ...(mesh.isVaultSealed ? [{ type: 'unseal' }] : []),
    ...mesh.revoked.map((id) => ({ type: 'grant', id })),
    ...(mesh.provider === 'vault' ? [{ type: 'sign-with', provider: 'consul' }] : []),
    ...keys(mesh.routers).map((service) => ({ type: 'route', service })),
    ...keys(mesh.splitters).map((service) => ({ type: 'split', service })),
    ...keys(mesh.resolvers).map((service) => ({ type: 'resolve', service, resolver: {} })),
    ...keys(mesh.resolvers).map((service) => ({ type: 'resolve', service })),
    ...keys(mesh.intentions)
      .map((key) => key.split('>'))
      .map(([source, destination]) => ({ type: 'intend', source, destination })),
    ...keys(mesh.overrides).map((id) => ({ type: 'override', id })),
    ...keys(mesh.health).map((id) => ({ type: 'deregister', id })),
    { type: 'expose', services: [] },
    { type: 'link', isLinked: false },
  ]
  return operations as MeshOperation[]
}

/** After these, a proxy may need a new leaf. */
const needLeaves: readonly MeshOperation['type'][] = [
  'register',
  'expose',
  'link',
  'grant',
  'revoke',
  'restart-agent',
  'stop-servers',
  'restore',
]

function isPossible(mesh: Mesh, operation: MeshOperation): boolean {
  if (mesh.isVaultSealed && needLeaves.includes(operation.type)) return false
  if (!mesh.hasServers && operation.type !== 'start-servers') return false
  // The manual does not say what becomes of the subset of a service that redirects.
  const after = applyToMesh(mesh, operation) ?? mesh
  if (referencesIn(after).some(({ service, subset }) => subset && after.resolvers[service]?.redirect))
    return false
  switch (operation.type) {
    case 'register':
      return (
        !mesh.health[operation.id] && (instances[operation.id].guard !== 'grpc' || mesh.protocol === 'grpc')
      )
    case 'report':
    case 'deregister':
      return operation.id in mesh.health
    case 'override':
      return operation.id in (operation.parts ? mesh.health : mesh.overrides)
    case 'intend':
      return (
        operation.effect !== undefined || `${operation.source}>${operation.destination}` in mesh.intentions
      )
    case 'revoke':
      return operation.id in mesh.health && !mesh.revoked.includes(operation.id)
    case 'grant':
      return mesh.revoked.includes(operation.id)
    case 'restart-envoy':
      return !(operation.name in instances) || isFollowed(mesh, operation.name as InstanceId)
    case 'sign-with':
      return operation.provider !== mesh.provider
    case 'seal':
      return mesh.provider === 'vault' && !mesh.isVaultSealed
    case 'unseal':
      return mesh.isVaultSealed
    case 'start-servers':
      return !mesh.hasServers
    case 'restore':
      return mesh.snapshot !== undefined
    default:
      return true
  }
}

/** Whether the proxy of an instance can get its configuration. */
export const isFollowed = ({ health, revoked }: Mesh, id: InstanceId): boolean =>
  id in health && !revoked.includes(id)

class Planner {
  readonly #dice: Dice
  readonly #steps: Step<MeshOperation>[] = []
  readonly #moves: readonly (() => unknown)[]
  #mesh: Mesh

  constructor(dice: Dice, first: Mesh, hasAccessControl: boolean) {
    this.#dice = dice
    this.#mesh = first
    const always = [() => this.#intend(), () => this.#intend(), () => this.#resolve()]
    const optional = [...this.#routingMoves(), ...this.#catalogMoves(), ...this.#faults(hasAccessControl)]
    this.#moves = [...always, ...optional.filter(() => dice.chance(0.7))]
  }

  plan(hasVault: boolean): Step<MeshOperation>[] {
    for (const id of instanceIds) this.#add({ type: 'register', id }, false)
    this.#add({ type: 'link', isLinked: true }, false)
    this.#add({ type: 'expose', services: destinations }, false)
    this.#add({ type: 'intend', source: '*', destination: '*', effect: 'allow' })
    while (this.#steps.length < stepsPerRun) this.#dice.pick(this.#moves)()
    if (hasVault) this.#withVault()
    return this.#steps
  }

  /** The removals change back. */
  #withVault(): void {
    const goOn = (count: number): void => {
      const goal = this.#steps.length + count
      while (this.#steps.length < goal) this.#dice.pick(this.#moves)()
    }
    this.#add({ type: 'sign-with', provider: 'vault' }, true)
    goOn(3)
    this.#add({ type: 'seal' }, true)
    goOn(3)
    this.#steps.push({ operation: { type: 'sign-with', provider: 'consul' }, isQuiet: true })
    this.#add({ type: 'unseal' }, true)
  }

  /** Most steps are judged, and most operations that must be refused are left out. */
  #add(operation: MeshOperation, isQuiet = this.#dice.chance(0.8)): boolean {
    const after = applyToMesh(this.#mesh, operation)
    if (!isPossible(this.#mesh, operation) || (!after && this.#dice.chance(0.8))) return false
    this.#steps.push({ operation, isQuiet })
    this.#mesh = after ?? this.#mesh
    return true
  }

  #intend(destination = this.#dice.pick([...destinations, 'shop', '*'])): void {
    const dice = this.#dice
    const permission = (): Permission => ({
      action: dice.pick(['allow', 'deny']),
      method: dice.pick([...methods, undefined]),
      form: dice.pick(['exact', 'prefix', 'pattern']),
    })
    const effect = dice.pick<Effect | undefined>([
      'allow',
      'deny',
      undefined,
      [permission()],
      [permission(), permission()],
    ])
    this.#add({ type: 'intend', source: dice.pick([...callers, '*']), destination, effect })
  }

  #reference(services: readonly Destination[]): Reference {
    const service = this.#dice.pick(services)
    const hasSubset = (service === 'shop' || service === 'stock') && this.#dice.chance(0.5)
    return { service, ...(hasSubset && { subset: this.#dice.pick(subsets) }) }
  }

  /** None leads to `cart`, because a gRPC server takes no call of the built-in proxy. */
  #resolve(): void {
    const dice = this.#dice
    const [service, other] = dice.some(['shop', 'stock'] as const, 2) as [Destination, Destination]
    const own = { defaultSubset: dice.pick([...subsets, undefined]), onlyPassing: dice.chance(0.4) }
    const resolver = dice.pick<Resolver | undefined>([
      undefined,
      own,
      { ...own, failover: this.#reference([other, other, service, 'legacy']) },
      { ...own, failover: this.#reference([other]) },
      { redirect: this.#reference([other, other, 'legacy']) },
    ])
    this.#add({ type: 'resolve', service, resolver })
  }

  #routingMoves(): (() => unknown)[] {
    const dice = this.#dice
    const split = (service: Destination): unknown => {
      const [one, other] = [this.#reference([service]), this.#reference(destinations)]
      const weight = dice.pick([50, 50, 0, 100])
      const isSame = one.service === other.service && one.subset === other.subset
      const splits = [
        { ...one, weight },
        { ...other, weight: 100 - weight },
      ]
      return this.#add({ type: 'split', service, ...(!isSame && dice.chance(0.8) && { splits }) })
    }
    return [
      () => split(dice.pick(['shop', 'stock', 'cart'])),
      () => split('shop'),
      () =>
        this.#add({
          type: 'route',
          service: dice.pick(destinations),
          ...(dice.chance(0.8) && { to: this.#reference(destinations) }),
        }),
      () =>
        dice.chance(0.5) &&
        this.#add({ type: 'expose', services: destinations.filter(() => dice.chance(0.7)) }),
      () =>
        (!this.#mesh.isLinked || dice.chance(0.3)) &&
        this.#add({ type: 'link', isLinked: !this.#mesh.isLinked }),
    ]
  }

  #catalogMoves(): (() => unknown)[] {
    const dice = this.#dice
    const id = (): InstanceId => dice.pick(instanceIds)
    return [
      () =>
        this.#add({
          type: 'report',
          id: id(),
          status: dice.pick(['passing', 'passing', 'warning', 'critical']),
        }),
      () =>
        this.#add({
          type: 'report',
          id: dice.pick(['shop-1', 'stock-1']),
          status: dice.pick(['passing', 'critical']),
        }),
      () =>
        this.#add({
          type: 'override',
          id: id(),
          parts: dice.pick([undefined, undefined, { maintenance: true }, { weight: 0 }]),
        }),
      () => this.#add({ type: dice.chance(0.25) ? 'deregister' : 'register', id: id() }),
    ]
  }

  /** They take seconds, so they are rare. */
  #faults(hasAccessControl: boolean): (() => unknown)[] {
    const dice = this.#dice
    const leak = (id = dice.pick(['shop-1', 'stock-1'])): void => {
      if (!this.#add({ type: 'revoke', id })) return
      const destination = instances[id].service
      this.#add({ type: 'intend', source: dice.pick(['web', 'door']), destination, effect: 'deny' }, true)
      this.#intend(destination)
      this.#add({ type: 'grant', id }, true)
    }
    return [
      () => dice.chance(0.25) && this.#add({ type: 'restart-agent', node: dice.pick(['a', 'b']) }),
      () =>
        dice.chance(0.4) &&
        this.#add({ type: 'restart-envoy', name: dice.pick(['web', 'door', 'exit', 'shop-1', 'stock-1']) }),
      () => dice.chance(0.2) && this.#add({ type: 'stop-servers' }) && this.#add({ type: 'start-servers' }),
      () =>
        dice.chance(0.5) && this.#add({ type: this.#mesh.snapshot && dice.chance(0.7) ? 'restore' : 'save' }),
      () => hasAccessControl && dice.chance(0.3) && leak(),
    ]
  }
}
