/** Runs each plan on a new cluster of simulated agents. The same plan always leads to the same run. */
import { simulate } from '../../cluster-sim/host/simulate.ts'
import { lastRelease, type Bundles, type Release, type Simulation } from '../../cluster-sim/host/world.ts'
import { SimulatedMachines } from './simulated-machines.ts'
import type { Outcome, Plan, Runner, Site, Topic } from './topic.ts'

export class SimulatedRunner implements Runner {
  log = ''
  /** The names of agents that run the last release, whatever the others run. */
  oldAgents: readonly string[] = []
  onTrace: Simulation['onTrace']
  readonly #topic: Topic
  readonly #bundles: Bundles
  readonly #release: Release

  constructor(topic: Topic, bundles: Bundles, release: Release = 'current') {
    this.#topic = topic
    this.#bundles = bundles
    this.#release = release
  }

  async run(plan: Plan, timeoutMs: number): Promise<Outcome> {
    const { seed, hasAccessControl, home } = plan
    let site: Site | undefined
    const simulation = { seed, bundles: this.#bundles, ...(this.onTrace && { onTrace: this.onTrace }) }
    const releaseOf = (name: string): Release => (this.oldAgents.includes(name) ? lastRelease : this.#release)
    const { outcome, hash } = await simulate(simulation, async (world) => {
      const machines = new SimulatedMachines(world, releaseOf)
      site = this.#topic.site({ machines, hasAccessControl, hasThreads: false, home })
      await site.start()
      return this.#topic.run(site, plan, 'r1-', timeoutMs)
    })
    this.log = site?.output() ?? ''
    if ('error' in outcome) throw outcome.error
    return { ...outcome.value, hash }
  }
}
