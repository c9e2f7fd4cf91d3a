/** Settings that apply to all checks of this agent. */
import type { Choices } from './choices.ts'
import { notNegative, whole } from './bounds.ts'
import type { Setting } from './settings.ts'

export interface ChecksConfig {
  /** Which checks may run scripts: none, those from this agent's files, or also those registered over the API. */
  readonly scripts: 'none' | 'files' | 'all'
  /** Longer output is truncated. */
  readonly outputBytesMax: number
  /** How often new output is sent to the servers while the status is unchanged. 0: immediately. */
  readonly outputsEveryMs: number
  readonly discardOutput: boolean
}

export const checkSettings = {
  enable_script_checks: {
    flag: 'enable-script-checks',
    kind: 'boolean',
    help: 'Allow script checks, including those registered over HTTP',
    reloads: true,
  },
  enable_local_script_checks: {
    flag: 'enable-local-script-checks',
    kind: 'boolean',
    help: 'Allow script checks that are defined in configuration files',
    reloads: true,
  },
  check_output_max_size: {
    flag: 'check_output_max_size',
    kind: 'number',
    value: 'BYTES',
    help: 'Maximum size of the output of a check (default 4096)',
  },
  check_update_interval: {
    kind: 'duration',
    help: 'How often new output is sent to the servers while the status is unchanged (default 5m)',
  },
  discard_check_output: { kind: 'boolean', help: 'Discard the output of checks', reloads: true },
} as const satisfies Readonly<Record<string, Setting>>

export function settleChecks(choices: Choices): ChecksConfig {
  const fromFiles = choices.get('enable_local_script_checks') ? 'files' : 'none'
  return {
    scripts: choices.get('enable_script_checks') ? 'all' : fromFiles,
    outputBytesMax: whole(choices, 'check_output_max_size', { usual: 4_096, least: 1, most: 1_048_576 }),
    outputsEveryMs: notNegative(choices, 'check_update_interval', 300_000),
    discardOutput: choices.get('discard_check_output') ?? false,
  }
}
