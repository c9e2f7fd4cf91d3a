/** Settings that apply to all checks of this agent. */
import { rule, setting, type Resolved } from './setting.ts'

export const checkSettings = {
  /** Which checks may run scripts: none, those from this agent's files, or also those registered over the API. */
  scripts: rule(
    {
      all: setting('enable_script_checks', {
        kind: 'boolean',
        flag: 'enable-script-checks',
        help: 'Allow script checks, including those registered over HTTP',
        reloads: true,
      }),
      files: setting('enable_local_script_checks', {
        kind: 'boolean',
        flag: 'enable-local-script-checks',
        help: 'Allow script checks that are defined in configuration files',
        reloads: true,
      }),
    },
    ({ all, files }): 'none' | 'files' | 'all' => (all ? 'all' : files ? 'files' : 'none'),
    {
      debug: (scripts) => ({
        EnableLocalScriptChecks: scripts !== 'none',
        EnableRemoteScriptChecks: scripts === 'all',
      }),
    },
  ),
  /** The agent truncates longer output. */
  outputBytesMax: setting('check_output_max_size', {
    kind: 'number',
    default: 4096,
    min: 1,
    max: 1_048_576,
    flag: 'check_output_max_size',
    value: 'BYTES',
    help: 'Maximum size of the output of a check',
    example: '1024',
    debug: 'CheckOutputMaxSize',
  }),
  /** 0: immediately. */
  outputsEveryMs: setting('check_update_interval', {
    kind: 'duration',
    default: '5m',
    min: 0,
    help: 'How often new output is sent to the servers while the status is unchanged',
    example: '"1m"',
    debug: 'CheckUpdateInterval',
  }),
  discardOutput: setting('discard_check_output', {
    kind: 'boolean',
    help: 'Discard the output of checks',
    reloads: true,
    debug: 'DiscardCheckOutput',
  }),
}

export type ChecksConfig = Resolved<typeof checkSettings>
