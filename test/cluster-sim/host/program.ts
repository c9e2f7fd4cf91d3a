/** Evaluates the bundle of an agent, with the `require` and `process` of the simulator. */
import { readFileSync } from 'node:fs'
import { compileFunction } from 'node:vm'
import type { system } from '../../../src/system/system.ts'
import type { startAgent } from '../../../src/boot/start.ts'
import type { agent } from '../../../src/cli/commands/agent.ts'
import type { CliError } from '../../../src/cli/cli-error.ts'
import type { signalsOf } from '../../../src/cli/signals.ts'
import { kernel } from './kernel/kernel.ts'
import { requireIsolated, requireShared, simulatedProcess } from './modules/require.ts'
import type { Release } from './world.ts'

/** What `bundle.ts` exports. */
export interface Program {
  readonly agent: typeof agent
  readonly startAgent: typeof startAgent
  readonly CliError: typeof CliError
  readonly signalsOf: typeof signalsOf
  readonly system: typeof system
}

interface Compiled {
  readonly file: string
  readonly evaluate: (require: (name: string) => object, exports: object, process: object) => void
  shared?: Program
}

/** Only the latest of each release, so that many edited bundles do not fill the memory. */
const compiledByRelease = new Map<Release, Compiled>()

/** An isolated program has its own modules, as in a new process. All others share theirs, and so their optimized code. */
export function loadProgram(release: Release, file: string, isIsolated: boolean): Program {
  const compiled = compile(release, file)
  const evaluate = (require: (name: string) => object): Program => {
    const exports = {}
    compiled.evaluate(require, exports, simulatedProcess)
    return exports as Program
  }
  if (isIsolated) return evaluate(requireIsolated)
  return (compiled.shared ??= kernel().outsideProcess(() => evaluate(requireShared)))
}

function compile(release: Release, file: string): Compiled {
  const known = compiledByRelease.get(release)
  if (known?.file === file) return known
  const evaluate = compileFunction(readFileSync(file, 'utf8'), ['require', 'exports', 'process'], {
    filename: file,
  })
  const compiled = { file, evaluate: evaluate as Compiled['evaluate'] }
  compiledByRelease.set(release, compiled)
  return compiled
}
