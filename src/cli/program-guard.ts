/**
 * Ends a program when we are killed, as by SIGKILL or for lack of memory. It would otherwise keep running
 * beside the next holder of its lock. Only another process can do that, the *guard*. It is Proconsul itself,
 * started with `guardCommand`.
 */
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { isSea } from 'node:sea'
import { setTimeout as delay } from 'node:timers/promises'
import { forOurselves } from '../system/application-variables.ts'
import type { Stop } from '../base/stop.ts'
import { system, type Argv, type Environment } from '../system/system.ts'
import { ProcessTree, type TreeOrigin } from './process-tree.ts'

const guardCommand = 'guard-program'
const taskVariable = 'PROCONSUL_GUARD_TASK'
const pollMs = 50
/** A process of another user cannot be killed. */
const attemptsMax = 20

type Task = { readonly origin: TreeOrigin } | { readonly argv: Argv; readonly owner: number }

function guardArgv(): Argv {
  const { execPath, execArgv, argv } = process
  return isSea() ? [execPath, guardCommand] : [execPath, ...execArgv, '--', argv[1] ?? '', guardCommand]
}

/**
 * The guard waits for our end of a pipe to close, outside our process group, which may be killed with us. A
 * shell does the waiting, because it needs a fiftieth of the memory. It also ends the program's own group, in
 * case the guard cannot start. The returned function dismisses the guard.
 */
export function guardFromOutside(origin: TreeOrigin): Stop {
  const toGroup = (signal: string): string => (origin.mark ? '' : `kill -s ${signal} -- -${origin.pid};`)
  const script = `read _; ${toGroup('STOP')} "$@"; ${toGroup('KILL')}`
  const argv: Argv = existsSync('/bin/sh') ? ['/bin/sh', '-c', script, 'sh', ...guardArgv()] : guardArgv()
  const guard = system.programs.spawn(argv, {
    env: { [taskVariable]: JSON.stringify({ origin }) },
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  })
  guard.on('error', () => {}).unref()
  if (guard.pid === undefined) throw new Error('there is no room for the process that guards it')
  return () => void guard.kill('SIGKILL')
}

/**
 * Windows ends our direct children with us, and then cannot find their descendants. So there the guard runs
 * the program itself, behind a shell that takes the blow.
 */
export function guardAsParent(
  argv: Argv,
  environment: Environment,
): { argv: Argv; environment: Environment } {
  const line = guardArgv()
    .map((word) => `"${word}"`)
    .join(' ')
  const task = JSON.stringify({ argv, owner: process.pid })
  return {
    argv: system.programs.shell(line, environment),
    environment: { ...forOurselves(environment), [taskVariable]: task },
  }
}

export const isGuard = (): boolean => process.argv[2] === guardCommand && taskVariable in process.env

/** Resolves with the guard's exit code. */
export function runGuard(): Promise<number> {
  const { [taskVariable]: json = '', ...environment } = process.env
  const task = JSON.parse(json) as Task
  return 'origin' in task ? killAfterInput(task.origin) : runUntilOrphaned(task.argv, task.owner, environment)
}

async function killAfterInput(origin: TreeOrigin): Promise<number> {
  await once(process.stdin.resume(), 'end')
  const tree = new ProcessTree(origin, () => true)
  for (let attempt = 0; attempt < attemptsMax && tree.kill() > 0; attempt++) await delay(pollMs)
  return 0
}

/** When a process exits on Windows, `system.programs` kills what it has started. */
function runUntilOrphaned(argv: Argv, owner: number, env: Environment): Promise<number> {
  // The console signals the owner too, which decides.
  for (const name of Object.keys(system.stopSignals)) process.on(name, () => {})
  return new Promise((resolve, reject) => {
    system.programs
      .spawn(argv, { env, stdio: ['inherit', 'inherit', 'inherit'] })
      .on('error', reject)
      .on('exit', (code) => resolve(code ?? 1))
    setInterval(() => isRunning(owner) || resolve(1), pollMs)
  })
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}
