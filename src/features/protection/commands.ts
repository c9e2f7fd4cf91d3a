/** What the leader writes to the log. Each command checks that its reason still holds. */
import type { CommandDeclaration } from '../../state/schema/table.ts'
import { forget, remove, setPhase, type Entry } from './counts.ts'
import * as level4 from './level-4.ts'
import {
  isBelowThreshold,
  isProtecting,
  protections,
  recentInstances,
  windowStartOf,
  type Policy,
  type Protection,
} from './records.ts'
import { changeRecentHealth, setPolicy } from './rules.ts'

/** Only logs from below format level 5 contain it. */
export interface SetProtectionCommand {
  readonly type: 'set-protection'
  readonly service: string
  /** Undefined if the service no longer requests protection. */
  readonly policy: Policy | undefined
}

/** The same command with the rules of format level 5. It also converts a service to those rules. */
export interface ProtectServiceCommand {
  readonly type: 'protect-service'
  readonly service: string
  readonly policy: Policy | undefined
}

export type Step =
  /** `start` records the start time of a protection that has begun. `expire` ends it at its time limit, and starts the pause. */
  | { readonly kind: 'start' | 'expire'; readonly nowMs: number }
  /** `recover` ends a protection of level 4 because enough instances pass. `resume` ends the pause. */
  | { readonly kind: 'recover' | 'resume' }
  /** Failed instances whose window began at this index or before no longer count. */
  | { readonly kind: 'forget'; readonly upTo: number }

export interface AdvanceProtectionCommand {
  readonly type: 'advance-protection'
  readonly service: string
  readonly step: Step
}

export interface AgeInstancesCommand {
  readonly type: 'age-instances'
  readonly service: string
  /** Instances for which this is `upTo` or lower are no longer new, or have not passed within the duration. */
  readonly field: 'newSince' | 'passedUntil'
  readonly upTo: number
}

declare module '../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly protection:
      | SetProtectionCommand
      | ProtectServiceCommand
      | AdvanceProtectionCommand
      | AgeInstancesCommand
  }
}

export const setProtection: CommandDeclaration<SetProtectionCommand> = {
  type: 'set-protection',
  number: 70,
  apply({ service, policy }, state, index) {
    if (policy && state.rows(protections).get(service)?.tally) setPolicy(service, policy, { state, index })
    else level4.setPolicy(service, policy, { state, index })
    return { done: true }
  },
  // The records follow from registrations that the quota has admitted, and protection matters most in a troubled cluster.
  growth: () => 0,
}

export const protectService: CommandDeclaration<ProtectServiceCommand> = {
  type: 'protect-service',
  number: 72,
  apply({ service, policy }, state, index) {
    const known = state.rows(protections).get(service)
    if (policy) setPolicy(service, policy, { state, index })
    else if (known) remove(known, { state, index })
    return { done: true }
  },
  growth: () => 0,
}

export const ageInstances: CommandDeclaration<AgeInstancesCommand> = {
  type: 'age-instances',
  number: 130,
  apply({ service, field, upTo }, state, index) {
    const protection = state.rows(protections).get(service)
    if (!protection) return { done: false }
    const aging = state.rows(recentInstances).where('aging', service)
    const aged = aging.filter(({ course }) => course && course[field] > 0 && course[field] <= upTo)
    const change = field === 'newSince' ? { newSince: 0, isSpare: false } : { passedUntil: 0 }
    changeRecentHealth(protection, aged, change, { state, index })
    return { done: true }
  },
  growth: () => 0,
}

export const advanceProtection: CommandDeclaration<AdvanceProtectionCommand> = {
  type: 'advance-protection',
  number: 71,
  apply({ service, step }, state, index) {
    const protection = state.rows(protections).get(service)
    if (!protection || !isAllowed(step, protection)) return { done: false }
    advance(protection, step, { state, index })
    return { done: true }
  },
  growth: () => 0,
}

function isAllowed({ kind }: Step, protection: Protection): boolean {
  const { phase } = protection
  return {
    start: phase === 'starting',
    expire: phase === 'active',
    recover: isProtecting(protection) && !isBelowThreshold(protection),
    resume: phase === 'paused',
    forget: !isProtecting(protection),
  }[kind]
}

function advance(protection: Protection, step: Step, entry: Entry): unknown {
  const failed = entry.state.rows(recentInstances).where('failed', protection.service)
  const ready = { phase: 'ready', sinceMs: 0 } as const
  switch (step.kind) {
    case 'start':
      return setPhase(protection, { phase: 'active', sinceMs: step.nowMs }, entry)
    case 'expire':
      return forget(setPhase(protection, { phase: 'paused', sinceMs: step.nowMs }, entry), failed, entry)
    case 'recover':
      return forget(setPhase(protection, ready, entry), failed, entry)
    case 'resume':
      return setPhase(protection, ready, entry)
    case 'forget': {
      const old = failed.filter((each) => windowStartOf(each, protection) <= step.upTo)
      return forget(protection, old, entry)
    }
  }
}
