/** A child process that calls `getaddrinfo` in a thread pool of its own. */
import { existsSync } from 'node:fs'
import { readAtStart } from '../../system/application-variables.ts'
import { childProcess } from '../../system/child-process.ts'
import { resolverVariable, serveLookups, type LookupAnswer, type LookupQuestion } from './serve-lookups.ts'

export interface ResolverProcess {
  /** Takes one question per name at a time. Never settles if the process exits first. */
  ask(question: LookupQuestion): Promise<readonly string[]>
  readonly exited: Promise<void>
  stop(): void
}

const startMsMax = 30_000

/** An upgrade may have removed the file. Linux still has it while we run. */
const ownExecutable = (): string =>
  process.platform === 'linux' && !existsSync(process.execPath) ? '/proc/self/exe' : process.execPath

/** Resolves when the process can run `capacity` lookups concurrently. */
export async function startResolver(capacity: number): Promise<ResolverProcess> {
  const inherited = Object.entries(process.env).filter(([name]) => !readAtStart.includes(name))
  const child = childProcess().spawn(
    ownExecutable(),
    ['--disable-sigusr1', '-e', `(${String(serveLookups)})()`],
    {
      // libuv gives half of its threads to lookups.
      env: {
        ...Object.fromEntries(inherited),
        [resolverVariable]: '1',
        UV_THREADPOOL_SIZE: String(2 * capacity),
      },
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      cwd: '/',
      windowsHide: true,
    },
  )
  const stop = (): void => void child.kill('SIGKILL')
  const ending = new Promise<string>((resolve) =>
    child
      .on('error', ({ message }) => resolve(message))
      .on('exit', (code, signal) => resolve(signal ?? `exit status ${code}`)),
  )
  const late = setTimeout(stop, startMsMax)
  const first = await Promise.race([new Promise((resolve) => child.once('message', resolve)), ending])
  clearTimeout(late)
  if (first !== 'ready') throw new Error(`the resolver process did not start: ${String(first)}`)

  const pending = new Map<string, PromiseWithResolvers<readonly string[]>>()
  child.on('message', (answer: LookupAnswer) => {
    const caller = pending.get(answer.name)
    pending.delete(answer.name)
    if (pending.size === 0) child.unref()
    if ('error' in answer) caller?.reject(Object.assign(new Error(answer.error.message), answer.error))
    else caller?.resolve(answer.addresses)
  })
  // While idle, it must not keep an application alive that has stopped its embedded agent.
  child.channel?.unref()
  child.unref()
  const ask: ResolverProcess['ask'] = (question) => {
    const caller = Promise.withResolvers<readonly string[]>()
    pending.set(question.name, caller)
    child.ref()
    child.send(question, (error) => error && stop())
    return caller.promise
  }
  return { ask, exited: ending.then(() => {}), stop }
}
