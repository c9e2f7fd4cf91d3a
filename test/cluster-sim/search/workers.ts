/** A simulation replaces the globals of its process and blocks it, so each runs in a child process. */
import { fork, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import type { Attempt, Outcome } from './attempt.ts'

/** Real time. A run that takes longer is stuck in a loop without events. */
const runMsMax = 300_000

export class Worker {
  #child: ChildProcess | undefined

  /** One at a time. */
  attempt(attempt: Attempt): Promise<Outcome> {
    const child = (this.#child ??= fork(join(import.meta.dirname, 'worker.ts'), {
      execArgv: ['--max-semi-space-size=64'],
      serialization: 'advanced',
    }))
    const { promise, resolve, reject } = Promise.withResolvers<Outcome>()
    const onExit = (code: number | null, signal: string | null): void => {
      this.#child = undefined
      reject(new Error(`seed ${attempt.plan.seed}: its process ended with ${signal ?? `code ${code}`}`))
    }
    const timer = setTimeout(() => child.kill('SIGKILL'), runMsMax)
    child.once('exit', onExit).send(attempt)
    child.once('message', ({ outcome, error }: { outcome?: Outcome; error?: string }) =>
      outcome ? resolve(outcome) : reject(new Error(error)),
    )
    return promise.finally(() => {
      clearTimeout(timer)
      child.off('exit', onExit)
    })
  }

  /** The signal is sent at once. */
  async stop(): Promise<void> {
    if (this.#child?.kill('SIGKILL')) await once(this.#child, 'exit')
  }
}
