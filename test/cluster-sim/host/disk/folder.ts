import type { File } from './file.ts'

export type Inode = File | Folder

export class Folder {
  readonly entries = new Map<string, Inode>()
  mode: number
  modifiedMs = 0

  constructor(mode = 0o750) {
    this.mode = mode
  }

  /** The folder and all below it. A file with several names occurs several times. */
  inodes(): Inode[] {
    const below = [...this.entries.values()].flatMap((inode) =>
      inode instanceof Folder ? inode.inodes() : inode,
    )
    return [this, ...below]
  }
}
