/** Finds the processes of a program, also after a shell between them and us has exited. */
import type { ChildProcess } from 'node:child_process'
import { listProcesses, ownProcess, readOfProcess, type ProcessEntry } from '../base/system/process-table.ts'

/** Marks the processes of a program that shares our process group. */
export const markVariable = 'PROCONSUL_PROGRAM_ID'

export class ProcessTree {
  readonly #child: ChildProcess
  readonly #mark: string | undefined
  #known = new Set<string>()

  /** Without a mark, the child leads a process group. */
  constructor(child: ChildProcess, mark: string | undefined) {
    this.#child = child
    this.#mark = mark
  }

  /** Returns the running processes, and remembers them in case they lose their parents. */
  scan(): readonly ProcessEntry[] {
    const { pid: root, exitCode, signalCode } = this.#child
    const isRootRunning = exitCode === null && signalCode === null
    const programGroup = this.#mark ? ownProcess()?.group : root
    const all = listProcesses()
    const isMember = ({ pid, group, identity }: ProcessEntry): boolean =>
      this.#known.has(identity) ||
      (pid === root && isRootRunning) ||
      (group === programGroup && this.#isMarked(pid))
    const found = new Set(all.filter(isMember))
    const children = Map.groupBy(all, ({ parent }) => parent)
    for (const { pid } of found) for (const child of children.get(pid) ?? []) found.add(child)
    this.#known = new Set(found.values().map(({ identity }) => identity))
    return [...found]
  }

  #isMarked(pid: number): boolean {
    return !this.#mark || readOfProcess(pid, 'environ').includes(`${markVariable}=${this.#mark}\0`)
  }
}
