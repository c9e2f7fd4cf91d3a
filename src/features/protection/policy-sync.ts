/** Runs on the leader: keeps the replicated policies in sync with the services' metadata. */
import type { Logger } from '../../base/logger.ts'
import { forEachInSteps, runSteps } from '../../base/steps.ts'
import type { Registry } from '../../ports/registry.ts'
import { sameContent } from '../../state/tables/same-content.ts'
import { foldCase } from '../../state/topics.ts'
import { hasOptions, requestOf } from './policy.ts'
import { isProtecting, protections } from './records.ts'

export type LeaderRegistry = Pick<Registry, 'state' | 'write' | 'nowMs' | 'isClockTrusted'>

export class PolicySync {
  readonly #registry: LeaderRegistry
  readonly #log: Logger
  /** The last logged metadata problems of each service. */
  readonly #problems = new Map<string, string>()
  /** The services to re-evaluate. They stay here until a write has succeeded. */
  readonly #pending = new Set<string>()
  #seen: { readonly applied: number; readonly restores: number } | undefined

  constructor(registry: LeaderRegistry, log: Logger) {
    this.#registry = registry
    this.#log = log
  }

  get servicesWithProblems(): number {
    return this.#problems.size
  }

  /** Finds the services that may need another policy, and returns them. */
  async findPending(): Promise<readonly string[]> {
    const { state } = this.#registry
    const { applied, restores } = state
    const seen = this.#seen
    this.#seen = { applied, restores }
    const marks = seen?.restores === restores ? state.instanceMarksAfter(seen.applied) : undefined
    if (!marks) await this.#scanCatalog()
    await forEachInSteps(marks ?? [], ({ service, node, id }) => {
      const [name, record] = [foldCase(service), state.catalog.shownService(node, id)]
      const isKnown = this.#problems.has(name) || state.table(protections).rows().get(name)
      if (isKnown || (record && hasOptions(record))) this.#pending.add(name)
    })
    return [...this.#pending]
  }

  async #scanCatalog(): Promise<void> {
    const { state } = this.#registry
    for (const name of this.#problems.keys()) this.#pending.add(name)
    for (const { service } of state.table(protections).rows().all()) this.#pending.add(service)
    const nodes = state.nodesWithServices()
    await runSteps(nodes.prepare?.() ?? [])
    await forEachInSteps(nodes.run().value, ({ services }) => {
      for (const service of services) if (hasOptions(service)) this.#pending.add(foldCase(service.name))
    })
  }

  async update(service: string): Promise<void> {
    const { state } = this.#registry
    const instances = state.instances(service)
    await runSteps(instances.prepare?.() ?? [])
    const { policy, problems } = requestOf(instances.run().value.map((instance) => instance.service))
    this.#warn(service, problems)
    const known = state.table(protections).rows().get(service)
    // A service that was stored with the rules of level 4 is converted by the same command.
    const isOutdated = known !== undefined && !known.tally
    if (isOutdated || !sameContent(known?.policy, policy)) {
      await this.#registry.write({ type: 'protect-service', service, policy })
      if (!policy && known && isProtecting(known)) {
        this.#log.info('protection ended, because the service no longer requests it', { service })
      }
    }
    this.#pending.delete(service)
  }

  #warn(service: string, problems: readonly string[]): void {
    const problem = problems.join('. ')
    if (problem === '') this.#problems.delete(service)
    else if (problem !== this.#problems.get(service)) {
      this.#problems.set(service, problem)
      this.#log.warn("there is a problem with a service's protection", { service, problem })
    }
  }
}
