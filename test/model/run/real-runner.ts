/** Runs plans one after the other on one cluster of real agents. A run that could not clean up costs a new one. */
import { claimNet } from '../../support/loopback-net.ts'
import { MemoryWatch } from './memory.ts'
import { RealMachines } from './real-machines.ts'
import type { Outcome, Plan, Runner, Site, Topic } from './topic.ts'

interface Agents {
  readonly program: string
  readonly hasThreads: boolean
}

export class RealRunner implements Runner {
  readonly memory = new MemoryWatch()
  log = ''
  readonly #topic: Topic
  readonly #agents: Agents
  #machines: RealMachines | undefined
  #site: Site | undefined
  #runs = 0

  constructor(topic: Topic, agents: Agents) {
    this.#topic = topic
    this.#agents = agents
  }

  async run(plan: Plan, timeoutMs: number): Promise<Outcome> {
    const site = this.#site ?? (await this.#start(plan))
    try {
      const outcome = await this.#topic.run(site, plan, `r${++this.#runs}-`, timeoutMs)
      if (!outcome.isComplete) await this.stop()
      const faults = outcome.isComplete ? await this.memory.faults(site) : []
      const ofMemory = faults.map((text) => ({ step: outcome.steps, subject: 'memory', text }))
      return { ...outcome, differences: [...outcome.differences, ...ofMemory] }
    } finally {
      this.log = site.output()
    }
  }

  async stop(): Promise<void> {
    await this.#site?.stop()
    this.#machines?.removeFolder()
    this.#site = undefined
  }

  async #start({ hasAccessControl, home }: Plan): Promise<Site> {
    const { program, hasThreads } = this.#agents
    this.#machines = new RealMachines(await claimNet(), program)
    this.#site = this.#topic.site({ machines: this.#machines, hasAccessControl, hasThreads, home })
    await this.#site.start()
    return this.#site
  }
}
