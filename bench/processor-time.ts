import { readdirSync, readFileSync } from 'node:fs'

/** CPU time of one thread of a process, in seconds. The main thread has the ID of the process. */
export function threadTime(pid: number, thread: number | string = pid): number {
  try {
    return Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8').split(' ')[0]) / 1e9
  } catch (error) {
    // Another thread may have ended since it was listed.
    if (Number(thread) === pid) throw error
    return 0
  }
}

/** The time for which the main thread of a process has run or has waited for a core, in seconds. */
export function runnableTime(pid: number): number {
  const [ran = 0, waited = 0] = readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ').map(Number)
  return (ran + waited) / 1e9
}

/** CPU time of all threads of a process, in seconds. */
export function processorTime(pid: number): number {
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + threadTime(pid, thread), 0)
}
