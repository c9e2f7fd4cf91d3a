/** Applies the agent's settings to single checks. */
import type { ChecksConfig } from '../../../config/checks.ts'
import type { HeldCheck } from './held-check.ts'
import { probeOf, type OwnTls } from '../probes/index.ts'
import { type Probe, foregone } from '../probes/probe.ts'

/** For API clients. Files may be allowed to define script checks. */
export const scriptsDisabled =
  "Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true"

/** Whether a check may run a program on this host. `isDefined`: defined in a file of the agent. */
export function mayRun(
  { scripts }: ChecksConfig,
  { action }: Pick<HeldCheck, 'action'>,
  isDefined: boolean,
): boolean {
  if (scripts === 'all' || (scripts === 'files' && isDefined)) return true
  return action?.kind !== 'script' && action?.kind !== 'docker'
}

/** A check can lower the agent's limit, not raise it. */
export function outputLimit(settings: ChecksConfig, { outputBytesMax }: HeldCheck): number {
  return Math.min(outputBytesMax || Infinity, settings.outputBytesMax)
}

/**
 * Undefined for checks that probe nothing themselves. `isAllowed` is called before each run, because script checks
 * may be enabled or disabled after a registration.
 */
export function probeFor(
  settings: ChecksConfig,
  check: HeldCheck,
  { isAllowed, ownTls }: { readonly isAllowed: () => boolean; readonly ownTls?: OwnTls | undefined },
): Probe | undefined {
  const probe = check.action && probeOf(check.action, outputLimit(settings, check), ownTls)
  const refused = foregone('critical', scriptsDisabled)
  return probe && ((done) => (isAllowed() ? probe : refused)(done))
}
