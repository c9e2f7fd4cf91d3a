import { kernel } from '../kernel/kernel.ts'

/** The mount option `commit` of ext4. */
const commitIntervalMs = 5_000

/** The changes to folders that are not durable yet. As in ext4, they reach the disk in order, and each of them whole. */
export class Journal {
  #changes: { readonly atMs: number; readonly undo: () => void }[] = []

  record(undo: () => void): void {
    this.#commitIfDue()
    this.#changes.push({ atMs: kernel().nowMs, undo })
  }

  commit(): void {
    this.#changes = []
  }

  /** Returns its end. Later changes wait for the next commit. */
  beginCommit(): () => void {
    const last = this.#changes.at(-1)
    return () => {
      if (last) this.#changes.splice(0, this.#changes.indexOf(last) + 1)
    }
  }

  losePower(): void {
    this.#commitIfDue()
    const keptCount = kernel().random.below(this.#changes.length + 1)
    for (const { undo } of this.#changes.slice(keptCount).toReversed()) undo()
    this.commit()
  }

  #commitIfDue(): void {
    const [oldest] = this.#changes
    if (oldest && oldest.atMs + commitIntervalMs <= kernel().nowMs) this.commit()
  }
}
