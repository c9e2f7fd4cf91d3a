/** Learns which instances the servers keep, and holds that against the bounds of the model. */
import { healthOf, type HealthJson } from './readers/endpoints.ts'
import { isUpheaval } from '../spec/operations.ts'
import {
  afterChange,
  noLosses,
  thresholdOf,
  unknownLosses,
  wrongProtection,
  type Losses,
} from '../spec/protection.ts'
import { catalogAt, services, type Listed, type Service, type World } from '../spec/world.ts'
import { json } from '../run/http.ts'
import type { Names } from './names.ts'
import type { Plan, Step } from './plan.ts'

const instancesOf = (world: World, service: Service): Listed[] =>
  catalogAt(world).filter((each) => each.service === service)

export function changesThreshold(before: World, after: World): boolean {
  return services.some(
    (service) => thresholdOf(instancesOf(before, service)) !== thresholdOf(instancesOf(after, service)),
  )
}

export class ProtectionWatch {
  readonly #names: Names
  readonly #hasLongWindow: boolean
  /** After each step so far, the latest first. */
  readonly #losses: Record<Service, Losses>[] = [{ web: noLosses, db: noLosses }]
  #deployed: Service | undefined

  constructor(names: Names, { window }: Plan) {
    this.#names = names
    this.#hasLongWindow = window === '1h'
  }

  step({ operation, endsDeployment }: Step, before: World, after: World): void {
    const isUnordered = before.lastKnown !== undefined || isUpheaval(operation)
    // An instance that gets a critical check has not failed, but stops counting.
    const addsCheck = operation.type === 'report-node' && !before.nodes[operation.node]?.status
    const isExact = this.#hasLongWindow && !addsCheck
    const next = (service: Service): Losses => {
      const [losses, instances] = [this.#losses[0]?.[service] as Losses, instancesOf(after, service)]
      return isUnordered
        ? unknownLosses(instances)
        : afterChange(losses, instancesOf(before, service), instances, isExact)
    }
    this.#losses.unshift({ web: next('web'), db: next('db') })
    const beganWithoutLosses =
      endsDeployment && this.#losses[endsDeployment.steps]?.[endsDeployment.service].atMost === 0
    this.#deployed = beganWithoutLosses && this.#hasLongWindow ? endsDeployment.service : undefined
  }

  async kept(): Promise<number[]> {
    const { site, choice } = this.#names
    const read = (service: Service): Promise<HealthJson[]> =>
      json(site.address('s1'), `GET /v1/health/service/${this.#names.real(service)}`, { namespace: choice })
    const instances = (await Promise.all(services.map(read)))
      .flat()
      .map((each) => healthOf(this.#names, each))
    return instances.filter(({ isKept }) => isKept).map(({ port }) => port)
  }

  fault(world: World): string | undefined {
    const faults = services.flatMap((service) => {
      const fault = wrongProtection(
        this.#losses[0]?.[service] as Losses,
        instancesOf(world, service),
        this.#deployed === service,
      )
      return fault ? [`of ${service} ${fault}`] : []
    })
    return faults[0]
  }
}
