/** What the command, the runner and the shrinker know of a topic of the model. */
import type { Agent, Machines } from './machines.ts'

export interface Step<Operation = { readonly type: string }> {
  readonly operation: Operation
  /** The run waits until all readers agree. */
  readonly isQuiet?: boolean
}

export interface Plan<Each = Step> {
  readonly seed: number
  readonly hasAccessControl: boolean
  /** The `default_namespace` of all agents. */
  readonly home?: string | undefined
  readonly steps: readonly Each[]
  /** The name of the only reader to ask. */
  readonly reader?: string
}

export interface Difference {
  /** Counted from 1. */
  readonly step: number
  /** The name of a reader or of a promise, or `operation`. */
  readonly subject: string
  readonly text: string
}

export interface Outcome {
  readonly steps: number
  readonly answers: number
  readonly differences: readonly Difference[]
  /** The run reached its end, and removed all that it had created. */
  readonly isComplete: boolean
  /** Of all that happened in a simulated run. */
  readonly hash?: string
}

export interface Runner {
  /** What the agents logged, up to the end of the last run. */
  readonly log: string
  run(plan: Plan, timeoutMs: number): Promise<Outcome>
}

export interface SiteOptions<Own extends Machines = Machines> {
  readonly machines: Own
  readonly hasAccessControl: boolean
  /** Servers have threads for HTTP, and are read over HTTPS. */
  readonly hasThreads: boolean
  readonly home?: string | undefined
}

/** The processes that runs share. */
export interface Site {
  readonly agents: Readonly<Record<string, Agent>>
  start(): Promise<void>
  stop(): Promise<void>
  /** What every process logged. */
  output(): string
}

export interface Topic<OwnPlan extends Plan = Plan, OwnSite extends Site = Site> {
  /** What it cannot do without, and only real machines have. */
  readonly needs?: string
  /** It wipes disks, downgrades agents or removes nothing, and so leaves no cluster that another run could use. */
  readonly isAlwaysSimulated?: boolean
  /** The plan without what only `default` has. Missing if the topic cannot do without that. */
  outsideDefault?(plan: OwnPlan): OwnPlan
  planOf(seed: number, hasAccessControl: boolean): OwnPlan
  /** The steps of a shortened plan, without those that have lost their subject. */
  possible(plan: OwnPlan): OwnPlan['steps']
  site(options: SiteOptions): OwnSite
  /** Names of the run begin with `prefix`. `timeoutMs` is how long readers may take to agree. */
  run(site: OwnSite, plan: OwnPlan, prefix: string, timeoutMs: number): Promise<Outcome>
}
