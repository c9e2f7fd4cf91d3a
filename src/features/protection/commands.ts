/** What the leader writes to the log. Each command checks that its reason still holds. */
import type { CommandDeclaration } from '../../state/schema/table.ts'
import {
  isBelowThreshold,
  isProtecting,
  protections,
  recentInstances,
  type Policy,
  type Protection,
} from './records.ts'
import { forget, setPhase, setPolicy, type Entry } from './rules.ts'

export interface SetProtectionCommand {
  readonly type: 'set-protection'
  readonly service: string
  /** Undefined if the service no longer asks for protection. */
  readonly policy: Policy | undefined
}

export type Step =
  /** `start` adds the time to a protection that has begun. `expire` ends it at its limit, and begins the pause. */
  | { readonly kind: 'start' | 'expire'; readonly nowMs: number }
  /** `recover` ends a protection because enough instances pass. `resume` ends the pause. */
  | { readonly kind: 'recover' | 'resume' }
  /** Instances that failed at this index or before no longer count as recently passing. */
  | { readonly kind: 'forget'; readonly upTo: number }

export interface AdvanceProtectionCommand {
  readonly type: 'advance-protection'
  readonly service: string
  readonly step: Step
}

declare module '../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly protection: SetProtectionCommand | AdvanceProtectionCommand
  }
}

export const level = 4

export const setProtection: CommandDeclaration<SetProtectionCommand> = {
  type: 'set-protection',
  number: 70,
  level,
  apply({ service, policy }, state, index) {
    setPolicy(service, policy, { state, index })
    return { done: true }
  },
  // The records follow from registrations that the quota has admitted, and protection matters most in a troubled cluster.
  growth: () => 0,
}

export const advanceProtection: CommandDeclaration<AdvanceProtectionCommand> = {
  type: 'advance-protection',
  number: 71,
  level,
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
      const old = failed.filter(({ failedAt }) => failedAt <= step.upTo)
      return forget(protection, old, entry)
    }
  }
}
