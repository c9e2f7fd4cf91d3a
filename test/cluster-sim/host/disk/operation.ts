import { current } from '../kernel/kernel.ts'
import type { Inode } from './folder.ts'

/** Makes what an inode has now durable when the operation ends. Until then, a loss of power may tear it. */
export type Sync = (inode: Inode) => void

export type Callback<T> = (error: Error | null, result?: T) => void

/** Runs system calls in the thread pool. They take effect when a thread begins, and the process learns it after the delay. */
export function inThread<T>(work: (sync: Sync) => T, done: Callback<T>): void {
  const { machine, threads } = current()
  const { disk, powerLosses } = machine
  let endSync: (() => void) | undefined
  let result: T | undefined
  let failure: Error | null = null
  threads.submit({
    isLookup: false,
    start() {
      try {
        result = work((inode) => (endSync = disk.beginSync(inode)))
      } catch (error) {
        failure = error as Error
      }
      return disk.delayMs()
    },
    complete() {
      if (machine.powerLosses === powerLosses) endSync?.()
    },
    report: () => done(failure, result),
  })
}

export function promised<T>(work: (sync: Sync) => T): Promise<T> {
  return new Promise((resolve, reject) =>
    inThread(work, (error, result) => (error ? reject(error) : resolve(result as T))),
  )
}

/** The functions that end in `Sync` take no time, even on a slow disk. */
export function blocking<T>(work: (sync: Sync) => T): T {
  return work((inode) => current().machine.disk.sync(inode))
}
