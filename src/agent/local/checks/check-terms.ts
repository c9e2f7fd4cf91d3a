/** Applies the agent's settings to single checks. */
import { failure } from '../../../base/failure.ts'
import type { CheckAction } from '../../../ports/local-services.ts'
import type { ChecksConfig } from '../../../config/checks.ts'
import type { HeldCheck } from './held-check.ts'
import { probeOf, type OwnTls } from '../probes/index.ts'
import { type Probe, fixedProbe } from '../probes/probe.ts'

/** The error message for API clients. Configuration files may still be allowed to define script checks. */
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

/** Rejects script checks that are registered through the API, unless the settings allow them. */
export function refuseScripts(settings: ChecksConfig, checks: readonly Pick<HeldCheck, 'action'>[]): void {
  if (!checks.every((check) => mayRun(settings, check, false)))
    throw failure('api.failed', { reason: scriptsDisabled })
}

/** A check can lower the agent's limit, not raise it. */
export function outputLimit(settings: ChecksConfig, { outputBytesMax }: HeldCheck): number {
  return Math.min(outputBytesMax || Infinity, settings.outputBytesMax)
}

/** The functions are called before each run, because their results may change after a registration. */
interface ProbeTerms {
  /** Script checks may be enabled or disabled. */
  readonly isAllowed: () => boolean
  /** What to do instead of the check's own action, if anything. */
  readonly redirected?: () => CheckAction | undefined
  readonly ownTls?: OwnTls | undefined
}

/** Undefined for checks that probe nothing themselves. */
export function probeFor(
  settings: ChecksConfig,
  check: HeldCheck,
  { isAllowed, redirected, ownTls }: ProbeTerms,
): Probe | undefined {
  const probeWith = (action: CheckAction | undefined): Probe | undefined =>
    action && probeOf(action, outputLimit(settings, check), ownTls)
  const probe = probeWith(check.action)
  const refused = fixedProbe('critical', scriptsDisabled)
  return probe && ((done) => (isAllowed() ? (probeWith(redirected?.()) ?? probe) : refused)(done))
}
