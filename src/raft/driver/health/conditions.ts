import type { Logger } from '../../../base/logger.ts'
import type { Loss } from '../../core/types.ts'
import type { Condition } from '../../../domain/condition.ts'
import type { ConditionCode as Code } from '../types.ts'

const endings: Readonly<Record<Code, string>> = {
  'disk-slow': 'the Raft log disk is no longer slow',
  'disk-stalled': 'the Raft log disk is responding again',
  'disk-full': 'the Raft log disk has space again',
  'out-of-files': 'the Raft log can open files again',
  'majority-stalled': 'writes no longer wait for a majority of the servers',
  repairing: 'the Raft data of this server is repaired',
  diverged: 'this server has set its files aside',
  damaged: 'the damaged Raft data was replaced by a snapshot',
}

const obstacles: ReadonlySet<Code> = new Set([
  'disk-stalled',
  'disk-full',
  'out-of-files',
  'repairing',
  'diverged',
])

/** What is wrong with this server now. Logs when each condition begins and ends. */
export class Conditions {
  readonly #log: Logger
  readonly #onChange: () => void
  #current: readonly Condition<Code>[] = []

  constructor(log: Logger, onChange: () => void) {
    this.#log = log
    this.#onChange = onChange
  }

  get current(): readonly Condition<Code>[] {
    return this.#current
  }

  /** The message of a condition that prevents this server from being elected. */
  get blocker(): string | undefined {
    return this.#current.find(({ code }) => obstacles.has(code))?.message
  }

  has(code: Code): boolean {
    return this.#current.some((each) => each.code === code)
  }

  /** If the condition is already active, only its message is updated. */
  begin(code: Code, message: string): void {
    const isNew = !this.has(code)
    this.#current = [...this.#current.filter((each) => each.code !== code), { code, message }]
    if (!isNew) return
    this.#log[code === 'disk-slow' ? 'warn' : 'error'](message, { condition: code })
    this.#onChange()
  }

  end(code: Code): void {
    if (!this.has(code)) return
    this.#current = this.#current.filter((each) => each.code !== code)
    this.#log.info(endings[code], { condition: code })
    this.#onChange()
  }
}

export function describeRepair({ reason }: Loss): string {
  return (
    `this server has lost Raft data (${reason}), and fetches it from the leader; if there is none, start the other ` +
    "servers, or if they are lost too, accept the loss with 'proconsul operator raft recover'"
  )
}
