/** The programs that an example starts. */
import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Command } from './example-languages.ts'

export interface Program {
  readonly process: ChildProcess
  readonly lines: string[]
}

const startWithinMs = 180_000

export const fromSources: Command = [process.execPath, join(import.meta.dirname, '../src/cli/main.ts')]

/** Variables for another agent, such as its token or TLS, do not apply to those of an example. */
export function neutralEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(PRO)?CONSUL_|^CONNECT_/.test(name)),
  )
}

export function startProgram(
  [program, ...args]: Command,
  options: Pick<SpawnOptions, 'cwd' | 'env'>,
  onLine: (line: string) => void = () => {},
): Program {
  const child = spawn(program, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] })
  const lines: string[] = []
  child.on('error', (error) => lines.push(error.message))
  for (const stream of [child.stdout, child.stderr])
    createInterface(stream).on('line', (line) => {
      lines.push(line)
      onLine(line)
    })
  return { process: child, lines }
}

const hasEnded = ({ process: { exitCode, signalCode, pid } }: Program): boolean =>
  exitCode !== null || signalCode !== null || pid === undefined

/** Repeats the question until it has an answer, while the program runs. */
export async function until<T>(
  program: Program,
  ask: () => T | undefined | Promise<T | undefined>,
): Promise<T> {
  for (
    const deadlineMs = performance.now() + startWithinMs;
    performance.now() < deadlineMs;
    await sleep(50)
  ) {
    const answer = await ask()
    if (answer !== undefined) return answer
    if (hasEnded(program)) break
  }
  throw new Error(`${program.process.spawnargs.join(' ')} does not work:\n${program.lines.join('\n')}`)
}

export async function endPrograms(programs: readonly Program[], signal: NodeJS.Signals): Promise<void> {
  const running = programs.filter((program) => !hasEnded(program))
  await Promise.all(
    running.map(({ process: child }) => {
      const gone = new Promise((resolve) => child.on('exit', resolve))
      child.kill(signal)
      return gone
    }),
  )
}
