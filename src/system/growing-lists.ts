/** Backpressure for lists that are being encoded: they wait for memory. The oldest always continues, which prevents a deadlock. */
import { memory } from './memory.ts'
import { processLocal } from '../base/process-local.ts'

interface Job {
  bytes: number
  waiting?: { readonly bytes: number; readonly resume: () => void } | undefined
}

/** Oldest first. */
const jobs = processLocal(() => new Map<object, Job>())

/** Reserves `bytes` more for the list. Returns a promise if it must wait for them. */
export function growList(list: object, bytes: number): Promise<void> | undefined {
  const job = jobs.getOrInsert(list, { bytes: 0 })
  if (admit(job, bytes)) return undefined
  return new Promise((resume) => (job.waiting = { bytes, resume }))
}

export function releaseList(list: object): void {
  const ended = jobs.get(list)
  if (!ended) return
  jobs.delete(list)
  memory.add('lists', -ended.bytes)
  for (const job of jobs.values()) {
    if (!job.waiting) continue
    if (!admit(job, job.waiting.bytes)) return
    job.waiting.resume()
    job.waiting = undefined
  }
}

function admit(job: Job, bytes: number): boolean {
  if (jobs.values().next().value !== job && !memory.hasRoom('lists', bytes)) return false
  job.bytes += bytes
  memory.add('lists', bytes)
  return true
}
