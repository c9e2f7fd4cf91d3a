/** Converts check definitions to the checks that this agent stores: fills in IDs and names, and applies lower bounds. Pure. */
import { formatDurationMs } from '../../../base/duration.ts'
import { defaultCheckId, maintenanceCheckId, maintenanceCheckName } from '../../../domain/check-ids.ts'
import type { CheckData, ServiceData } from '../../../state/records.ts'
import type { CheckAction, CheckDefinition, CheckRules } from '../../../ports/local-services.ts'

export interface HeldCheck extends CheckRules {
  readonly data: CheckData
  /** Undefined for maintenance checks: they run nothing, and are critical as long as they exist. */
  readonly action: CheckAction | undefined
}

/** Consul raises shorter times to these bounds too. */
export const intervalMsMin = 1_000
export const deregisterAfterMsMin = 60_000

export function holdServiceChecks(
  service: ServiceData,
  definitions: readonly CheckDefinition[],
): HeldCheck[] {
  return definitions.map((definition, at) => {
    const id = definition.id || defaultCheckId(service.id, at, definitions.length)
    const name = definition.name || `Service '${service.name}' check`
    return holdCheck({ ...definition, id, name, serviceId: service.id })
  })
}

export function holdCheck(definition: CheckDefinition): HeldCheck {
  const action = withBounds(definition.action)
  const after = definition.deregisterCriticalAfterMs
  const { intervalMs, timeoutMs } = 'intervalMs' in action ? action : { intervalMs: 0, timeoutMs: 0 }
  return {
    data: {
      id: definition.id || definition.name,
      name: definition.name,
      status: definition.status,
      notes: definition.notes,
      output: '',
      serviceId: definition.serviceId,
      type: action.kind,
      interval: intervalMs ? formatDurationMs(intervalMs) : '',
      timeout: timeoutMs ? formatDurationMs(timeoutMs) : '',
      definition: {},
    },
    action,
    ...rulesOf(definition),
    deregisterCriticalAfterMs: after && Math.max(after, deregisterAfterMsMin),
  }
}

function withBounds(action: CheckAction): CheckAction {
  return 'intervalMs' in action
    ? { ...action, intervalMs: Math.max(action.intervalMs, intervalMsMin) }
    : action
}

/** Describes each requested value that the agent has adjusted, in one sentence each. */
export function shortfalls({ action, deregisterCriticalAfterMs: after }: CheckDefinition): string[] {
  const shortInterval = 'intervalMs' in action && action.intervalMs < intervalMsMin
  return [
    ...(shortInterval ? [`the minimum interval is ${formatDurationMs(intervalMsMin)}`] : []),
    ...(after && after < deregisterAfterMsMin
      ? [`the minimum of DeregisterCriticalServiceAfter is ${formatDurationMs(deregisterAfterMsMin)}`]
      : []),
  ]
}

export function rulesOf(rules: CheckRules): CheckRules {
  const { successBeforePassing, failuresBeforeWarning, failuresBeforeCritical } = rules
  const { outputBytesMax, deregisterCriticalAfterMs } = rules
  return {
    successBeforePassing,
    failuresBeforeWarning,
    failuresBeforeCritical,
    outputBytesMax,
    deregisterCriticalAfterMs,
  }
}

/**
 * Whether two checks have the same action, so that a running check need not restart. Comparing them as text treats undefined and
 * missing fields alike.
 */
export function hasSameAction(a: HeldCheck, b: HeldCheck): boolean {
  return JSON.stringify([a.action, rulesOf(a)]) === JSON.stringify([b.action, rulesOf(b)])
}

export const noRules: CheckRules = {
  successBeforePassing: 0,
  failuresBeforeWarning: 0,
  failuresBeforeCritical: 0,
  outputBytesMax: 0,
  deregisterCriticalAfterMs: undefined,
}

export function holdMaintenance(serviceId: string | undefined, reason: string): HeldCheck {
  const what = serviceId === undefined ? 'node' : 'service'
  return {
    data: {
      id: maintenanceCheckId(serviceId),
      name: maintenanceCheckName(serviceId),
      status: 'critical',
      notes:
        reason ||
        `Maintenance mode is enabled for this ${what}, but no reason was provided. This is a default message.`,
      output: '',
      serviceId: serviceId ?? '',
      type: 'maintenance',
      interval: '',
      timeout: '',
      definition: {},
    },
    action: undefined,
    ...noRules,
  }
}
