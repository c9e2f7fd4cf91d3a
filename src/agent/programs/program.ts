import type { ChildProcess } from 'node:child_process'
import { basename } from 'node:path'
import { Tail } from '../local/checks/check-output.ts'
import { system } from '../../system/system.ts'

export interface Ended {
  /** Undefined if it did not start, or was killed. */
  readonly code: number | undefined
  /** Why it did not start. */
  readonly problem?: string
  readonly error?: Error
}

export interface Task {
  /** The program name, followed by its arguments. */
  readonly args: readonly string[]
  /** Its standard input; empty by default. */
  readonly input?: string
  /** Added to our own environment. */
  readonly environment?: Readonly<Record<string, string>>
}

export interface RunningProgram {
  /** Its output so far. */
  output(): string
  /** Kills the program and all its descendants. */
  kill(): void
}

/** Runs a program in its own process group. Calls `ended` after reading its last output. */
export function runProgram(
  { args: [name = '', ...args], input, environment }: Task,
  outputBytesMax: number,
  ended: (how: Ended) => void,
): RunningProgram {
  const tail = new Tail(outputBytesMax)
  const child = system.programs.spawn([name, ...args], {
    detached: true,
    stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
    ...(environment && { env: { ...process.env, ...environment } }),
  })
  child.stdout?.on('data', (chunk: Buffer) => tail.add(chunk))
  child.stderr?.on('data', (chunk: Buffer) => tail.add(chunk))
  // Many programs exit before they have read all of their input.
  child.stdin?.on('error', () => {})
  child.stdin?.end(input)
  let error: Error | undefined
  child.on('error', (cause) => (error = cause))
  child.on('close', (code) =>
    ended(
      error ? { code: undefined, problem: problemText(name, error), error } : { code: code ?? undefined },
    ),
  )
  return { output: () => tail.text(), kill: () => killGroup(child) }
}

/** Kills a process group by its leader. */
export function killGroup(child: ChildProcess): void {
  // A daemon that left the group may keep the pipes open forever.
  child.stdout?.destroy()
  child.stderr?.destroy()
  try {
    system.programs.signal(child, 'SIGKILL', 'group')
  } catch (error) {
    // The process has just exited, or has changed its user, in which case it cannot be killed.
    const { code = '' } = error as NodeJS.ErrnoException
    if (code !== 'ESRCH' && code !== 'EPERM') throw error
  }
}

const reasons: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or directory',
  EACCES: 'permission denied',
}

function problemText(name: string, { code = '', message }: NodeJS.ErrnoException): string {
  return code === 'ENOENT' && basename(name) === name
    ? `exec: ${JSON.stringify(name)}: executable file not found in $PATH`
    : `fork/exec ${name}: ${reasons[code] ?? message}`
}
