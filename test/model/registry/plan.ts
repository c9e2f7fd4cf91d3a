/** The steps of a run, from its seed alone. */
import { apply, type Operation } from '../spec/operations.ts'
import {
  catalogAt,
  emptyWorld,
  find,
  owners,
  services,
  type Instance,
  type Node,
  type Registration,
  type Service,
  type World,
} from '../spec/world.ts'
import { Dice } from '../run/dice.ts'
import type { Plan as AnyPlan, Step as AnyStep } from '../run/topic.ts'
import { isPossible } from './possible.ts'

export interface Step extends AnyStep<Operation> {
  /** This step ends a deployment of so many steps, which gave every instance that it stopped a successor. */
  readonly endsDeployment?: { readonly service: Service; readonly steps: number }
}

export interface Plan extends AnyPlan<Step> {
  /** `protect-window`. The short one ends during a run, and the long one never. */
  readonly window: '1s' | '1h'
  /** Servers lengthen the interval of confirmations, so the run leaves time and room for that. No seed draws it. */
  readonly hasBusyServers?: boolean
}

const stepsPerRun = 70
const instancesMax = 5
const nodes = (Object.keys(owners) as Node[]).filter((node) => node !== 'k8s')

/** Every fifth seed has pods. */
export function planOf(seed: number, hasAccessControl: boolean): Plan {
  const planner = new Planner(new Dice(seed), hasAccessControl, seed % 5 === 0)
  return { seed, hasAccessControl, window: planner.dice.pick(['1s', '1h', '1h']), steps: planner.plan() }
}

export function withoutMesh(step: Step): Step {
  const { operation } = step
  return operation.type === 'register' ? { ...step, operation: { ...operation, isInMesh: false } } : step
}

/** The operations that remove all that a world contains. */
export function removals(
  { instances, nodes: states, overrides, keys, sessions, hasToken }: World,
  hasAccessControl: boolean,
): Operation[] {
  return [
    ...Object.keys(sessions).map((session): Operation => ({ type: 'destroy-session', session })),
    ...Object.keys(keys).map((key): Operation => ({ type: 'delete-key', key })),
    ...instances.map(({ node, id }): Operation => ({ type: 'deregister', node, id })),
    ...nodes
      .filter((node) => states[node]?.isInMaintenance)
      .map((node): Operation => ({ type: 'maintain-node', node, enable: false })),
    ...Object.keys(overrides)
      .filter((key) => !key.startsWith('k8s/'))
      .map((key): Operation => {
        const [node, id] = key.split('/') as [Node, string?]
        return { type: 'override', node, ...(id && { id }) }
      }),
    ...(hasToken && hasAccessControl ? [{ type: 'set-token', exists: false } as const] : []),
  ]
}

/** Each run has only some of the nodes and of the kinds of operations, so that rare combinations of those come up. */
export class Planner {
  readonly dice: Dice
  readonly #steps: Step[] = []
  readonly #nodes: readonly Node[]
  readonly #thresholds: Record<Service, number>
  readonly #moves: readonly (() => unknown)[]
  /** How many HTTP checks of a service each host has had since it had none. Among several, a request for their common ID is ambiguous. */
  readonly #probes = new Map<string, number>()
  #world = emptyWorld()
  #port = 10_000
  #deletions = 0

  constructor(dice: Dice, hasAccessControl: boolean, hasPods: boolean) {
    this.dice = dice
    const someNodes = [
      ['a', 'b'],
      ['a', 'catalog'],
      ['a', 'b', 'txn'],
      ['h1', 'h2'],
      ['h1', 'h2'],
      ['a', 'h1', 'h2'],
      nodes,
    ] as const
    this.#nodes = hasPods ? ['k8s', dice.pick(['k8s', 'a', 'h1'])] : dice.pick(someNodes)
    const threshold = (): number => dice.pick([0, 0.3, 0.5, 0.6, 0.85, 1])
    this.#thresholds = { web: threshold(), db: threshold() }
    const always = [() => this.#register(), () => this.#report()]
    const optional = [
      ...this.#catalogMoves(),
      ...this.#storeMoves(hasAccessControl),
      ...this.#faults(hasAccessControl),
      ...(hasPods ? this.#kubernetesFaults() : []),
    ]
    this.#moves = [...always, ...always, () => this.#shutDown(), ...optional.filter(() => dice.chance(0.6))]
  }

  plan(): Step[] {
    for (let count = 0; count < 4; count++) this.#register()
    while (this.#steps.length < stepsPerRun) this.dice.pick(this.#moves)()
    this.#add({ type: 'start-servers' })
    return this.#steps
  }

  /** The steps of one more move, for a plan that takes turns with another. */
  move(): Step[] {
    const count = this.#steps.length
    if (this.#world.instances.length < 3) this.#register()
    else this.dice.pick(this.#moves)()
    return this.#steps.slice(count)
  }

  /** Takes note of what somebody else does. */
  follow(operation: Operation): void {
    this.#world = apply(this.#world, operation) ?? this.#world
  }

  #add(operation: Operation): boolean {
    if (!isPossible(this.#world, operation)) return false
    this.#steps.push({ operation, isQuiet: this.dice.chance(0.25) })
    this.follow(operation)
    return true
  }

  #catalogMoves(): (() => unknown)[] {
    const { dice } = this
    const nodeOf = (...kinds: string[]): Node | undefined =>
      dice.pick(this.#nodes.filter((node) => kinds.includes(owners[node])))
    const rarely = (): boolean => dice.chance(0.35)
    const maintainNode = (node = nodeOf('agent')): unknown => {
      const isInMaintenance = node && this.#world.nodes[node]?.isInMaintenance
      return (
        node &&
        (isInMaintenance || rarely()) &&
        this.#add({ type: 'maintain-node', node, enable: !isInMaintenance })
      )
    }
    const reportNode = (node = nodeOf('agent', 'catalog')): unknown => {
      const hasFailed = node && this.#world.nodes[node]?.status === 'critical'
      return (
        node &&
        (hasFailed || rarely()) &&
        this.#add({ type: 'report-node', node, status: hasFailed ? 'passing' : 'critical' })
      )
    }
    return [
      () => this.#registerAgain(),
      () => this.#deploy(),
      () => this.#takeId(),
      () => this.#removeCheck(),
      () => this.#onInstance({ type: 'maintain', enable: dice.chance(0.5) }),
      maintainNode,
      reportNode,
      () => this.#onInstance({ type: 'override', parts: { weight: dice.pick([0, 0, 0, 2]) } }),
      () =>
        this.#onInstance({
          type: 'override',
          parts: dice.pick([{ maintenance: true }, { tag: 'blue' }, { tag: '!blue' }, { threshold: 0.7 }]),
        }),
      () => this.#onInstance({ type: 'override' }),
      () =>
        this.#add({
          type: 'override',
          node: dice.pick(this.#nodes),
          ...(rarely() && { parts: { maintenance: true } }),
        }),
    ]
  }

  #storeMoves(hasAccessControl: boolean): (() => unknown)[] {
    const { dice } = this
    const entry = () => ({ key: dice.pick(['x', 'y']), value: `v${this.#steps.length}` })
    const session = (): string => dice.pick(Object.keys(this.#world.sessions)) ?? ''
    const createSession = (): boolean => {
      const instance = this.#instance()
      const check = instance && dice.chance(0.8) ? { node: instance.node, id: instance.id } : undefined
      const name = `session-${this.#steps.length}`
      const isCreated = this.#add({
        type: 'create-session',
        session: name,
        check,
        behavior: dice.pick(['release', 'delete']),
      })
      return isCreated && this.#add({ type: 'acquire', ...entry(), session: name })
    }
    const rights = () => ({ services: services.filter(() => dice.chance(0.6)), keys: dice.chance(0.6) })
    return [
      () =>
        this.#add(
          dice.chance(0.75)
            ? { type: 'set-key', ...entry(), how: dice.pick(['put', 'txn', 'if-absent']) }
            : { type: 'delete-key', key: entry().key, purges: this.#deletions++ % 2 === 0 },
        ),
      () =>
        dice.chance(0.5)
          ? createSession()
          : this.#add(
              dice.chance(0.7)
                ? { type: dice.pick(['acquire', 'release']), ...entry(), session: session() }
                : { type: 'destroy-session', session: session() },
            ),
      () => hasAccessControl && this.#add({ type: 'set-policy', rights: rights() }),
      () =>
        hasAccessControl &&
        (!this.#world.hasToken || dice.chance(0.5)) &&
        this.#add({ type: 'set-token', exists: !this.#world.hasToken }),
    ]
  }

  /** They take seconds, so they are rare. */
  #faults(hasAccessControl: boolean): (() => unknown)[] {
    const { dice } = this
    const restart = (): void => {
      const [node, signal] = [dice.pick(['a', 'b']), dice.pick(['SIGUSR2', 'SIGUSR2', 'SIGKILL'])] as const
      // An agent that has restarted without servers knows no token, and so takes no registration.
      if (this.#add({ type: 'restart-client', node, signal }) && hasAccessControl)
        this.#add({ type: 'start-servers' })
    }
    return [
      () => dice.chance(0.25) && this.#add({ type: 'kill-leader' }),
      () => dice.chance(0.3) && restart(),
      () => dice.chance(0.3) && this.#outage('servers', 8),
      () =>
        dice.chance(0.7) &&
        this.#add({ type: this.#world.snapshot && dice.chance(0.6) ? 'restore' : 'save' }),
    ]
  }

  #kubernetesFaults(): (() => unknown)[] {
    return [
      () => this.dice.chance(0.3) && this.#add({ type: 'kill-writer' }),
      () => this.dice.chance(0.4) && !this.#world.lastKnown && this.#outage('kubernetes', 4),
    ]
  }

  #outage(of: 'servers' | 'kubernetes', steps: number): void {
    if (!this.#add({ type: `stop-${of}` })) return
    const end = this.#steps.length + steps
    for (let tries = 0; tries < 40 && this.#steps.length < end; tries++) this.dice.pick(this.#moves)()
    this.#add({ type: `start-${of}` })
  }

  #instance(): Instance | undefined {
    return this.dice.pick(this.#world.instances)
  }

  #onInstance(fields: object, instance = this.#instance()): boolean {
    return (
      instance !== undefined && this.#add({ ...fields, node: instance.node, id: instance.id } as Operation)
    )
  }

  #report(): boolean {
    return this.#onInstance({
      type: 'report',
      status: this.dice.pick(['passing', 'passing', 'warning', 'critical', 'critical']),
    })
  }

  #variable(): Pick<Registration, 'port' | 'tags' | 'weight'> {
    return {
      port: ++this.#port,
      tags: this.dice.pick([[], ['blue'], ['green']]),
      weight: this.dice.pick([1, 2]),
    }
  }

  /** IDs come back, and different nodes have the same, as far as their owners allow. */
  #register(): void {
    const { dice } = this
    const [service, node] = [dice.pick(services), dice.pick(this.#nodes)]
    const siblings = this.#world.instances.filter((each) => each.service === service)
    const isOfCluster = owners[node] === 'cluster'
    const taken = siblings.filter(
      (each) => each.node === node || (isOfCluster && owners[each.node] === 'cluster'),
    )
    const id = [1, 2, 3, 4, 5]
      .map((number) => `${service}-${number}`)
      .find((each) => !taken.some((other) => other.id === each))
    if (siblings.length >= instancesMax || !id) return
    if (!taken.some((each) => each.node === node && each.check === 'http'))
      this.#probes.delete(node + service)
    const isProbed = isOfCluster && dice.chance(this.#probes.has(node + service) ? 0.1 : 0.8)
    const isPod = node === 'k8s'
    const check = isPod ? 'readiness' : isProbed ? 'http' : dice.chance(0.85) ? 'ttl' : 'none'
    const status = check !== 'none' && dice.chance(0.2) ? 'critical' : 'passing'
    const fields = {
      node,
      id,
      service,
      check,
      status,
      threshold: this.#thresholds[service],
      isInMesh: dice.chance(0.8) && !this.#world.lastKnown && !isPod,
    } as const
    if (this.#add({ type: 'register', ...fields, ...this.#variable() }) && check === 'http')
      this.#probes.set(node + service, (this.#probes.get(node + service) ?? 0) + 1)
  }

  #like(
    { node, id, service, check, status, threshold, isInMesh }: Instance,
    changes: Partial<Registration>,
  ): boolean {
    const same = { node, id, service, check, status, threshold, isInMesh }
    return this.#add({ type: 'register', ...same, ...this.#variable(), ...changes })
  }

  #registerAgain(): void {
    const instance = this.#instance()
    if (instance) this.#like(instance, this.dice.chance(0.5) ? { port: instance.port } : {})
  }

  /** Many client libraries remove the check first. */
  #shutDown(): void {
    const instance = this.#instance()
    if (this.dice.chance(0.5)) this.#removeCheck(instance)
    if (instance) this.#onInstance({ type: 'deregister' }, instance)
  }

  #removeCheck(instance = this.#instance()): void {
    if (instance && (instance.check !== 'http' || this.#isOnlyProbe(instance)))
      this.#onInstance({ type: 'remove-check' }, instance)
  }

  /** A restore may have brought back a check that `#probes` no longer counts. */
  #isOnlyProbe({ node, service }: Instance): boolean {
    const probed = this.#world.instances.filter(
      (each) => each.node === node && each.service === service && each.check === 'http',
    )
    return probed.length === 1 && this.#probes.get(node + service) === 1
  }

  /** The other host of the cluster registers the same ID, and the first one goes on using it. */
  #takeId(): void {
    const instance = this.#instance()
    if (instance?.check !== 'ttl' || owners[instance.node] !== 'cluster') return
    // A failure from before a restart of the servers may count as a start.
    if (instance.hasPassed) this.#onInstance({ type: 'report', status: 'passing' }, instance)
    if (instance.hasPassed && this.dice.chance(0.7))
      this.#onInstance({ type: 'report', status: 'critical' }, instance)
    this.#like(instance, { node: instance.node === 'h1' ? 'h2' : 'h1', status: 'passing' })
    this.#onInstance(
      this.dice.pick([{ type: 'deregister' }, { type: 'report', status: 'critical' }]),
      instance,
    )
  }

  /** Replaces the instances that are up one by one, and leaves the stopped ones registered until the end. */
  #deploy(): void {
    const [service, startsFirst] = [this.dice.pick(services), this.dice.chance(0.5)]
    const listed = catalogAt({ ...this.#world, lastKnown: undefined }).filter(
      (each) => each.service === service,
    )
    const isReachable = ({ node }: Registration): boolean =>
      (!this.#world.lastKnown || owners[node] === 'agent') &&
      !(node === 'k8s' && this.#world.isKubernetesAway)
    const old = listed.filter(
      (each) => each.status !== 'critical' && ['ttl', 'readiness'].includes(each.check) && isReachable(each),
    )
    if (old.length === 0 || listed.length > instancesMax) return
    const instances = old.map((each) => find(this.#world, each) as Instance)
    for (const instance of instances) {
      const isInMesh = instance.isInMesh && !this.#world.lastKnown
      const start = (): boolean =>
        this.#like(instance, { id: `${service}-${this.#port + 1}`, status: 'passing', isInMesh })
      if (startsFirst) start()
      this.#onInstance({ type: 'report', status: 'critical' }, instance)
      if (!startsFirst) start()
    }
    this.#steps.push({
      ...(this.#steps.pop() as Step),
      endsDeployment: { service, steps: 2 * instances.length },
    })
    for (const instance of instances)
      if (this.dice.chance(0.8)) this.#onInstance({ type: 'deregister' }, instance)
  }
}
