import { kernel } from './kernel.ts'
import type { Process } from './process.ts'

const threads = 4
const lookupsMax = 2

interface Job {
  readonly isLookup: boolean
  /** Called when a thread takes the job. Returns how many milliseconds it takes. */
  start(): number
  /** The end of the system call, which happens even if the process is killed meanwhile. */
  complete?(): void
  /** Runs in the process. */
  report(): void
}

/** The pool of libuv, which files and name lookups share. */
export class ThreadPool {
  readonly #owner: Process
  readonly #waiting: Job[] = []
  #busy = 0
  #lookups = 0

  constructor(owner: Process) {
    this.#owner = owner
  }

  submit(job: Job): void {
    if (!this.#owner.isAlive) return
    if (this.#canStart(job)) this.#start(job)
    else this.#waiting.push(job)
  }

  #canStart({ isLookup }: Job): boolean {
    return this.#busy < threads && (!isLookup || this.#lookups < lookupsMax)
  }

  #start(job: Job): void {
    this.#busy++
    if (job.isLookup) this.#lookups++
    kernel().schedule(undefined, job.start(), () => {
      job.complete?.()
      kernel().enter(this.#owner, () => this.#finish(job))
    })
  }

  #finish(job: Job): void {
    this.#busy--
    if (job.isLookup) this.#lookups--
    const at = this.#waiting.findIndex((next) => this.#canStart(next))
    if (at >= 0) this.#start(this.#waiting.splice(at, 1)[0] as Job)
    job.report()
  }
}
