import type { ChildProcess } from 'node:child_process'
import { isatty } from 'node:tty'
import type { CliEnvironment } from './environment.ts'
import { system, type Argv, type Environment } from '../system/system.ts'
import { ownProcess } from '../system/process-table.ts'
import { ifPossible, markVariable, ProcessTree, type TreeOrigin } from './process-tree.ts'
import { guardAsParent, guardFromOutside } from './program-guard.ts'

export interface Program {
  readonly command: string
  readonly args: readonly string[]
  /** Added to our own environment. */
  readonly environment: Readonly<Record<string, string>>
  /** Whether it reads our standard input; otherwise it gets none. */
  readonly withInput: boolean
  /** Text to pass as the program's standard input, instead of inheriting ours. */
  readonly input?: string
  /** Until `release`, it and its descendants end if we are killed. */
  readonly diesWithUs?: boolean
}

export interface RunningProgram {
  /** Undefined if it could not be started. */
  readonly pid: number | undefined
  /** Undefined after success, otherwise the reason of the failure. */
  readonly ended: Promise<string | undefined>
  /** Reaches its process group, or only itself if it reads our input. SIGKILL reaches all its descendants. */
  signal(name: NodeJS.Signals): void
  /** Sends SIGTERM to the descendants that the last SIGTERM did not reach, and that have no parent left to stop them. */
  terminateOrphans(): void
  /** Whether it or any of its descendants is running. */
  isRunning(): boolean
  /** Whether it died of this signal, or of any. */
  wasKilled(by?: NodeJS.Signals): boolean
  /** What is left of it may now outlive us. */
  release(): void
}

interface SpawnSettings {
  readonly shell: boolean
  readonly environment: Readonly<Record<string, string | undefined>>
}

/** Runs the typed words in a shell (`$SHELL`, or cmd.exe), or directly. */
export function programFor(
  [command = '', ...args]: readonly string[],
  { shell, environment }: SpawnSettings,
): Pick<Program, 'command' | 'args' | 'withInput'> {
  if (!shell) return { command, args, withInput: false }
  const [program, ...words] = system.programs.shell([command, ...args].join(' '), environment)
  return { command: program, args: words, withInput: false }
}

const passedSignals = ['SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const

/**
 * Forwards our signals to the program, so that it never outlives us. While no program runs, each signal calls `stop`;
 * Ctrl-C and `kill` always do.
 */
export function passSignals(
  cli: Pick<CliEnvironment, 'onStop' | 'onSignal'>,
  running: () => RunningProgram | undefined,
  stop: (passed?: NodeJS.Signals) => void,
): void {
  for (const name of passedSignals) {
    cli.onSignal(name, () => {
      const program = running()
      if (program) program.signal(name)
      else stop()
    })
  }
  // `timeout` and forwarding wrappers deliver a signal twice. If the second found no listener, it would kill us before we pass on the
  // first, and the program would keep running beside the next holder of its lock.
  cli.onStop((name) => {
    stop(name)
    running()?.signal(name)
  })
}

/** Inherits our standard output and error. */
export function startProgram(program: Program): RunningProgram {
  let running: Omit<RunningProgram, 'release'> | undefined
  try {
    const mark = program.withInput && hasTerminal() ? crypto.randomUUID() : undefined
    const child = spawnProgram(program, mark)
    const origin = { pid: child.pid, group: mark ? ownProcess()?.group : child.pid, mark }
    running = follow(child, program, origin)
    const needsGuard = program.diesWithUs && child.pid !== undefined && !isWindows
    return { ...running, release: needsGuard ? guardFromOutside(origin) : () => {} }
  } catch (error) {
    running?.signal('SIGKILL')
    return {
      pid: undefined,
      ended: Promise.resolve(notStarted(error as Error)),
      signal: () => {},
      terminateOrphans: () => {},
      isRunning: () => false,
      wasKilled: () => false,
      release: () => {},
    }
  }
}

const notStarted = ({ message }: Error): string => `it could not be started: ${message}`

const isWindows = process.platform === 'win32'

const hasTerminal = (): boolean => [0, 1, 2].some((descriptor) => isatty(descriptor))

/** `mark` is set if the program must stay in our process group. */
function spawnProgram(
  { command, args, environment, withInput, input, diesWithUs }: Program,
  mark: string | undefined,
): ChildProcess {
  const argv: Argv = [command, ...args]
  const all: Environment = { ...process.env, ...environment, ...(mark && { [markVariable]: mark }) }
  const started = diesWithUs && isWindows ? guardAsParent(argv, all) : { argv, environment: all }
  return system.programs.spawn(started.argv, {
    env: started.environment,
    stdio: [input !== undefined ? 'pipe' : withInput ? 'inherit' : 'ignore', 'inherit', 'inherit'],
    // A process group can be terminated as a whole, but cannot read from the terminal.
    detached: !mark,
  })
}

function follow(
  child: ChildProcess,
  { withInput, input }: Program,
  origin: TreeOrigin,
): Omit<RunningProgram, 'release'> {
  // Many programs exit before they have read all of their input.
  child.stdin?.on('error', () => {})
  child.stdin?.end(input)
  const ended = new Promise<string | undefined>((resolve) => {
    child.on('error', (error) => resolve(notStarted(error)))
    child.on('exit', (code, signal) => {
      if (code === 0) resolve(undefined)
      else resolve(signal === null ? `exit status ${code}` : `signal: ${signal}`)
    })
  })
  const hasExited = (): boolean => child.exitCode !== null || child.signalCode !== null
  const tree = new ProcessTree(origin, () => !hasExited())
  /** A supervisor stops these itself, in its own order. */
  let unreached = new Set<string>()
  return {
    pid: child.pid,
    ended,
    isRunning: () => tree.scan().length > 0 || !hasExited(),
    wasKilled: (by) => (by ? child.signalCode === by : child.signalCode !== null),
    signal(name) {
      // Any signal may end a parent, so the scan comes first.
      const members = tree.scan()
      const toGroup = !withInput || (!origin.mark && name === 'SIGKILL')
      if (toGroup || !hasExited())
        ifPossible(() => system.programs.signal(child, name, toGroup ? 'group' : 'process'))
      const others = members.filter(({ pid, group }) => (toGroup ? group : pid) !== child.pid)
      if (name === 'SIGKILL') tree.kill()
      if (name === 'SIGTERM') unreached = new Set(others.map(({ identity }) => identity))
    },
    terminateOrphans() {
      const members = unreached.size > 0 ? tree.scan() : []
      const pids = new Set(members.map(({ pid }) => pid))
      for (const { pid, parent, identity } of members)
        if (!pids.has(parent) && unreached.delete(identity)) ifPossible(() => process.kill(pid, 'SIGTERM'))
    },
  }
}
