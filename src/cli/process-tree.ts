/** Finds the processes of a program, also after a shell between them and us has exited. */
import { listProcesses, readOfProcess, type ProcessEntry } from '../system/process-table.ts'

/** Marks the processes of a program that shares our process group. */
export const markVariable = 'PROCONSUL_PROGRAM_ID'

export interface TreeOrigin {
  readonly pid: number | undefined
  /** The program's process group. With a mark, it also has other processes. */
  readonly group: number | undefined
  readonly mark?: string | undefined
}

export class ProcessTree {
  readonly #origin: TreeOrigin
  /** Afterwards, another process may have its ID. */
  readonly #isRootRunning: () => boolean
  #known = new Set<string>()

  constructor(origin: TreeOrigin, isRootRunning: () => boolean) {
    this.#origin = origin
    this.#isRootRunning = isRootRunning
  }

  /** Returns the running processes, and remembers them in case they lose their parents. */
  scan(): readonly ProcessEntry[] {
    const { pid: root, group: programGroup } = this.#origin
    const all = listProcesses()
    const isMember = ({ pid, group, identity }: ProcessEntry): boolean =>
      this.#known.has(identity) ||
      (pid === root && this.#isRootRunning()) ||
      (group === programGroup && this.#isMarked(pid))
    const found = new Set(all.filter(isMember))
    const children = Map.groupBy(all, ({ parent }) => parent)
    for (const { pid } of found) for (const child of children.get(pid) ?? []) found.add(child)
    this.#known = new Set(found.values().map(({ identity }) => identity))
    return [...found]
  }

  /** Returns how many processes were still running. */
  kill(): number {
    const members = this.scan()
    for (const { pid } of members) ifPossible(() => process.kill(pid, 'SIGKILL'))
    return members.length
  }

  #isMarked(pid: number): boolean {
    const { mark } = this.#origin
    return !mark || readOfProcess(pid, 'environ').includes(`${markVariable}=${mark}\0`)
  }
}

/** The process may have exited, or belong to another user, as under sudo. */
export function ifPossible(signal: () => void): void {
  try {
    signal()
  } catch (error) {
    if (!['ESRCH', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
  }
}
