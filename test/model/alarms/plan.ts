/** The steps of a run of alarms. Many services take few steps each, because three failures make one flap until the run ends. */
import { Dice } from '../run/dice.ts'
import type { Plan, Step } from '../run/topic.ts'
import {
  applyToFleet,
  emptyFleet,
  stateOf,
  type Fleet,
  type FleetOperation,
  type Health,
  type Member,
} from '../spec/states.ts'

export type AlarmsPlan = Plan<Step<FleetOperation>>

export const services = ['shop', 'cart', 'stock', 'mail', 'pay', 'search', 'feed', 'auth']
const stepsPerRun = 90

export function planOf(seed: number, hasAccessControl: boolean): AlarmsPlan {
  return { seed, hasAccessControl, steps: new Planner(new Dice(seed)).plan() }
}

export function possible({ steps }: AlarmsPlan): Step<FleetOperation>[] {
  let fleet = emptyFleet()
  return steps.filter(({ operation }) => {
    if (!isPossible(fleet, operation)) return false
    fleet = applyToFleet(fleet, operation)
    return true
  })
}

/** The operations that end every service in order. */
export function removals(fleet: Fleet): FleetOperation[] {
  const ofServices = Object.entries(fleet.services).flatMap(([service, { members, isGone, isSilenced }]) => [
    ...members.flatMap(({ id, health }) => [
      ...(health === 'passing' ? [] : [{ type: 'report', service, id, health: 'passing' }]),
      { type: 'deregister', service, id },
    ]),
    ...(isGone ? [{ type: 'dismiss', service }] : []),
    ...(isSilenced ? [{ type: 'silence', service, enable: false }] : []),
  ])
  return [
    { type: 'stop-receiver', enable: false },
    { type: 'fill-disk', enable: false },
    ...(ofServices as FleetOperation[]),
  ]
}

function isPossible(fleet: Fleet, operation: FleetOperation): boolean {
  const stopping = Object.values(fleet.services)
    .flatMap(({ members }) => members)
    .find(({ isStopping }) => isStopping)
  if (stopping) return operation.type === 'deregister' && operation.id === stopping.id
  if (!('service' in operation)) return true
  const watched = fleet.services[operation.service]
  const member = watched?.members.find(({ id }) => 'id' in operation && id === operation.id)
  switch (operation.type) {
    case 'register':
      return !member
    case 'crash':
      return member?.node === 'host'
    case 'maintain':
      return member?.node === 'a' && member.health !== 'starting'
    case 'drain':
      return member?.node === 'a' && member.health !== 'starting' && !member.isInMaintenance
    case 'churn': {
      const isAlone = watched?.members.length === 1 && watched.members[0]?.node === 'host'
      return (
        isAlone && stateOf(fleet, operation.service) === 'down' && !watched.isSilenced && fleet.isReceiverUp
      )
    }
    case 'dismiss':
      return watched?.isGone === true
    case 'silence':
      return operation.enable !== (watched?.isSilenced ?? false)
    default:
      return member !== undefined
  }
}

class Planner {
  readonly #dice: Dice
  readonly #steps: Step<FleetOperation>[] = []
  #fleet = emptyFleet()
  #ids = 0

  constructor(dice: Dice) {
    this.#dice = dice
  }

  plan(): Step<FleetOperation>[] {
    const dice = this.#dice
    const always = [(service: string) => this.#report(service), (service: string) => this.#end(service)]
    const moves = [...always, ...always, ...this.#moves().filter(() => dice.chance(0.8))]
    for (const service of services) this.#start(service)
    while (this.#steps.length < stepsPerRun) dice.pick(moves)(dice.pick(services))
    return this.#steps
  }

  /** A quiet step takes seconds, so it judges several services at once. */
  #add(operation: FleetOperation, isQuiet = this.#dice.chance(0.1)): boolean {
    if (!isPossible(this.#fleet, operation)) return false
    this.#steps.push({ operation, isQuiet })
    this.#fleet = applyToFleet(this.#fleet, operation)
    return true
  }

  #moves(): ((service: string) => unknown)[] {
    const dice = this.#dice
    const maintain = (service: string, { id, isInMaintenance } = this.#member(service)): unknown =>
      this.#add({ type: 'maintain', service, id, enable: !isInMaintenance })
    const stopWithSdk = (service: string, { id } = this.#member(service)): unknown =>
      this.#add({ type: 'drain', service, id }) && this.#add({ type: 'deregister', service, id })
    const deploy = (service: string): void => {
      for (const { id } of this.#members(service)) {
        this.#start(service, 'passing')
        this.#add({ type: 'deregister', service, id })
      }
    }
    const flap = (service: string, id = this.#member(service).id): void => {
      for (const health of ['critical', 'passing', 'critical', 'passing', 'critical', 'passing'] as const)
        this.#add({ type: 'report', service, id, health }, false)
    }
    const churn = (service: string): unknown =>
      this.#add({ type: 'report', service, id: this.#member(service).id, health: 'critical' }, false) &&
      this.#add({ type: 'churn', service, id: `${service}-${++this.#ids}` }, false)
    return [
      (service) => this.#members(service).length < 3 && this.#start(service),
      (service) => this.#members(service).length === 0 && this.#start(service),
      deploy,
      maintain,
      stopWithSdk,
      (service) => dice.chance(0.3) && flap(service),
      (service) => dice.chance(0.4) && churn(service),
      (service) => this.#add({ type: 'dismiss', service }),
      (service) => this.#add({ type: 'silence', service, enable: dice.chance(0.4) }),
      () =>
        (this.#fleet.hasFullDisk || dice.chance(0.15)) &&
        this.#add({ type: 'fill-disk', enable: !this.#fleet.hasFullDisk }),
      () =>
        (!this.#fleet.isReceiverUp || dice.chance(0.15)) &&
        this.#add({ type: 'stop-receiver', enable: this.#fleet.isReceiverUp }),
      () => dice.chance(0.15) && this.#add({ type: 'kill-leader' }),
    ]
  }

  #members(service: string): readonly Member[] {
    return this.#fleet.services[service]?.members ?? []
  }

  /** If the service has none, one with which no operation is possible. */
  #member(service: string): Member {
    return this.#dice.pick(this.#members(service)) ?? { node: 'a', id: '', health: 'passing' }
  }

  /** An instance that starts gets its result in the next step, long before starting counts as a failure. */
  #start(
    service: string,
    result = this.#dice.pick<Health | 'crash'>([
      'passing',
      'passing',
      'passing',
      'passing',
      'critical',
      'crash',
    ]),
  ): void {
    const [id, node] = [
      `${service}-${++this.#ids}`,
      result === 'crash' ? 'host' : this.#dice.pick(['a', 'host']),
    ]
    this.#add(
      { type: 'register', service, node, id, health: 'starting' },
      this.#steps.length > 16 && this.#dice.chance(0.1),
    )
    this.#add(
      result === 'crash' ? { type: 'crash', service, id } : { type: 'report', service, id, health: result },
      false,
    )
  }

  #report(service: string): void {
    const { id, health: old } = this.#member(service)
    const health = this.#dice.pick<Health>(
      old === 'passing' ? ['critical', 'critical', 'warning'] : ['passing', 'passing', 'warning', 'critical'],
    )
    const isRefused = health === 'critical' && this.#dice.chance(0.1)
    if (health !== old) this.#add({ type: 'report', service, id, health, ...(isRefused && { isRefused }) })
  }

  #end(service: string): void {
    const { id, node } = this.#member(service)
    if (this.#dice.chance(0.6))
      this.#add({ type: node === 'host' && this.#dice.chance(0.7) ? 'crash' : 'deregister', service, id })
  }
}
