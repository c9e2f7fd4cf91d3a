/** A file descriptor. */
import { constants } from 'node:fs'
import { current, notSimulated } from '../kernel/kernel.ts'
import type { Handle } from '../kernel/process.ts'
import { fileError } from './disk.ts'
import { blockBytes, blocksOf, File } from './file.ts'
import type { Inode } from './folder.ts'
import type { Sync } from './operation.ts'

const { O_APPEND, O_CREAT, O_DSYNC, O_EXCL, O_RDWR, O_TRUNC, O_WRONLY } = constants

const flagsByText: Readonly<Record<string, number>> = {
  r: 0,
  w: O_WRONLY | O_CREAT | O_TRUNC,
  wx: O_WRONLY | O_CREAT | O_EXCL,
  a: O_WRONLY | O_CREAT | O_APPEND,
  ax: O_WRONLY | O_CREAT | O_APPEND | O_EXCL,
}

function flagsOf(text: string): number {
  const flags = flagsByText[text.replace('+', '')] ?? notSimulated(`the flag ${text}`)
  return text.includes('+') ? (flags & ~O_WRONLY) | O_RDWR : flags
}

type Position = number | null | undefined
export type WriteArguments = [
  data: string | Uint8Array,
  offset?: number,
  length?: number,
  position?: Position,
]

/** A text has no offset and length, so its position comes first. */
export function writeOf(...[data, offset, length, position]: WriteArguments): [Uint8Array, Position] {
  if (typeof data === 'string') return [Buffer.from(data), typeof offset === 'number' ? offset : null]
  return [data.subarray(offset).subarray(0, length), position]
}

export function statsOf(inode: Inode): object {
  const isFile = inode instanceof File
  const size = isFile ? inode.size : inode.entries.size
  return {
    size,
    blocks: (blocksOf(size) * blockBytes) / 512,
    mode: inode.mode | (isFile ? constants.S_IFREG : constants.S_IFDIR),
    uid: 1_000,
    gid: 1_000,
    mtimeMs: inode.modifiedMs,
    ctimeMs: inode.modifiedMs,
    isFile: () => isFile,
    isDirectory: () => !isFile,
    isSymbolicLink: () => false,
    isSocket: () => false,
    isFIFO: () => false,
  }
}

export class OpenFile implements Handle {
  readonly inode: Inode
  readonly fd: number
  readonly #owner = current()
  readonly #disk = this.#owner.machine.disk
  readonly #flags: number
  #position = 0

  static of(fd: number, syscall: string): OpenFile {
    const file = current().files.get(fd)
    if (!file) throw fileError('EBADF', syscall)
    return file
  }

  constructor(path: string, flags: string | number, mode = 0o644) {
    this.#flags = typeof flags === 'number' ? flags : flagsOf(flags)
    if (this.#flags & O_CREAT && (this.#flags & O_EXCL || !this.#disk.exists(path))) {
      this.#disk.link(path, Object.assign(new File(), { mode }), 'open')
    }
    this.inode = this.#disk.get(path, 'open')
    this.fd = ++this.#owner.lastDescriptor
    this.#owner.files.set(this.fd, this)
    this.#disk.openFiles.add(this)
    if (this.#flags & O_TRUNC) this.truncate(0)
    this.#owner.hold(this)
  }

  read(target: Uint8Array, position: Position): number {
    const start = position ?? this.#position
    const count = this.#file('read').content.subarray(start).copy(target)
    if (typeof position !== 'number') this.#position += count
    return count
  }

  readAll(): Buffer {
    return Buffer.from(this.#file('read').content)
  }

  write(bytes: Uint8Array, position: Position, sync: Sync): number {
    const file = this.#file('write')
    const start = this.#flags & O_APPEND ? file.size : (position ?? this.#position)
    const count = this.#disk.writeAt(file, bytes, start)
    if (typeof position !== 'number') this.#position = start + count
    if (this.#flags & O_DSYNC) sync(file)
    return count
  }

  writeAll(data: string | Uint8Array, sync: Sync): void {
    const bytes = typeof data === 'string' ? Buffer.from(data) : data
    for (let done = 0; done < bytes.length;) done += this.write(bytes.subarray(done), null, sync)
  }

  truncate(size: number): void {
    this.#disk.truncate(this.#file('ftruncate'), size)
  }

  release(): void {
    this.#owner.files.delete(this.fd)
    this.#owner.handles.delete(this)
    this.#disk.openFiles.delete(this)
  }

  #file(syscall: 'read' | 'write' | 'ftruncate'): File {
    const isAllowed = syscall === 'read' ? !(this.#flags & O_WRONLY) : this.#flags & (O_WRONLY | O_RDWR)
    if (!isAllowed || !this.#owner.files.has(this.fd)) throw fileError('EBADF', syscall)
    if (!(this.inode instanceof File)) throw fileError('EISDIR', syscall)
    return this.inode
  }
}
