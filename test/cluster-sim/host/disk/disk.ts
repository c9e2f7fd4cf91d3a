/** The file system of a machine. Its methods are system calls, and take no time. */
import { constants } from 'node:os'
import { basename, dirname, resolve } from 'node:path/posix'
import { wallMs } from '../kernel/clock.ts'
import { Fault } from '../kernel/fault.ts'
import { kernel } from '../kernel/kernel.ts'
import type { Disk, Undo } from '../world.ts'
import { blockBytes, blocksOf, File } from './file.ts'
import { Folder, type Inode } from './folder.ts'
import { Journal } from './journal.ts'

export const totalBlocks = 2 ** 24
const usualDelayMs = 0.5

const reasons = {
  EBADF: 'bad file descriptor',
  EEXIST: 'file already exists',
  EISDIR: 'illegal operation on a directory',
  ENOENT: 'no such file or directory',
  ENOSPC: 'no space left on device',
  ENOTDIR: 'not a directory',
  ENOTEMPTY: 'directory not empty',
}

export function fileError(code: keyof typeof reasons, syscall: string, path?: string): Error {
  const message = `${code}: ${reasons[code]}, ${syscall}${path === undefined ? '' : ` '${path}'`}`
  return Object.assign(new Error(message), { code, errno: -constants.errno[code], syscall, path })
}

export class SimulatedDisk implements Disk {
  /** A file that was removed keeps its space while it is open. */
  readonly openFiles = new Set<{ readonly inode: Inode }>()
  readonly #root = new Folder()
  readonly #journal = new Journal()
  readonly #delays = new Fault()
  readonly #fills = new Fault()
  /** What other programs have left. */
  #capacityBlocks = totalBlocks

  slowDown(delayMs: number): Undo {
    return this.#delays.add(delayMs)
  }

  fill(): Undo {
    this.#capacityBlocks = this.#usedBlocks()
    return this.#fills.begin(() => (this.#capacityBlocks = totalBlocks))
  }

  write(path: string, content: string | Uint8Array): void {
    const file = new File()
    file.write(Buffer.from(content), 0)
    file.modifiedMs = wallMs()
    this.makeFolders(dirname(path)).entries.set(basename(path), file)
    this.sync(file)
  }

  exists(path: string): boolean {
    return this.find(path) !== undefined
  }

  remove(path: string): void {
    if (this.exists(path)) this.unlink(path)
    this.#journal.commit()
  }

  /** Needs no space, unlike `makeFolder`. */
  makeFolders(path: string): Folder {
    let folder = this.#root
    for (const name of namesIn(path)) {
      const next = folder.entries.get(name) ?? new Folder()
      if (next instanceof File) throw fileError('ENOTDIR', 'mkdir', path)
      folder.entries.set(name, next)
      folder = next
    }
    return folder
  }

  /** How long the next operation takes. */
  delayMs(): number {
    const spread = kernel().random.next()
    return usualDelayMs * (0.5 + spread) + this.#delays.total * (0.75 + spread / 2)
  }

  freeBlocks(): number {
    return Math.max(0, this.#capacityBlocks - this.#usedBlocks())
  }

  find(path: string): Inode | undefined {
    let inode: Inode | undefined = this.#root
    for (const name of namesIn(path)) inode = inode instanceof Folder ? inode.entries.get(name) : undefined
    return inode
  }

  get(path: string, syscall: string): Inode {
    const inode = this.find(path)
    if (!inode) throw this.#notFound(path, syscall)
    return inode
  }

  makeFolder(path: string, mode?: number): void {
    if (this.#fills.isActive && !this.exists(path) && this.freeBlocks() === 0)
      throw fileError('ENOSPC', 'mkdir', path)
    this.link(path, new Folder(mode), 'mkdir')
  }

  link(path: string, inode: Inode, syscall: string): void {
    if (this.exists(path)) throw fileError('EEXIST', syscall, path)
    inode.modifiedMs ||= wallMs()
    this.#journal.record(this.#setEntry(path, inode, syscall))
  }

  unlink(path: string): void {
    this.#journal.record(this.#setEntry(path, undefined, 'unlink'))
  }

  rename(from: string, to: string): void {
    const inode = this.get(from, 'rename')
    const replaced = this.find(to)
    if (replaced === inode) return
    if (replaced instanceof Folder && inode instanceof File) throw fileError('EISDIR', 'rename', from)
    if (replaced instanceof File && inode instanceof Folder) throw fileError('ENOTDIR', 'rename', from)
    if (replaced instanceof Folder && replaced.entries.size > 0) throw fileError('ENOTEMPTY', 'rename', from)
    // With `auto_da_alloc`, ext4 writes a file that replaces another before it commits the name.
    if (replaced && inode instanceof File) inode.sync()
    const undos = [this.#setEntry(to, inode, 'rename'), this.#setEntry(from, undefined, 'rename')]
    this.#journal.record(() => {
      for (const undo of undos) undo()
    })
  }

  /** Returns how many bytes found room. */
  writeAt(file: File, bytes: Uint8Array, start: number): number {
    if (bytes.length === 0) return 0
    const mayLackRoom = this.#fills.isActive && start + bytes.length > file.size
    const roomBytes = mayLackRoom ? (blocksOf(file.size) + this.freeBlocks()) * blockBytes - start : Infinity
    if (roomBytes <= 0) throw fileError('ENOSPC', 'write')
    const written = roomBytes < bytes.length ? bytes.subarray(0, roomBytes) : bytes
    file.write(written, start)
    file.modifiedMs = wallMs()
    kernel().trace('disk', written)
    return written.length
  }

  /** Durable at once, which is one of the outcomes on ext4. So an overwritten file may be empty after a loss of power. */
  truncate(file: File, size: number): void {
    if (size === file.size) return
    file.resize(size)
    file.modifiedMs = wallMs()
    this.sync(file)
  }

  sync(inode: Inode): void {
    this.beginSync(inode)()
  }

  /**
   * Returns its end, which makes durable what was written before it began. ext4 has one journal, so a sync that needs it covers
   * all earlier changes to folders.
   */
  beginSync(inode: Inode): () => void {
    const endCommit =
      inode instanceof Folder || inode.hasNewMetadata ? this.#journal.beginCommit() : undefined
    const endWrite = inode instanceof File ? inode.beginSync() : undefined
    return () => {
      endCommit?.()
      endWrite?.()
    }
  }

  losePower(): void {
    this.#journal.losePower()
    for (const inode of this.#root.inodes()) if (inode instanceof File) inode.losePower()
  }

  #notFound(path: string, syscall: string): Error {
    let above = dirname(path)
    while (!this.exists(above)) above = dirname(above)
    return fileError(this.find(above) instanceof File ? 'ENOTDIR' : 'ENOENT', syscall, path)
  }

  #setEntry(path: string, inode: Inode | undefined, syscall: string): Undo {
    const folder = this.find(dirname(path))
    if (!(folder instanceof Folder)) throw this.#notFound(path, syscall)
    const name = basename(path)
    const set = (value: Inode | undefined): void => {
      if (value) folder.entries.set(name, value)
      else folder.entries.delete(name)
    }
    const old = folder.entries.get(name)
    set(inode)
    return () => set(old)
  }

  #usedBlocks(): number {
    const inodes = new Set(this.#root.inodes())
    for (const { inode } of this.openFiles) inodes.add(inode)
    let blocks = 0
    for (const inode of inodes) blocks += inode instanceof File ? blocksOf(inode.size) : 1
    return blocks
  }
}

/** Each process works in the root folder. */
const namesIn = (path: string): string[] =>
  resolve('/', path)
    .split('/')
    .filter((name) => name !== '')
