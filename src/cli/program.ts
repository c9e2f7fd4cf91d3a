import type { ChildProcess } from 'node:child_process'
import type { CliEnvironment } from './environment.ts'
import { system } from '../base/system/system.ts'

export interface Program {
  readonly command: string
  readonly args: readonly string[]
  /** Added to our own environment. */
  readonly environment: Readonly<Record<string, string>>
  /** Whether it reads our standard input; otherwise it gets none. */
  readonly withInput: boolean
  /** Text to pass as the program's standard input, instead of inheriting ours. */
  readonly input?: string
}

export interface RunningProgram {
  /** Undefined if it could not be started. */
  readonly pid: number | undefined
  /** Undefined after success, otherwise the reason of the failure. */
  readonly ended: Promise<string | undefined>
  /** Also signals its descendants, unless it reads our input. Does nothing if the program has exited. */
  signal(name: NodeJS.Signals): void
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
export async function passSignals(
  cli: Pick<CliEnvironment, 'nextStop' | 'onSignal'>,
  running: () => RunningProgram | undefined,
  stop: () => void,
): Promise<never> {
  for (const name of passedSignals) {
    cli.onSignal(name, () => {
      const program = running()
      if (program) program.signal(name)
      else stop()
    })
  }
  for (;;) {
    const name = await cli.nextStop()
    stop()
    running()?.signal(name)
  }
}

/** Inherits our standard output and error. */
export function startProgram(program: Program): RunningProgram {
  try {
    return follow(spawnProgram(program), program)
  } catch (error) {
    return { pid: undefined, ended: Promise.resolve(notStarted(error as Error)), signal: () => {} }
  }
}

const notStarted = ({ message }: Error): string => `it could not be started: ${message}`

function spawnProgram({ command, args, environment, withInput, input }: Program): ChildProcess {
  return system.programs.spawn([command, ...args], {
    env: { ...process.env, ...environment },
    stdio: [input !== undefined ? 'pipe' : withInput ? 'inherit' : 'ignore', 'inherit', 'inherit'],
    // A process group can be terminated as a whole, but cannot read from the terminal.
    detached: !withInput,
  })
}

function follow(child: ChildProcess, { withInput, input }: Program): RunningProgram {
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
  return {
    pid: child.pid,
    ended,
    signal(name) {
      try {
        system.programs.signal(child, name, withInput ? 'process' : 'group')
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
      }
    },
  }
}
